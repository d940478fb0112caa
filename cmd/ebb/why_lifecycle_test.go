package main

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

var undoableSuccess = saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}

func TestWhy_OrderOfSeveralEvents(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.apply("capture", "OrderShipped", "", saga.Rules{After: []string{"crm"}, Pivot: true})
	created := c.ingest("crm", schemas.EventOrderCreated, "1", 1)
	shipped := c.ingest("capture", "OrderShipped", "1", 2)
	c.requireWhy(shipped.String(), "capture waits for the earlier OrderCreated event to finish at crm",
		"ebb why "+created.String())

	c.call("crm", saga.Do, undoableSuccess)
	c.cancel("1", 3)
	c.requireWhy("order/1", "Cancel waiting for capture. capture is next. capture is a pivot, ", "")

	c.claim("capture", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeParked, Reason: "erased", Code: saga.ReasonMissingResponse})
	c.requireWhy("order/1", "Call blocked. capture needs an earlier response", "ebb saga record manual order/1 capture")
	for _, verdict := range []string{"keep", "undo"} {
		status, stdout, stderr := ebb(t, "saga", verdict, "order/1", "--dry-run", "--dsn", c.dsn, "--registry", c.kafka.Registry())
		require.Equal(t, exitOK, status, stderr)
		require.Contains(t, stdout, "the OrderCreated saga of order 1")
	}
	c.requireWhy("order/1", "Decision needed. The cancel reached Ebb after the pivot.", "ebb saga keep order/1")
	c.requireWhy("order/1", "^order 1: Kept despite a cancel", "")
}

func TestWhy_NamesEventThatParkedStepBlocks(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.apply("capture", "OrderShipped", "", saga.Rules{After: []string{"crm"}, Pivot: true})
	c.apply("refund", "ItemReturned", "", saga.Rules{After: []string{"capture"}})
	c.ingest("crm", schemas.EventOrderCreated, "1", 1)
	c.call("crm", saga.Do, undoableSuccess)
	c.ingest("refund", "ItemReturned", "1", 2)
	c.claim("refund", saga.Do, sagastore.Prepared{Outcome: saga.OutcomeParked, Reason: "no capture", Code: saga.ReasonMissingResponse})
	c.ingest("capture", "OrderShipped", "1", 3)

	c.requireWhy("order/1", "The later OrderShipped event is blocked behind refund. no capture$",
		"ebb saga record manual order/1 refund")
	c.requireWhy("order/1", "Queued. capture is next.$", "")
}

func TestWhy_ShipmentOfFailedCreate(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	c.apply("capture", "OrderShipped", "", saga.Rules{After: []string{"crm"}, Pivot: true, PivotEvent: true, ParkRejections: true})
	c.ingest("crm", schemas.EventOrderCreated, "1", 1)
	c.ingest("capture", "OrderShipped", "1", 2)
	c.call("crm", saga.Do, saga.Result{Outcome: saga.OutcomeRejected, Reason: "declined"})
	const blocked = "Call may still be owed. The event that capture builds on was undone"
	c.requireWhy("order/1", blocked, "ebb saga show order/1")
	c.sweep()
	c.requireWhy("order/1", blocked, "ebb saga record manual order/1 capture")
	require.Empty(t, c.claim("capture", saga.Do, sagastore.Prepared{}))
}

