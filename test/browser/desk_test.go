//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit"
)

// deskDestinations has a source for each kind of trouble that would affect the orders of another.
var deskDestinations = map[string]map[string]string{
	"booking": {"rooms": "idempotent: true", "payments": "idempotent: false\nafter: rooms"},
	"tour":    {"tickets": "idempotent: true\npivot: true"},
	"gift":    {"cards": "idempotent: true\ndelay: 14d"},
	"policy":  {"quotes": "idempotent: true", "insurance": "idempotent: true\nafter: quotes\ncompensation_hold: { count: 1 }"},
	"voucher": {"email": "idempotent: true\nwhen: event.currency == \"EUR\""},
}

// The faults of the desk's vendors.
var (
	chargeLost    = reply{path: "/payments/orders"}
	chargePending = reply{path: "/payments/orders", status: http.StatusAccepted}
	refundRefused = reply{path: "/payments/reversals", status: http.StatusConflict, code: "account_closed"}
)

// desk is an installation in which a support agent can meet every action. Its vendors ignore idempotency keys, so their
// ledger shows each repeated call.
type desk struct {
	*incident
	ledger *fakeapi.Ledger
}

func startDesk(t *testing.T) desk {
	t.Helper()
	d := desk{incident: &incident{hotel: hotel{t: t, sources: t.TempDir()}}, ledger: &fakeapi.Ledger{}}
	d.api.Handler = func(r fakeapi.Request) fakeapi.Response {
		d.ledger.Add(r.Aggregate, r.Path)
		return fakeapi.JSON(http.StatusOK, successOf(r.Segment(0), r.Aggregate))
	}
	d.launch(deskDestinations)
	return d
}

// successOf returns a destination's response to an order's call.
func successOf(destination, order string) string {
	return fmt.Sprintf(`{"id":"%s_%s","status":"ok"}`, destination, order)
}

// settled places an order that gets the given reply, and waits until it has finished or needs action.
func (d desk) settled(source string, r reply) string {
	d.t.Helper()
	ids := d.place(source, 1, "EUR", r)
	d.awaitSettled(ids)
	return ids[0]
}

// canceled places an order and cancels it, and waits until that needs action. The vendors then recover.
func (d desk) canceled(source string, r reply) string {
	d.t.Helper()
	id := d.settled(source, r)
	d.exec("INSERT INTO public."+source+"_outbox (ref, type, payload) VALUES ($1, $2, '{}')", id, source+".canceled")
	d.await("ebb.sagas WHERE aggregate_id = $1 AND attention <> ''", id)
	d.api.Heal(id)
	return id
}

// lost places a booking whose charge is in doubt, because its request was lost.
func (d desk) lost() string {
	d.t.Helper()
	id := d.settled("booking", chargeLost)
	d.api.Heal(id)
	return id
}

// contradicted places a booking whose vendor first reports that the charge has succeeded, and then that it has failed.
func (d desk) contradicted() string {
	d.t.Helper()
	id := d.place("booking", 1, "EUR", chargePending)[0]
	d.await("ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id WHERE aggregate_id = $1 AND response_kind = 'awaited'", id)
	for _, status := range []string{"ok", "no"} {
		result := fmt.Sprintf(`{"destination":"payments","direction":"do","id":"payments_%[1]s",
			"payload":{"id":"payments_%[1]s","status":%[2]q}}`, id, status)
		request, err := http.NewRequestWithContext(d.t.Context(), http.MethodPost, d.API()+"/api/results", strings.NewReader(result))
		require.NoError(d.t, err)
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		require.NoError(d.t, err)
		require.NoError(d.t, response.Body.Close())
		require.Equal(d.t, http.StatusOK, response.StatusCode)
	}
	return id
}

// run runs a command that must succeed.
func (d desk) run(args ...string) {
	d.t.Helper()
	out, code := d.CLI(args...)
	require.Zero(d.t, code, out)
}

// awaitLedger waits until the vendors have carried out exactly these calls for an order.
func (d desk) awaitLedger(t *testing.T, id string, paths []string) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		effects := d.ledger.Effects(id)
		return slices.Equal(effects, paths), fmt.Sprintf("the calls of %s are %q, and not %q", id, effects, paths)
	})
}
