package console_test

import (
	"context"
	"fmt"
	"html"
	"net/http/httptest"
	"net/url"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/saga/sagastore"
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
		require.NoError(t, b.sagas.RecordAction(t.Context(), "ship", "booking done", sagastore.Action{Who: "kim", Reason: fmt.Sprint(i)}))
	}
	require.Equal(t, "kim ship booking/done 24", b.rows("/audit")[0])
	older := b.rows(html.UnescapeString(regexp.MustCompile(`id="older" href="([^"]+)"`).FindStringSubmatch(b.get("/audit").text)[1]))
	require.Len(t, older, 4)
	require.Regexp(t, "^operator-1 skip .* PARKED → SKIPPED booking/parked duplicate$", older[0])
	require.Equal(t, []string{
		"operator-1 stop operation operation 1 too early",
		"operator-1 start retry operation 1 parked steps at to-visit fixed",
		"operator-1 pause destination to-visit maintenance",
	}, older[1:])
	require.Equal(t, 400, b.get("/audit?after=x").status)
}

func TestOperations_MaskCustomerUnlessAdmin(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	plan := planIn(t, b.get("/api/plan?action=retry&customer=ann&destination=to-booking").text)
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {plan}, "reason": {"fixed"}}).status)
	for _, path := range []string{"/audit", "/operations", "/operations/1", "/api/operations", "/api/operations/1"} {
		for _, role := range []signin.Role{signin.Viewer, signin.Operator} {
			w := httptest.NewRecorder()
			b.console.ServeHTTP(w, httptest.NewRequestWithContext(signin.WithUser(t.Context(), signin.User{Role: role}), "GET", path, nil))
			require.Contains(t, w.Body.String(), "parked steps at to-booking for customer ***", path)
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
	rows := b.rows("/audit")
	require.Len(t, rows, 3)
	require.Regexp(t, "^operator-1 cancel .*booking/retrying fixed$", rows[0])
	require.Contains(t, rows[1], "start cancel operation 2")
	require.Contains(t, rows[2], "start retry operation 1")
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
	require.Equal(t, []string{"lee accept loss database reconciled", "kim recover database disk failure"}, b.rows("/audit"))
}
