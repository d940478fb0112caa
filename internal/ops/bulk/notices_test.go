package bulk

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

var mailProject = flowtest.Files{
	"sources/order.yaml": `{ aggregate: order, topic: orders, created_by: placed, canceled_by: canceled,
  unique_by: { placed: id, changed: id, canceled: id } }`,
	"consumers/mail.yaml": `{ destination: mail, on: [placed, changed], on_rejected: ignore, undo: none, base_url: "https://api.example",
  retry: { base: 1h, max: 1h, max_elapsed: 1m }, request: { url: /send }, result: [succeeded: status == 200] }`,
}

const (
	mailSent      = "calls: [{ destination: mail, response: { status: 200 }, result: succeeded }]"
	mailThrottled = "calls: [{ destination: mail, response: { status: 429 }, result: retry }]"
)

func onlyNote(t *testing.T, e *flowtest.Engine) inspect.Note {
	t.Helper()
	work, err := inspect.ReadWork(t.Context(), e.StatusConfig)
	require.NoError(t, err)
	require.Empty(t, work.Blocked)
	require.Len(t, work.Notes, 1)
	return work.Notes[0]
}

func timeFlag(t *testing.T, args []string, flag string) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339, args[slices.Index(args, flag)+1])
	require.NoError(t, err)
	return at
}

func TestReplay_SendsTheNoticesThatStatusCounts(t *testing.T) {
	t.Parallel()
	e := flowtest.Start(t, mailProject)
	send := func(order, event string) {
		e.Play(order, wording.Completed, "{ event: "+event+", payload: {}, "+mailSent+" }")
	}
	exhaust := func(order, event string) {
		e.Play(order, wording.Completed, "{ event: "+event+", payload: {}, "+mailThrottled+" }", "{ wait: 2h, "+mailThrottled+" }")
	}
	exhaust("unsent", "placed")
	send("delivered", "placed")
	exhaust("superseded", "placed")
	send("superseded", "changed")
	exhaust("canceled", "placed")
	e.Play("canceled", wording.Undone, "{ event: canceled, payload: {} }")
	exhaust("unsent", "changed")

	note := onlyNote(t, e)
	require.Equal(t, "4 notices to mail ran out of retries and were not sent. 2 are now obsolete.", note.Message)
	args := note.Fix.Choice.Answers[0].Args
	filter := inspect.Filter{Destination: "mail", Since: timeFlag(t, args, "--since"), Until: timeFlag(t, args, "--until")}
	plan, err := Preview(t.Context(), e.StatusConfig, Selection{Action: Replay, Filter: filter}, 0, noBackfill)
	require.NoError(t, err)
	require.Equal(t, 2, plan.Items)
	id, err := Start(t.Context(), e.Pool, plan.ID, by)
	require.NoError(t, err)

	runner := New(Config{Env: e.Env, Store: e.Store})
	for range plan.Items {
		runUntilIdle(t, runner)
		e.Play("unsent", wording.Completed, "{ wait: 1s, "+mailSent+" }")
	}
	runUntilIdle(t, runner)
	o, err := Get(t.Context(), e.Pool, id)
	require.NoError(t, err)
	require.Equal(t, 2, o.Succeeded)
	note = onlyNote(t, e)
	require.EqualValues(t, 2, note.Count)
	require.Zero(t, note.Fix)
}

func runUntilIdle(t *testing.T, runner *Runner) {
	t.Helper()
	for {
		progressed, err := runner.RunOnce(t.Context())
		require.NoError(t, err)
		if !progressed {
			return
		}
	}
}