func TestWhy_RepeatedCreates(t *testing.T) {
	t.Parallel()
	c := newWhyFixture(t)
	cfg := inspectConfig(testkit.Env(c.pool), c.store)
	uniqueBy := func(rule string) {
		spec, err := sources.Parse("order.yaml", []byte(testkit.OrderSourceFile+"unique_by: { OrderCreated: "+rule+" }"))
		require.NoError(t, err)
		_, err = c.store.Definitions.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
	}
	uniqueBy("$.shopRef")
	c.apply("stock", schemas.EventOrderCreated, "", saga.Rules{})
	for _, name := range []string{"crm", "stock"} {
		c.ingest(name, schemas.EventOrderCreated, "1", 1)
		c.call(name, saga.Do, undoableSuccess)
	}

	ignored := c.ingest("crm", schemas.EventOrderCreated, "1", 2)
	c.requireWhy("order/1", "^order 1: Completed. 2 steps succeeded. A repeated event was ignored.$", "")
	c.requireWhy(ignored.String(), "^matched event ID in order 1: Repeat ignored", "")
	listed, err := inspect.ListSagas(t.Context(), cfg, inspect.Filter{}, saga.ID{}, 10)
	require.NoError(t, err)
	require.Len(t, listed, 1)
	work, err := inspect.ReadWork(t.Context(), cfg)
	require.NoError(t, err)
	require.EqualValues(t, 1, work.Sagas.Finished)

	uniqueBy("id")
	parked := c.ingest("crm", schemas.EventOrderCreated, "1", 3)
	repeats, err := c.store.Inbox.CountRepeats(t.Context(), time.Hour)
	require.NoError(t, err)
	require.Equal(t, map[string]int64{"order": 1}, repeats)

	preview := func(action bulk.Action, f inspect.Filter) bulk.Plan {
		plan, err := bulk.Preview(t.Context(), cfg, bulk.Selection{Action: action, Filter: f}, 0, nil)
		require.NoError(t, err)
		return plan
	}
	require.Zero(t, preview(bulk.Retry, inspect.Filter{Destination: "crm"}).Items, "a retry after an outage must not send an extra create")
	c.exec("UPDATE ebb.events SET amount = aggregate_version, currency = 'EUR'")
	retry := preview(bulk.Retry, inspect.Filter{ID: parked.String()})
	require.Equal(t, "Retry 2 steps (2 would make a create's call a second time)", retry.Summary)
	require.Contains(t, retry.Steps[0].Reason, "a second time")
	require.Equal(t, []bulk.Total{{Aggregates: 1, Currency: "EUR", Amount: "3"}}, retry.Totals, "the amount is that of the extra create")
	c.apply("audit", schemas.EventOrderCreated, "", saga.Rules{})
	require.Len(t, preview(bulk.Replay, inspect.Filter{ID: "order/1", Destination: "audit"}).Steps, 1, "a backfill omits repeats")

	causes, err := inspect.StoppedCauses(t.Context(), cfg)
	require.NoError(t, err)
	require.Len(t, causes, 1, "an extra create is one problem, however many destinations it has")
	require.Equal(t, "Created twice", causes[0].Headline.Title)

	c.requireWhy("order/1", "^order 1: Created twice", "ebb saga skip "+parked.String()+"")
	ctx, stop := context.WithCancel(t.Context())
	var runner sync.WaitGroup
	defer runner.Wait()
	defer stop()
	runner.Go(func() {
		_ = bulk.New(bulk.Config{Env: testkit.Env(c.pool), Store: c.store, PollInterval: 20 * time.Millisecond}).Run(ctx)
	})
	require.Eventually(t, func() bool {
		v, err := c.store.Views.SagaOf(ctx, parked)
		return err == nil && v.State == saga.Completed && v.Attention == ""
	}, time.Minute, 20*time.Millisecond, "one command dismisses all steps of the extra create")
}

// newDebtFixture returns a fixture in which order 1 has shipped, and its capture was rejected.
func newDebtFixture(t *testing.T) (c *whyFixture, shipped saga.ID) {
	t.Helper()
	c = newWhyFixture(t)
	c.apply("capture", "OrderShipped", "labels: { do: capture }\n", saga.Rules{After: []string{"crm"}, ParkRejections: true})
	c.apply("refund", "ItemReturned", "", saga.Rules{After: []string{"capture"}, ParkRejections: true})
	c.ingest("crm", schemas.EventOrderCreated, "1", 1)
	c.call("crm", saga.Do, undoableSuccess)
	shipped = c.ingest("capture", "OrderShipped", "1", 2)
	c.call("capture", saga.Do, saga.Result{Outcome: saga.OutcomeRejected, Code: saga.ReasonHTTPStatus, Status: 422, Reason: "expired"})
	return c, shipped
}

