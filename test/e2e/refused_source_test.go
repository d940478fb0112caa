package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

const refusedSourceFile = `aggregate: cart
outbox: { table: public.outbox }
fields: { key: cart, type: kind, payload: body }
created_by: Placed
canceled_by: Canceled
cancel_after_pivot: keep
unique_by: { Placed: $.attempt, Canceled: id, Shipped: once }
`

// refusedFiles holds the event and the rules of each destination. The names do not sort in the order of the calls.
var refusedFiles = map[string]struct{ on, rules string }{
	"stock":     {"Placed", "request: { url: /stock }\n" + undoAt("POST", "/release")},
	"authorize": {"Placed", "after: stock\nrequest: { url: /authorize }\n" + undoAt("POST", "/void")},
	"mail":      {"Placed", "request: { url: /mail }\nundo: none\n"},
	"capture":   {"Shipped", "pivot: event\non_rejected: park\nrequest: { url: \"/capture/{{ from.authorize.id }}\" }\nundo: none\n"},
}

// refusedShop is a new source whose destinations are held back by a typo in one of their files.
type refusedShop struct {
	shop
	ledger *fakeapi.Ledger
}

func startRefusedShop(t *testing.T) refusedShop {
	t.Helper()
	return startNewShop(t, func(s refusedShop) {
		// The watcher must not see the valid files without the faulty one.
		s.saveFile("authorize", "timeuot: 1s\n")
		for _, name := range []string{"stock", "mail", "capture"} {
			s.saveFile(name, "")
		}
	})
}

// startNewShop adds the source after saveFiles has run.
func startNewShop(t *testing.T, saveFiles func(refusedShop)) refusedShop {
	t.Helper()
	s := refusedShop{ledger: &fakeapi.Ledger{}}
	s.server = startServer(t)
	var results fakeapi.Results
	s.api = startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		return results.Once(r.Key, func() fakeapi.Response {
			s.ledger.Add(r.Aggregate, strings.TrimPrefix(r.Target, "/"))
			return respondWith(http.StatusOK, fmt.Sprintf(`{"id":%q}`, r.Aggregate))
		})
	})
	sourceDir := harness.WriteDestinations(t, map[string]string{"orders": harness.SampleSourceFile(t)})
	env := []string{"WORLD_URL=" + s.api.url, "EBB_SOURCES=" + sourceDir}
	s.stack = startWith(t, chain(), harness.Options{DSN: s.server.DSN(), Partitions: 2, Env: env})
	s.sql("CREATE TABLE public.outbox (" + serialID + ", cart text, kind text, body jsonb)")

	saveFiles(s)
	save(t, sourceDir, "cart", refusedSourceFile)
	s.awaitRows(1, "ebb.sources WHERE aggregate = 'cart'")
	return s
}

func (s refusedShop) saveFile(name, typo string) {
	s.t.Helper()
	file := refusedFiles[name]
	save(s.t, s.dir, name, destinationFile(name, file.on, file.rules+"aggregate: cart\n"+typo))
}

// correctFile waits until the earlier events are in Kafka, and then applies the corrected file.
func (s refusedShop) correctFile() {
	s.t.Helper()
	s.awaitStreamed()
	s.saveFile("authorize", "")
	s.awaitRows(len(refusedFiles), "ebb.destinations WHERE aggregate = 'cart'")
}

// awaitStreamed waits until all rows are in Kafka.
func (s refusedShop) awaitStreamed() {
	s.t.Helper()
	s.awaitText("true", `SELECT (coalesce(sum(next_offset), 0) >= (SELECT count(*) FROM public.outbox))::text
		FROM ebb.offsets WHERE topic = 'outbox.event.cart'`)
}

// publish commits the events of a cart in turn. The digit in a name such as Placed2 is the attempt.
func (s refusedShop) publish(cart string, events ...string) {
	s.t.Helper()
	for _, event := range events {
		s.sql(`INSERT INTO public.outbox (cart, kind, body) VALUES ($1, $2, jsonb_build_object('attempt', $3::text))`,
			cart, strings.TrimRight(event, "12"), event)
	}
}

// awaitMissed waits until `ebb status` has a number of findings about missed events, and returns them.
func (s refusedShop) awaitMissed(n int) (missed []inspect.Finding) {
	s.t.Helper()
	s.ebb.AwaitCLI(func(out string, _ int) bool {
		var status health.Status
		require.NoError(s.t, json.NewDecoder(strings.NewReader(out)).Decode(&status), out)
		missed = slices.DeleteFunc(status.Findings, func(f inspect.Finding) bool { return f.Code != health.EventsMissed })
		return len(missed) == n
	}, "status", "--json")
	return missed
}

// answer runs the command of one of a finding's answers.
func (s refusedShop) answer(f inspect.Finding, i int) {
	s.t.Helper()
	args := slices.Clone(f.Fix.Choice.Answers[i].Args)
	args[slices.Index(args, "--reason")+1] = "the files were refused"
	s.exits(0, append(args, "--yes")...)
}

