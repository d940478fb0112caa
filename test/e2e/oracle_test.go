package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// Each case bypasses the pipeline to violate one invariant, checks that the oracle reports it, and
// restores the state.
func TestOracle_ReportsViolations(t *testing.T) {
	t.Parallel()
	s := harness.StartSim(t)
	s.SkipCheck()
	e := harness.Start(t, harness.Options{Sim: s, Partitions: 1})
	orders := e.Orders()
	good := orders.Create("good", harness.Order{})
	bad := orders.Create("bad", harness.Order{Customer: "reject-billing"})
	orders.AwaitAllFinished(2)
	harness.AwaitCaughtUp(t, e)
	harness.Oracle(t, e, s)

	exec := func(sql string, args ...any) {
		t.Helper()
		tag, err := e.DB().Exec(testkit.Context(t), sql, args...)
		require.NoError(t, err, sql)
		require.Positive(t, tag.RowsAffected(), sql)
	}
	_, admin := e.Kafka()
	ahead := kadm.Offsets{} // for an unused group; services stop if their offsets are lost
	ahead.AddOffset(testkit.TopicOrder, 0, 1, -1)
	const ofOrder = ` WHERE saga_id = (SELECT id FROM ebb.sagas WHERE aggregate_id = $1)`
	step := func(set, id, destination, direction string) func() {
		return func() {
			exec("UPDATE ebb.steps SET "+set+ofOrder+" AND destination = $2 AND direction = $3", id, destination, direction)
		}
	}
	status := func(id, status string) func() {
		return func() {
			_, err := e.OrdersDB().Exec(testkit.Context(t), "UPDATE orders.orders SET status = $2 WHERE id = $1::bigint", id, status)
			require.NoError(t, err)
		}
	}
	state := func(id, state string) func() {
		return func() {
			exec("UPDATE ebb.sagas SET state = $2 WHERE aggregate_id = $1", id, state)
		}
	}
	for _, tt := range []struct {
		name             string
		corrupt, restore func()
		want             string
	}{
		{
			"order and saga disagree", status(bad, "CONFIRMED"), status(bad, "REJECTED"),
			`I2: the order is CONFIRMED, but its saga is "COMPENSATED"`,
		},
		{"unfinished saga", state(good, "RUNNING"), state(good, "COMPLETED"), `I2: the order is CONFIRMED, but its saga is "RUNNING"`},
		{"completed but undone", state(bad, "COMPLETED"), state(bad, "COMPENSATED"), "the saga is COMPLETED, but stock_hold"},
		{"compensated but not undone", state(good, "COMPENSATED"), state(good, "COMPLETED"), "the saga is COMPENSATED, but shipment"},
		{
			"effect of an abandoned step", step("state = 'ABANDONED'", good, "shipping", "do"),
			step("state = 'SUCCEEDED'", good, "shipping", "do"), "took effect, but its step is ABANDONED",
		},
		{
			"a success without an effect", step("state = 'SUCCEEDED'", bad, "billing", "do"), step("state = 'REJECTED'", bad, "billing", "do"),
			"succeeded without an effect",
		},
		{
			"a request without a claim", step("epoch = epoch - 1", good, "billing", "do"), step("epoch = epoch + 1", good, "billing", "do"),
			"G4: 1 requests for 0 claims",
		},
		{
			"unrecorded event", step("destination = 'lost'", good, "fraudCheck", "do"),
			func() { exec("UPDATE ebb.steps SET destination = 'fraudCheck' WHERE destination = 'lost'") }, "I3: ebb.fraudCheck has passed",
		},
		{
			"Kafka ahead of the store", func() { require.NoError(t, admin.CommitAllOffsets(testkit.Context(t), "ebb.other", ahead)) },
			func() {
				_, err := admin.DeleteGroup(testkit.Context(t), "ebb.other")
				require.NoError(t, err)
			}, "I3: ebb.other",
		},
		{"attention missing from the order", func() { exec("UPDATE ebb.sagas SET attention = 'x' WHERE state = 'COMPLETED'") },
			func() { exec("UPDATE ebb.sagas SET attention = '' WHERE attention = 'x'") }, "I2: the saga requires operator action (x)"},
	} {
		tt.corrupt()
		require.Contains(t, strings.Join(harness.Violations(t, e, s), "\n"), tt.want, tt.name)
		tt.restore()
		require.Empty(t, harness.Violations(t, e, s), "restored after: %s", tt.name)
	}

	// These cases come last because effects cannot be removed from the ledger.
	charge(t, s, good, "another key")
	said := strings.Join(harness.Violations(t, e, s), "\n")
	require.Contains(t, said, string(simulator.DuplicateEffect))
	require.Contains(t, said, `G3: call`)
	charge(t, s, "987654", "an unknown key")
	require.Contains(t, strings.Join(harness.Violations(t, e, s), "\n"), "belongs to unknown order 987654")
}

// charge charges an order directly, bypassing the pipeline.
func charge(t *testing.T, s *harness.Sim, order, key string) {
	t.Helper()
	var url string
	for _, u := range s.URLs() {
		if at, ok := strings.CutPrefix(u, "BILLING_URL="); ok {
			url = at
		}
	}
	req, err := http.NewRequestWithContext(testkit.Context(t), http.MethodPost, url+"/api/billing",
		strings.NewReader(`{"amount":10.50,"currency":"USD"}`))
	require.NoError(t, err)
	req.Header.Set("X-Aggregate-Id", order)
	req.Header.Set("Idempotency-Key", key)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode)
}