func TestWhy_RejectedCaptureStaysOpen(t *testing.T) {
	t.Parallel()
	c, shipped := newDebtFixture(t)
	cfg := inspectConfig(testkit.Env(c.pool), c.store)
	returned := c.ingest("refund", "ItemReturned", "1", 3)
	c.requireWhy(returned.String(), "refund waits behind the earlier OrderShipped event, which capture has rejected",
		"ebb why "+shipped.String())

	why, err := inspect.Why(t.Context(), cfg, "order/1")
	require.NoError(t, err)
	require.Regexp(t, `^order 1: Capture rejected and still open\. capture returned 422.* ItemReturned event is blocked`, why.Why)
	require.Regexp(t, `^ebb saga retry .* record manual .* saga skip `, why.Next.String())
	actions, err := inspect.AvailableActions(t.Context(), cfg, shipped)
	require.NoError(t, err)
	var titles []string
	for _, a := range actions {
		titles = append(titles, a.Title)
	}
	require.Equal(t, []string{"Retry capture", "Record a manual capture", "Give up on the capture"}, titles)

	status, _, stderr := ebb(t, "saga", "undo", shipped.String(), "--dry-run",
		"--dsn", c.dsn, "--registry", c.kafka.Registry())
	require.Equal(t, exitRejected, status, stderr)
	skipAll := bulk.Selection{Action: bulk.Resolve, Filter: inspect.Filter{Destination: "capture"}}
	skipAll.Resolution.Action = explain.Skip
	plan, err := bulk.Preview(t.Context(), cfg, skipAll, 0, nil)
	require.NoError(t, err)
	require.Equal(t, 1, plan.Items)
	require.Len(t, plan.Steps, 2)
	require.Contains(t, plan.Steps[0].Reason, "the call is given up")
	require.Contains(t, plan.Steps[1].Reason, "it will need action")
}

func TestResolve_GivesUpRejectedCapture(t *testing.T) {
	t.Parallel()
	c, shipped := newDebtFixture(t)
	spec, err := sources.Parse("order.yaml", []byte(testkit.OrderSourceFile+"operators_cancel: false\n"))
	require.NoError(t, err)
	c.exec("UPDATE ebb.sources SET spec = $1", spec.Text)
	c.ingest("refund", "ItemReturned", "1", 3)

	giveUp := []string{"saga", "skip", shipped.String(), "capture", "--dsn", c.dsn, "--registry", c.kafka.Registry()}
	status, stdout, stderr := ebb(t, append(giveUp, "--dry-run")...)
	require.Equal(t, exitOK, status, stderr)
	require.Regexp(t, `capture +record +1 +the call is given up`, stdout)
	require.Regexp(t, `refund +manual +1 +it will need action`, stdout)
	require.NotContains(t, stdout, "crm", "the create stays in effect")

	status, _, stderr = ebb(t, append(giveUp, "--reason", "written off", "--yes")...)
	require.Equal(t, exitOK, status, stderr)
	c.requireWhy("order/1", "^order 1: Call depends on a given-up call. refund runs after capture", "ebb saga show order/1")

	cfg := inspectConfig(testkit.Env(c.pool), c.store)
	retry := bulk.Selection{Action: bulk.Retry, Filter: inspect.Filter{Destination: "refund"}}
	plan, err := bulk.NewPlan(t.Context(), cfg, retry, 0)
	require.NoError(t, err)
	require.Zero(t, plan.Items, "a broad retry refunds what was never captured")
	retry.Code = saga.ReasonDependencyGivenUp
	plan, err = bulk.NewPlan(t.Context(), cfg, retry, 0)
	require.NoError(t, err)
	require.Contains(t, plan.Steps[0].Reason, "it is sent anyway, although it depends on capture")

	run := func(args ...string) string {
		t.Helper()
		status, stdout, stderr := ebb(t, append(args, "--dsn", c.dsn, "--registry", c.kafka.Registry())...)
		require.Equal(t, exitOK, status, stderr)
		return stdout
	}
	require.Regexp(t, `(?s)no longer needed.*refund +call`, run("saga", "record", "not-needed", "--destination", "capture", "--dry-run"))
	run("saga", "skip", "order/1", "refund", "--reason", "nothing was paid", "--yes")
	c.requireWhy("order/1", "^order 1: Partly completed. An operator gave up on the capture", "ebb saga show order/1")
	_, stdout, _ = ebb(t, "saga", "list", "--status", "completed", "--dsn", c.dsn)
	require.NotContains(t, stdout, "order/1")
	_, stdout, _ = ebb(t, "saga", "list", "--status", "partly-completed", "--dsn", c.dsn, "--json")
	require.Regexp(t, `"givenUp":\s*\[\s*"capture"`, stdout)

	run("saga", "record", "manual", "order/1", "capture", "--reference", "invoice 7", "--without-response", "--reason", "paid", "--yes")
	run("saga", "record", "not-needed", "order/1", "refund", "--reason", "deducted from the invoice", "--yes")
	c.requireWhy("order/1", "^order 1: Completed", "")
}
