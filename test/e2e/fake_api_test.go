package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// fakeAPI is a server that stands in for every destination in tests that depend on exact request
// and response bytes. It returns scripted responses and records each request.
type fakeAPI struct {
	fakeapi.API
	url string
}

func respondWith(status int, body string) fakeapi.Response {
	return fakeapi.Response{Status: status, Body: body}
}

func startFakeAPI(t *testing.T, handler fakeapi.Handler) *fakeAPI {
	w := &fakeAPI{API: fakeapi.API{Handler: handler, RecordCalls: true}}
	w.url = w.Start(t)
	return w
}

// targets is like Calls but formats each request as "POST /a".
func (w *fakeAPI) targets(aggregate, destination string) []string {
	var out []string
	for _, c := range w.Calls(aggregate, destination) {
		out = append(out, c.Method+" "+c.Target)
	}
	return out
}

// okResult holds the rules of a call that succeeds with status 200.
const okResult = "result: [ { succeeded: status == 200 } ]"

// withResult prepends default result rules to a part of a file, unless it has its own.
func withResult(text string) string {
	if strings.Contains("\n"+text, "\nresult:") {
		return text
	}
	return "result: [ { succeeded: status == 200 || status == 201 }, { rejected: status == 422 } ]\n" + text
}

// withOnRejected states the default of on_rejected, which an event other than a create requires, unless text has that key.
func withOnRejected(text string) string {
	if strings.Contains(text, "on_rejected:") {
		return text
	}
	return "on_rejected: compensate\n" + text
}

// undoAt returns an undo without a body that succeeds with status 200.
func undoAt(method, url string) string {
	return fmt.Sprintf("undo: { method: %s, url: %q, %s }\n", method, url, okResult)
}

// destinationFile returns a destination file consisting of common settings followed by more.
// WORLD_URL holds the server's address.
func destinationFile(name, on, more string) string {
	return fmt.Sprintf(`destination: %s
on: %s
base_url: "${env:WORLD_URL}"
auth: { bearer: "${env:FIELD_TOKEN}" }
idempotent: true
timeout: 20s
retry: { max_attempts: 4, base: 40ms, max: 200ms, retry_after: { cap: 10m } }
%s`, name, on, withOnRejected(withResult(more)))
}

// maxElapsed sets retry.max_elapsed in a destination file.
func maxElapsed(limit, file string) string {
	return strings.Replace(file, "retry: {", "retry: { max_elapsed: "+limit+",", 1)
}

// baselineFile is a destination for order events, so that every order has at least one step to wait
// for.
const baselineFile = "request: { url: /ground }\nundo: none\n"

// pipeline starts `ebb up` with the given files, keyed by destination name.
func (w *fakeAPI) pipeline(t *testing.T, files map[string]string, env ...string) *stack {
	t.Helper()
	set := map[string]string{"ground": destinationFile("ground", "OrderCreated", baselineFile)}
	for name, text := range files {
		set[name] = text
	}
	env = append([]string{"WORLD_URL=" + w.url}, env...)
	return startStack(t, harness.Options{Destinations: harness.WriteDestinations(t, set), Env: env})
}

// event publishes a plain JSON event and returns its ID. It goes through the outbox because a
// record with a recent ID from any other source would look like evidence of a database restore.
func (s *stack) event(aggregate, eventType, body string) string {
	s.t.Helper()
	return s.versionedEvent(aggregate, eventType, 1, body)
}

// versionedEvent is like event but sets the aggregate version.
func (s *stack) versionedEvent(aggregate, eventType string, version int, body string) (id string) {
	s.t.Helper()
	ctx := testkit.Context(s.t)
	require.NoError(s.t, pgx.BeginFunc(ctx, s.ebb.OrdersDB(), func(tx pgx.Tx) error {
		ids, err := outbox.Table{Schema: "orders", Name: "outbox"}.Write(ctx, tx, outbox.Event{
			AggregateType: schemas.AggregateOrder, AggregateID: aggregate, Type: eventType,
			Payload: []byte(body), Version: int64(version), SchemaVersion: 1,
		})
		if err == nil {
			id = ids[0].String()
		}
		return err
	}))
	return id
}

// completeOrder publishes an empty Placed event, waits until its saga is complete, and returns the
// saga's ID.
func (s *stack) completeOrder(aggregate string) string {
	s.t.Helper()
	id := s.event(aggregate, "Placed", `{}`)
	s.awaitSagaState(id, "COMPLETED")
	return id
}

// sagaState returns the saga's state, such as "COMPENSATED", or "RUNNING parked: reason" if it
// needs attention. It returns "" until the event is consumed.
func (s *stack) sagaState(id string) string {
	s.t.Helper()
	return s.text(`SELECT coalesce((SELECT state || CASE WHEN attention = '' THEN ''
		ELSE ' parked: ' || attention END FROM ebb.sagas WHERE id = $1::uuid), '')`, id)
}

// awaitSagaState waits until the saga is in the given state. If attention is given, the saga must
// also be parked with a reason that contains each string.
func (s *stack) awaitSagaState(id, state string, attention ...string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		got := s.sagaState(id)
		ok := got == state || len(attention) > 0 && strings.HasPrefix(got, state+" parked: ")
		for _, text := range attention {
			ok = ok && strings.Contains(got, text)
		}
		return ok, fmt.Sprintf("saga %s is %q, not %q %v\n%s", id, got, state, attention, s.describeSteps(id))
	})
}

// requireSuggestion checks that `ebb why` suggests a command for the saga. Where command has the saga's ID,
// the suggestion may name its aggregate instead.
func (s *stack) requireSuggestion(id, command string) {
	s.t.Helper()
	out, _ := s.run("why", id)
	aggregate := s.text("SELECT aggregate_type || '/' || aggregate_id FROM ebb.sagas WHERE id = $1::uuid", id)
	require.Contains(s.t, strings.ReplaceAll(out, suggest.Quote(aggregate), id), command)
}

// describeSteps lists the saga's steps with their reasons.
func (s *stack) describeSteps(id string) string {
	s.t.Helper()
	return s.text(`SELECT coalesce(string_agg(destination || ' ' || direction || ' ' || state || ' ' || resolution || ' ' || reason, E'\n'
		ORDER BY destination, direction), '')
		FROM ebb.steps WHERE saga_id = $1::uuid`, id)
}

// outcomes lists the outcomes of a forward step's attempts, in order.
func (s *stack) outcomes(id, destination string) string {
	s.t.Helper()
	return s.text(`SELECT coalesce(string_agg(outcome || ' ' || status, ', ' ORDER BY epoch), '') FROM ebb.calls
		WHERE saga_id = $1::uuid AND destination = $2 AND direction = 'do'`, id, destination)
}
