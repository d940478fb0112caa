package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// A cancellation after the pivot does not trigger compensation automatically. An operator must keep
// or compensate the order.
func TestCancel_AfterPivot(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(200, `{}`) })
	s := w.pipeline(t, map[string]string{
		"parcel": destinationFile("parcel", "OrderCreated",
			"pivot: true\nrequest: { url: /parcels }\n"+undoAt("POST", "/parcels/back")),
	})
	kept := s.create()
	undone := s.create()
	for _, id := range []string{kept, undone} {
		s.await(id, "CONFIRMED")
		s.cancel(id)
		s.awaitAttention(id, "after the pivot")
		require.Equal(t, "CANCELING", s.order(id).Status)
	}
	s.exits(0, "saga", "keep", "-y", s.sagaID(kept), "--reason", "already shipped")
	s.await(kept, "CONFIRMED")
	s.until(func() (bool, string) { return s.order(kept).Attention == nil, "attention was not cleared" })
	out := s.exits(harness.ExitRejected, "saga", "keep", "-y", s.sagaID(kept), "--reason", "again")
	require.Contains(t, out, "no cancel is waiting for a decision")
	s.exits(0, "saga", "undo", "-y", s.sagaID(undone), "--reason", "parcel returned")
	s.await(undone, "CANCELED")
	require.Equal(t, []string{"POST /parcels"}, w.targets(kept, "parcel"))
	require.Equal(t, []string{"POST /parcels", "POST /parcels/back"}, w.targets(undone, "parcel"))
}

// An undo that is in doubt at a non-idempotent destination is resolved by a lookup (G3).
func TestUndo_LookedUpWhenInDoubt(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		switch {
		case c.Destination == "last":
			return respondWith(422, `{}`)
		case c.Method == http.MethodGet && c.Aggregate == "lost":
			return respondWith(404, `{}`)
		case strings.HasPrefix(c.Target, "/refunds") && c.Method == http.MethodPost && c.Nth == 1 && c.Aggregate != "later":
			return respondWith(500, `{}`)
		}
		return respondWith(200, `{"status":"done"}`)
	})
	s := w.pipeline(t, map[string]string{
		"charge": strings.Replace(destinationFile("charge", "Charged", `request: { url: /charges }
undo:
  method: POST
  url: /refunds
  result: [ { succeeded: response.status == "done" } ]
  lookup:
    url: /refunds/by-key/{{ key }}
    consistency_delay: 0s
    result: [ { succeeded: response.status == "done" }, { not_found: status == 404 } ]
`), "idempotent: true", "idempotent: false", 1),
		"last": destinationFile("last", "Charged", "after: charge\nrequest: { url: /last }\nundo: none\n"),
	})
	done := s.event("done", "Charged", `{}`)
	lost := s.event("lost", "Charged", `{}`)
	s.awaitSagaState(done, "COMPENSATED")
	s.until(func() (bool, string) { return len(w.Calls("lost", "charge")) > 2, "not looked up" })
	s.awaitSagaState(s.event("later", "Charged", `{}`), "COMPENSATED") // finding this one proves that the lookup works
	s.awaitSagaState(lost, "COMPENSATED")
	key := s.idempotencyKey(done, "charge", saga.Undo, 1)
	require.Equal(t, []string{"POST /charges", "POST /refunds", "GET /refunds/by-key/" + key},
		w.targets("done", "charge"), "a confirmed undo must not be resent")
	targets := w.targets("lost", "charge")
	require.Equal(t, "POST /refunds", targets[len(targets)-1], "an undo that is known not to have happened is resent")
}

// A step that is in doubt and has no lookup is undone by key, provided that the undo also prevents
// it from taking effect later.
func TestUndo_ByKey(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		if c.Method == http.MethodPost && c.Target == "/charges" {
			return respondWith(500, `{}`)
		}
		return respondWith(200, `{}`)
	})
	s := w.pipeline(t, map[string]string{
		"charge": strings.Replace(destinationFile("charge", "Charged", `request: { url: /charges, body: { ref: "{{ meta.eventId }}" } }
undo: { method: DELETE, url: "/charges/{{ meta.eventId }}", by_key: true, result: [ { succeeded: status == 200 } ] }
`), "idempotent: true", "idempotent: false", 1),
	})
	id := s.event("a", "Charged", `{}`)
	s.awaitSagaState(id, "RUNNING", "in doubt")
	s.exits(0, "saga", "undo", "-y", id, "--reason", "confirmed removed")
	s.awaitSagaState(id, "COMPENSATED")
	require.Equal(t, []string{"POST /charges", "DELETE /charges/" + id}, w.targets("a", "charge"))
}

// A burst of failures puts compensation on hold until an operator reviews it (G10).
func TestCompensationHold(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		if c.Destination == "charge" {
			return respondWith(422, `{}`)
		}
		return respondWith(200, `{}`)
	})
	s := w.pipeline(t, map[string]string{
		"stock": destinationFile("stock", "Charged", stock),
		"charge": destinationFile("charge", "Charged",
			"after: stock\ncompensation_hold: { count: 6 }\nrequest: { url: /charges }\nundo: none\n"),
	})
	var ids []string
	for n := range 6 {
		ids = append(ids, s.event(fmt.Sprint("o", n), "Charged", `{}`))
	}
	s.ebb.AwaitCLI(func(out string, _ int) bool { return strings.Contains(out, "--destination charge --step HELD") }, "status")
	first := s.text(`SELECT min(saga_id::text) FROM ebb.steps WHERE reason_code = 'held'`)
	s.awaitSagaState(first, "RUNNING", "held by compensation_hold")
	out := s.exits(0, "saga", "undo-held", "--destination", "stock", "--yes", "--reason", "wrong name")
	require.Contains(t, out, "Nothing to do")
	// A saga that fails after the preview would stay on hold.
	s.awaitRows(6, "ebb.steps WHERE destination = 'charge' AND state IN ('REJECTED', 'PARKED')")
	s.exits(0, "saga", "undo-held", "--destination", "charge",
		"--yes", "--reason", "the rejections are valid")
	for _, id := range ids {
		s.awaitSagaState(id, "COMPENSATED")
	}
}
