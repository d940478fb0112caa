package e2e

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// bookingAPI holds one booking per aggregate, whose ID is the aggregate's. Its gateway answers any
// unknown path with a JSON 404.
type bookingAPI struct {
	*scriptedAPI
	bookings sync.Map
}

// startBookingAPI serves the destination pay, whose undo is given.
func startBookingAPI(t *testing.T, undo string) *bookingAPI {
	t.Helper()
	b := &bookingAPI{scriptedAPI: &scriptedAPI{}}
	b.fakeAPI = startFakeAPI(t, b.serve)
	b.stack = b.pipeline(t, map[string]string{"hold": holdFile, "pay": payFile(paidRule + undo)})
	return b
}

func (b *bookingAPI) serve(c fakeapi.Request) fakeapi.Response {
	switch {
	case c.Destination == "hold":
		return respondWith(200, `{}`)
	case c.Method == http.MethodPost:
		b.bookings.Store(c.Aggregate, true)
		return respondWith(201, fmt.Sprintf(`{"id":%q,"state":"paid"}`, c.Aggregate))
	case path.Dir(c.Target) != "/bookings":
		return respondWith(404, `{"code":"no_route"}`)
	case !b.isBooked(path.Base(c.Target)):
		return respondWith(404, `{"code":"no_booking"}`)
	case c.Method == http.MethodDelete:
		b.bookings.Delete(path.Base(c.Target))
	}
	return respondWith(200, `{"state":"done"}`)
}

func (b *bookingAPI) isBooked(id string) bool {
	_, ok := b.bookings.Load(id)
	return ok
}

// undoAnotherOrder shows Ebb that undos work, so that it parks one which keeps failing.
func (b *bookingAPI) undoAnotherOrder() {
	id := b.completeOrder("healthy")
	b.confirm("saga", "undo", id)
	b.awaitSagaState(id, "COMPENSATED")
}

// deleteAt returns an undo that deletes the booking in a collection.
func deleteAt(collection, succeeded string) string {
	return "undo:\n  method: DELETE\n  url: /" + collection + "/{{ response.id }}\n  result:\n    - succeeded: " + succeeded + "\n"
}

func TestUndoDelete_NotFoundNeedsRule(t *testing.T) {
	t.Parallel()
	b := startBookingAPI(t, deleteAt("bookings", "status == 200"))
	b.on("unrouted", "DELETE /bookings/*", respondWith(410, `{"code":"no_route"}`))
	unrouted := b.completeOrder("unrouted")
	expired := b.completeOrder("expired")
	b.bookings.Delete("expired")
	b.confirm("saga", "undo", unrouted)
	b.confirm("saga", "undo", expired)
	b.awaitFirstRequest("unrouted", "DELETE /bookings/unrouted")
	b.awaitFirstRequest("expired", "DELETE /bookings/expired")
	b.undoAnotherOrder()
	b.awaitSagaState(unrouted, "COMPENSATING", "pay undo needs action", "add `succeeded: status == 410 && ")
	b.awaitSagaState(expired, "COMPENSATING", "pay undo needs action", "add `succeeded: status == 404 && ")

	b.update(paidRule + deleteAt("bookings", `status == 200 || status in [404, 410] && response.code == "no_booking"`))
	b.confirm("saga", "retry", "--destination", "pay")
	b.awaitSagaState(expired, "COMPENSATED")
	require.Contains(t, b.sagaState(unrouted), "COMPENSATING")
	require.True(t, b.isBooked("unrouted"))
}

// The 404 answered the mistyped URL, so the corrected file's rule says nothing about it.
func TestUndoDelete_RuleDoesNotApplyToReplacedRequest(t *testing.T) {
	t.Parallel()
	b := startBookingAPI(t, deleteAt("bokings", "status == 200"))
	id := b.completeOrder("a")
	b.confirm("saga", "undo", id)
	b.awaitFirstRequest("a", "DELETE /bokings/a")
	b.on("healthy", "DELETE /bokings/*", respondWith(200, `{}`))
	b.undoAnotherOrder()
	b.awaitSagaState(id, "COMPENSATING", "pay undo needs action")
	require.True(t, b.isBooked("a"))

	b.update(paidRule + deleteAt("bookings", "status in [200, 404]"))
	b.confirm("saga", "retry", id)
	b.awaitSagaState(id, "COMPENSATED")
	require.False(t, b.isBooked("a"))
}

func TestUndoDelete_LostResponseIsLookedUp(t *testing.T) {
	t.Parallel()
	undo := deleteAt("bookings", "status == 200") + `  lookup:
    url: /bookings/{{ response.id }}
    result: [ { succeeded: status == 404 }, { not_found: status == 200 } ]
`
	b := startBookingAPI(t, undo)
	b.Inject("", "DELETE /bookings/*", fakeapi.LoseResponse)
	for _, aggregate := range []string{"first", "second"} { // the second is verified against the first
		id := b.completeOrder(aggregate)
		b.confirm("saga", "undo", id)
		b.awaitSagaState(id, "COMPENSATED")
		require.False(t, b.isBooked(aggregate))
		require.Equal(t, 1, strings.Count(strings.Join(b.targets(aggregate, "pay"), " "), "DELETE"))
	}
}

func TestUndo_CorrectedRulesApplyToEarlierSagas(t *testing.T) {
	t.Parallel()
	b := startBookingAPI(t, deleteAt("bookings", "status == 200"))
	b.on("", "DELETE /bookings/*", respondWith(200, `{"state":"failed"}`))
	sameRequest := b.completeOrder("same")
	otherRequest := b.completeOrder("other")
	corrected := paidRule + deleteAt("bookings", `response.state == "done"`) + "    - rejected: response.state == \"failed\"\n"

	b.update(corrected)
	b.confirm("saga", "undo", sameRequest)
	b.awaitSagaState(sameRequest, "COMPENSATING", "undo rejected")
	require.True(t, b.isBooked("same"))

	b.update(corrected + "  query: { notify: true }\n")
	b.confirm("saga", "undo", otherRequest)
	b.awaitSagaState(otherRequest, "COMPENSATING", "pay undo needs action", "which says succeeded", "the latest version says rejected")
	require.True(t, b.isBooked("other"))
}

func TestUndo_CorrectedRulesFollowRename(t *testing.T) {
	t.Parallel()
	b := startBookingAPI(t, deleteAt("bookings", "status == 200"))
	b.on("failed", "DELETE /bookings/*", respondWith(200, `{"state":"failed"}`))
	b.Inject("gone", "DELETE /bookings/*", func(c fakeapi.Request, serve fakeapi.Handler) fakeapi.Response {
		serve(c)
		return respondWith(200, `{"state":"gone"}`)
	})
	failed := b.completeOrder("failed")
	gone := b.completeOrder("gone")
	rename := func(succeeded string) {
		file := payFile(paidRule + deleteAt("bookings", succeeded) + "    - rejected: response.state == \"failed\"\n")
		file = strings.Replace(file, "destination: pay", "destination: book\nrenamed_from: pay", 1)
		b.deploy("pay", file)
	}

	rename(`response.state == "done"`)
	b.confirm("saga", "undo", failed)
	b.confirm("saga", "undo", gone)
	b.awaitSagaState(failed, "COMPENSATING", "pay undo needs action", "undo rejected")
	b.awaitSagaState(gone, "COMPENSATING", "pay undo needs action", "no result rule matches")
	require.True(t, b.isBooked("failed"))

	rename(`response.state in ["done", "gone"]`)
	b.confirm("saga", "retry", gone)
	b.awaitSagaState(gone, "COMPENSATED")
	require.False(t, b.isBooked("gone"))
}
