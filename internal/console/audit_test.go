package console_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestAudit_ListsWhoDidWhatAndWhy(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	plan := planIn(t, b.get("/api/plan?action=retry&destination=to-visit").text)
	skip := actionFields(t, b.get("/aggregates/booking/parked").text, "skip")
	skip.Set("reason", "duplicate")
	for _, a := range []response{
		b.post("/api/destinations/to-visit/pause", url.Values{"reason": {"maintenance"}}),
		b.post("/api/operations", url.Values{"plan": {plan}, "reason": {"fixed"}}),
		b.post("/api/operations/1/stop", url.Values{"reason": {"too early"}}),
		b.act(skip),
	} {
		require.Equal(t, 303, a.status, a.text)
	}
	for i := range 25 {
		byKim := sagastore.Action{Who: "kim", Reason: fmt.Sprint(i)}
		require.NoError(t, sagastore.RecordAction(t.Context(), b.pool, "ship", "booking done", byKim))
	}
	require.Equal(t, "kim Ship booking/done 24", b.auditRows("/audit")[0])
	require.Equal(t, []string{
		"operator-1 Skip to-booking call booking/parked duplicate",
		"operator-1 Stop operation Operation 1 too early",
		"operator-1 Start retry Operation 1 visit/other fixed",
		"operator-1 Pause destination to-visit maintenance",
	}, b.auditRows(nextPage(b.get("/audit").text)))
	require.Len(t, b.auditRows(nextPage(b.get("/audit?action=ip").text)), 1, "the next page keeps the filter")
	require.Equal(t, 400, b.get("/audit?after=x").status)
}

func TestOperations_MaskCustomerUnlessAdmin(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.consume("booking/other", 1, `{"guest":"ann"}`, saga.OutcomeParked)
	plan := planIn(t, b.get("/api/plan?action=retry&customer=ann&destination=to-booking").text)
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {plan}, "reason": {"fixed"}}).status)
	for _, path := range []string{"/audit", "/operations", "/operations/1", "/api/operations", "/api/operations/1"} {
		for _, role := range []signin.Role{signin.Viewer, signin.Operator} {
			w := httptest.NewRecorder()
			b.console.ServeHTTP(w, httptest.NewRequestWithContext(signin.WithUser(t.Context(), signin.User{Role: role}), "GET", path, nil))
			require.Contains(t, w.Body.String(), "blocked steps at to-booking for customer ***", path)
			require.NotRegexp(t, `\bann\b`, w.Body.String(), path)
		}
	}
	require.Contains(t, b.get("/operations/1").text, "for customer ann")
}

func TestAudit_ShowsOneRowPerOperation(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	for _, selection := range []string{"retry&destination=to-booking", "cancel&id=booking/done"} {
		plan := planIn(t, b.get("/api/plan?action="+selection).text)
		require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {plan}, "reason": {"fixed"}}).status)
	}
	// The user, action and reason match those of the open operation, but this is not one of its
	// items.
	require.Equal(t, 303, b.post("/api/aggregates/booking/retrying/cancel", b.cancelForm("/aggregates/booking/retrying", "fixed")).status)

	runner := bulk.New(bulk.Config{Env: testkit.Env(b.pool), Store: b.sagas, PollInterval: 10 * time.Millisecond})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = runner.Run(ctx) })
	defer running.Wait()
	defer cancel()
	testkit.Eventually(t, func() (bool, string) {
		var n int
		require.NoError(t, b.pool.QueryRow(ctx, "SELECT count(*) FROM ebb.operator_actions").Scan(&n))
		return n == 3, "the operations have not released their items"
	})
	rows := b.auditRows("/audit")
	require.Len(t, rows, 3)
	require.Regexp(t, "^operator-1 Cancel booking/retrying fixed$", rows[0])
	require.Contains(t, rows[1], "Start cancel Operation 2")
	require.Contains(t, rows[2], "Start retry Operation 1")
	require.Contains(t, b.get("/audit").text, `href="/operations/2"`)
}

func TestAudit_ListsRecoveries(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, err := b.pool.Exec(t.Context(), `INSERT INTO ebb.database_identities
		(number, token, system_id, timeline, kafka, who, reason, accepted_loss, finished_at)
		SELECT n, gen_random_uuid(), '', 1, gen_random_uuid(), 'kim', 'disk failure',
			CASE n WHEN 2 THEN '{"by":"lee","reason":"reconciled"}'::jsonb END, now() + interval '1 min' FROM generate_series(1, 2) n`)
	require.NoError(t, err)
	require.Equal(t, []string{"lee Accept loss database reconciled", "kim Recover database disk failure"}, b.auditRows("/audit"))
}

func TestAudit_FiltersAndLinksTargets(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.consume("booking/other", 1, `{"guest":"ann"}`, saga.OutcomeParked)
	plan := planIn(t, b.get("/api/plan?action=retry&customer=ann").text)
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {plan}, "reason": {"fixed"}}).status)
	require.Equal(t, 303, b.post("/api/aggregates/booking/done/cancel", b.cancelForm("/aggregates/booking/done", "called")).status)
	require.Equal(t, 303, b.post("/api/destinations/to-visit/pause", url.Values{"reason": {"maintenance"}}).status)
	const deleted = "0198c5f0-0000-7000-8000-000000000001"
	require.NoError(t, sagastore.RecordAction(t.Context(), b.pool, "skip pay do", deleted, sagastore.Action{Who: "Kim", Reason: "old"}))
	b.exec("UPDATE ebb.operator_actions SET at = at - interval '3 days' WHERE who = 'Kim'")
	const (
		pause  = "operator-1 Pause destination to-visit maintenance"
		cancel = "operator-1 Cancel booking/done called"
		retry  = "operator-1 Start retry Operation 1 blocked steps for customer *** fixed"
		skip   = "Kim Skip pay call A deleted saga old"
	)
	for query, want := range map[string][]string{
		"": {pause, cancel, retry, skip}, "who=kim": {skip}, "action=RETRY": {retry}, "since=1d": {pause, cancel, retry}, "until=1d": {skip},
		"target=done": {cancel}, "target=booking/parked": {retry}, "target=visit/parked": nil, "target=to-visit": {pause}, "target=pay": {skip},
		"target=operation+1": {retry}, "target=ann": nil, "who=kim&action=cancel": nil,
	} {
		require.Equal(t, want, b.auditRows("/audit?"+query), query)
	}
	for _, link := range []string{"/aggregates/booking/done", "/destinations/to-visit", "/operations/1"} {
		require.Contains(t, b.get("/audit").text, `<a class="link" href="`+link+`">`)
	}
	for _, query := range []string{"since=noon", "since=1h&until=2h", "user=kim"} {
		require.Equal(t, 400, b.get("/audit?"+query).status, query)
	}
}

// auditRows returns the entries on a page of the audit log, without their times.
func (b fixture) auditRows(path string) []string {
	b.Helper()
	a := b.get(path)
	require.Equal(b, 200, a.status, a.text)
	return textsOf(a.text, `<th scope="row">.*?<td class="number quiet">`)
}