func TestRefusedSource_ReplaysLeaveTheLedgerRight(t *testing.T) {
	t.Parallel()
	s := startRefusedShop(t)
	s.publish("open", "Placed")
	s.publish("repeated", "Placed", "Placed")
	s.publish("shipped", "Placed", "Shipped")
	s.publish("canceled", "Placed", "Canceled")
	s.publish("reordered", "Placed1", "Canceled", "Placed2")
	s.publish("shipped-later", "Placed")
	s.publish("canceled-later", "Placed")
	s.publish("kept-later", "Placed")
	s.publish("last", "Placed", "Canceled")
	s.correctFile()
	s.publish("shipped-later", "Shipped")
	s.publish("canceled-later", "Canceled")
	s.publish("kept-later", "Shipped", "Canceled")
	s.publish("new", "Placed")
	s.awaitRows(2, "ebb.steps WHERE destination = 'capture' AND state = 'PARKED'")
	s.awaitRows(5, "ebb.cancel_markers")
	s.awaitRows(1, "ebb.sagas WHERE aggregate_id = 'new' AND state = 'COMPLETED'")

	missed := s.awaitMissed(4)
	for _, id := range []string{"cart/open", "shipped-later"} {
		require.Contains(t, s.exits(0, "why", id), "never sent to mail, stock and authorize", id)
	}
	require.Contains(t, s.exits(0, "why", "canceled"), "needs no replay")
	require.NotContains(t, s.exits(0, "why", "new"), "missed")
	for i, name := range []string{"mail", "stock", "authorize", "capture"} {
		require.Equal(t, "destination "+name, missed[i].Subject)
		require.Contains(t, missed[i].Message, "mail, stock, authorize, capture")
		s.answer(missed[i], 1)
		if name == "authorize" {
			require.Regexp(t, "Completed.*never sent to capture", s.exits(0, "why", "shipped"))
			for _, path := range []string{"/aggregates/cart/shipped", "/api/why/shipped"} {
				_, body := harness.Request(t, http.MethodGet, s.ebb.API()+path, "")
				require.Contains(t, body, "never sent to capture", path)
			}
		}
	}
	s.awaitMissed(0)

	// The captures that came before their authorizations have waited for an operator.
	s.confirm("saga", "retry", "--destination", "capture", "--step", "PARKED", "--wait")
	require.Equal(t, "canceled-later kept-later", s.text(`SELECT string_agg(convert_from(key, 'UTF8'), ' ' ORDER BY key)
		FROM ebb.dead_letters`), "only these cancels came after the destinations")
	s.confirm("dlq", "dismiss", "--cause", "unmatched_cancel")
	s.awaitStatus(0, "")
	placed := []string{"mail", "stock", "authorize"}
	captured := func(cart string) []string { return append(slices.Clone(placed), "capture/"+cart) }
	got := s.ledger.Accounts()
	require.ElementsMatch(t, placed, got["new"])
	delete(got, "new")
	require.Equal(t, map[string][]string{
		"open": placed, "repeated": placed, "reordered": placed,
		"shipped": captured("shipped"), "shipped-later": captured("shipped-later"), "kept-later": captured("kept-later"),
	}, got)
}

func TestRefusedSource_ReportsItsEventsDespiteACrash(t *testing.T) {
	t.Parallel()
	const beforeCommit = "sagastore.backfill.before-commit"
	s := startRefusedShop(t)
	s.kill()
	s.restart(beforeCommit + "=kill")
	s.publish("open", "Placed")
	s.correctFile()
	s.awaitKilled(beforeCommit)

	s.restart()
	for _, f := range s.awaitMissed(3) {
		s.answer(f, 1)
	}
	require.Equal(t, map[string][]string{"open": {"mail", "stock", "authorize"}}, s.ledger.Accounts())
}

// The cancel may be a late one for the first card, and the order then stands.
func TestRefusedSource_ReportsASecondAttemptBeforeACancel(t *testing.T) {
	t.Parallel()
	s := startRefusedShop(t)
	s.publish("canceled", "Placed1", "Canceled")
	s.publish("retried", "Placed1", "Placed2", "Canceled")
	s.correctFile()
	for _, f := range s.awaitMissed(3) {
		require.Regexp(t, "missed 1 event .* retried; they cannot be replayed", f.Message)
	}
	require.Contains(t, s.exits(0, "why", "retried"), "never sent to")
}

func TestRefusedSource_ReportsACanceledShipmentUntilItsLossIsAccepted(t *testing.T) {
	t.Parallel()
	s := startRefusedShop(t)
	s.publish("open", "Placed")
	s.publish("kept", "Placed", "Shipped", "Canceled")
	s.correctFile()

	missed := s.awaitMissed(4)
	require.Regexp(t, "capture missed 1 event .* kept; they cannot be replayed", missed[3].Message)
	for _, f := range missed {
		acceptLoss := len(f.Fix.Choice.Answers) - 1
		s.answer(f, acceptLoss)
	}
	s.awaitStatus(0, "")
	require.Empty(t, s.ledger.Accounts())
}

func TestNewSource_ReportsTheEventsBeforeItsFirstDestination(t *testing.T) {
	t.Parallel()
	s := startNewShop(t, func(refusedShop) {})
	s.publish("early", "Placed")
	s.awaitStreamed()
	s.saveFile("stock", "")
	s.answer(s.awaitMissed(1)[0], 1)
	s.awaitRows(1, "ebb.steps WHERE destination = 'stock' AND state = 'SUCCEEDED'")
	require.Equal(t, []string{"stock"}, s.ledger.Effects("early"))
	s.awaitMissed(0)
}
