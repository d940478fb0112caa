package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// strictAPI is an API that remembers each idempotency key and rejects its reuse with a different
// request.
type strictAPI struct {
	requests fakeapi.Results // the target and the body of each key's first request
	ledger   fakeapi.Ledger
	accepts  func(fakeapi.Request) bool
}

func (p *strictAPI) respond(c fakeapi.Request) fakeapi.Response {
	if c.Destination != "charge" {
		return respondWith(200, `{}`)
	}
	request := c.Target + " " + c.Body
	first := p.requests.Once(c.Key, func() fakeapi.Response {
		if p.accepts(c) {
			p.ledger.Add(c.Aggregate, "charge")
		}
		return fakeapi.Response{Body: request}
	})
	switch {
	case first.Body != request:
		return respondWith(422, `{"code":"idempotency_key_reused"}`)
	case !p.accepts(c):
		return respondWith(422, `{"code":"invalid"}`)
	}
	return respondWith(200, `{}`)
}

func startStrictAPI(t *testing.T, accepts func(fakeapi.Request) bool) (*strictAPI, *fakeAPI) {
	p := &strictAPI{accepts: accepts}
	return p, startFakeAPI(t, p.respond)
}

// declinedResult holds rules that do not match the strict API's response to an invalid request.
const declinedResult = `result: [ { succeeded: status == 200 }, { rejected: status == 422 && response.code == "declined" } ]` + "\n"

// correct saves the second version of the destination charge, and confirms that the requests of the
// sagas had no effect.
func (s *stack) correct(file string, ids ...string) {
	s.t.Helper()
	s.deploy("charge", file)
	for _, id := range ids {
		s.exits(0, "saga", "record", "not-happened", id, "charge", "--yes", "--reason", "corrected the file")
	}
}

// Orders are not compensated just because the file sends the amount in a format that the API
// rejects. The corrected request is sent under a new key.
func TestCorrectedFile_OrdersSurviveMisconfiguration(t *testing.T) {
	t.Parallel()
	api, w := startStrictAPI(t, func(c fakeapi.Request) bool { return c.Target == "/charges" && c.Body == `{"amount":"99.90 EUR"}` })
	file := func(request string) string {
		return destinationFile("charge", "Charged", "after: stock\nrequest: "+request+"\nundo: none\n"+declinedResult)
	}
	wrong := file(`{ url: /charges, body: { amount: "{{ event.amount }}" } }`)
	s := w.pipeline(t, map[string]string{"stock": destinationFile("stock", "Charged", stock), "charge": wrong})
	var ids []string
	for n := range 3 {
		ids = append(ids, s.event(fmt.Sprint(n), "Charged", `{"amount":99.90}`))
	}
	for _, id := range ids {
		s.awaitSagaState(id, "RUNNING", "status 422: no result rule matches")
		s.requireSuggestion(id, "ebb saga retry "+id)
	}
	s.correct(file(`{ url: /charges, body: { amount: "{{ event.amount }} EUR" } }`), ids...)
	for n, id := range ids {
		s.awaitSagaState(id, "COMPLETED")
		require.Equal(t, 1, api.ledger.Count(fmt.Sprint(n), "charge"))
		require.Equal(t, []string{"POST /stock"}, w.targets(fmt.Sprint(n), "stock"), "nothing was undone")
	}
}

// The charge from a corrected file succeeds, but its response is lost. The lookup must query that
// charge rather than the earlier invalid one, or the customer would be charged again.
func TestCorrectedFile_LooksUpNewRequest(t *testing.T) {
	t.Parallel()
	api, w := startStrictAPI(t, func(c fakeapi.Request) bool { return c.Body == `{"amount":"99.90 EUR"}` })
	w.Inject("", "GET /charges/*", func(c fakeapi.Request, _ fakeapi.Handler) fakeapi.Response {
		first, _ := api.requests.Lookup(c.Segment(1))
		return respondWith(200, fmt.Sprintf(`{"status":"%t"}`, strings.Contains(first.Body, "EUR")))
	})
	w.Inject("", "POST /charges", func(c fakeapi.Request, charge fakeapi.Handler) fakeapi.Response {
		a := charge(c)
		a.Lost = a.Status == 200
		return a
	})
	file := func(form string) string {
		return minimalFile("charge", "Charged", declinedResult+`timeout: 5s
lookup:
  url: /charges/{{ key }}
  consistency_delay: 0s
  result: [ { succeeded: response.status == "true" }, { not_found: response.status == "false" } ]
request: { url: /charges, body: { amount: "{{ event.amount }}`+form+`" } }
undo: none
`)
	}
	s := w.pipeline(t, map[string]string{"charge": file("")})
	id := s.event("a", "Charged", `{"amount":99.90}`)
	s.awaitSagaState(id, "RUNNING", "no result rule matches")
	s.correct(file(" EUR"), id)
	s.awaitSagaState(id, "COMPLETED")
	require.Equal(t, 1, api.ledger.Count("a", "charge"))
}
