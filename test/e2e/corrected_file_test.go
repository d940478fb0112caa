package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// strictAPI is an API that remembers each idempotency key and rejects its reuse with a different
// request.
type strictAPI struct {
	mu       sync.Mutex
	requests map[string]string // by key
	charges  map[string]int    // by aggregate
	accepts  func(apiRequest) bool
}

func (p *strictAPI) respond(c apiRequest) apiResponse {
	p.mu.Lock()
	defer p.mu.Unlock()
	request := c.Target + " " + c.Body
	switch was, known := p.requests[c.Key]; {
	case known && was != request:
		return respondWith(422, `{"code":"idempotency_key_reused"}`)
	case !p.accepts(c):
		p.requests[c.Key] = request
		return respondWith(422, `{"code":"invalid"}`)
	case !known:
		p.requests[c.Key] = request
		p.charges[c.Aggregate]++
	}
	return respondWith(200, `{}`)
}

func startStrictAPI(t *testing.T, accepts func(apiRequest) bool) (*strictAPI, *fakeAPI) {
	t.Helper()
	p := &strictAPI{requests: map[string]string{}, charges: map[string]int{}, accepts: accepts}
	return p, startFakeAPI(t, func(c apiRequest) apiResponse {
		if c.Destination == "charge" {
			return p.respond(c)
		}
		return respondWith(200, `{}`)
	})
}

// declinedResult holds rules that do not match the strict API's response to an invalid request.
const declinedResult = `result: [ { succeeded: status == 200 }, { rejected: status == 422 && response.code == "declined" } ]` + "\n"

// correct saves the second version of the destination charge, and confirms that the requests of the
// sagas had no effect.
func (s *stack) correct(file string, ids ...string) {
	s.t.Helper()
	save(s.t, s.dir, "charge", file)
	s.until(func() (bool, string) {
		return s.text("SELECT max(version)::text FROM ebb.destinations WHERE name = 'charge'") == "2", "the file is not registered"
	})
	for _, id := range ids {
		s.exits(0, "saga", "resolve", id, "charge", "--not-happened", "--yes", "--reason", "corrected the file")
	}
}

// Orders are not compensated just because the file sends the amount in a format that the API
// rejects. The corrected request is sent under a new key.
func TestCorrectedFile_OrdersSurviveMisconfiguration(t *testing.T) {
	t.Parallel()
	for name, wrong := range map[string]string{
		"wrong format": `{ url: /charges, body: { amount: "{{ event.amount }}" } }`,
		"wrong field":  `{ url: /charges, body: { sum: "{{ event.amount }} EUR" } }`,
		"wrong path":   `{ url: /charge, body: { amount: "{{ event.amount }} EUR" } }`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			api, w := startStrictAPI(t, func(c apiRequest) bool { return c.Target == "/charges" && c.Body == `{"amount":"99.90 EUR"}` })
			file := func(request string) string {
				return destinationFile("charge", "Charged", "after: stock\nrequest: "+request+"\nundo: none\n"+declinedResult)
			}
			s := w.pipeline(t, map[string]string{"stock": destinationFile("stock", "Charged", stock), "charge": file(wrong)})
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
				require.Equal(t, 1, api.charges[fmt.Sprint(n)])
				require.Equal(t, []string{"POST /stock"}, w.targets(fmt.Sprint(n), "stock"), "nothing was undone")
			}
		})
	}
}

// The charge from a corrected file succeeds, but its response is lost. The lookup must query that
// charge rather than the earlier invalid one, or the customer would be charged again.
func TestCorrectedFile_LooksUpNewRequest(t *testing.T) {
	t.Parallel()
	api, w := startStrictAPI(t, func(c apiRequest) bool { return c.Body == `{"amount":"99.90 EUR"}` })
	charge := w.apiResponse
	w.apiResponse = func(c apiRequest) apiResponse {
		if c.Method == http.MethodGet {
			api.mu.Lock()
			defer api.mu.Unlock()
			key, _ := url.PathUnescape(strings.TrimPrefix(c.Target, "/charges/"))
			return respondWith(200, fmt.Sprintf(`{"status":"%t"}`, strings.Contains(api.requests[key], "EUR")))
		}
		a := charge(c)
		a.lost = a.status == 200
		return a
	}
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
	require.Equal(t, 1, api.charges["a"])
}
