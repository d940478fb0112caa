package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRouting_EdgeCaseValues covers routing on absent, unusual and pending values. Conditions
// compare exact decimals. A step whose condition fails, or that matches no route, is parked, so
// nothing ships without being charged. A step waits for a value that is not yet available.
func TestRouting_EdgeCaseValues(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ response, url, reason string }{ // by aggregate
		"absent":  {`{}`, "", "no such key: score"},
		"void":    {`{"score":null}`, "", "null"},
		"word":    {`{"score":"abc"}`, "", "not a number"},
		"list":    {`{"score":[]}`, "", "list"},
		"numeric": {`{"score":"70"}`, "POST /reviewed-charges", ""},
		"shorter": {`{"score":"69"}`, "POST /charges", ""}, // as text, "69" sorts after "100"
		"even":    {`{"score":70}`, "POST /reviewed-charges", ""},
		"below":   {`{"score":69.999999999999999}`, "POST /charges", ""},
		"huge":    {`{"score":1e400}`, "POST /reviewed-charges", ""},
		"late":    {`{"score":10}`, "POST /charges", ""},
	}
	release := make(chan struct{})
	w := startFakeAPI(t, func(c apiRequest) apiResponse {
		if c.Destination == "risk" {
			if c.Aggregate == "late" {
				c.wait(release)
			}
			return respondWith(200, cases[c.Aggregate].response)
		}
		return respondWith(200, `{}`)
	})
	s := w.pipeline(t, map[string]string{
		"risk": destinationFile("risk", "Scored", "request: { url: /risk }\nundo: none\n"),
		"billing": destinationFile("billing", "Scored", `routes:
  - { when: number(from.risk.score) < 70, url: /charges, undo: none }
  - { when: number(from.risk.score) >= 70, url: /reviewed-charges, undo: none }
`),
		"shipping": destinationFile("shipping", "Scored", "after: billing\nrequest: { url: /shipping }\nundo: none\n"),
		"first": destinationFile("first", "Sorted", `routes:
  - { when: has(event.a), url: /first, undo: none }
  - { when: has(event.b), url: /second, undo: none }
`),
	})

	ids := map[string]string{"late": s.event("late", "Scored", `{}`)}
	for name := range cases {
		if name != "late" {
			ids[name] = s.event(name, "Scored", `{}`)
		}
	}
	for name, c := range cases {
		switch {
		case name == "late":
		case c.url == "":
			s.awaitSagaState(ids[name], "RUNNING", "billing do parked: routes[0].when: ", c.reason)
			require.Empty(t, w.calls(name, "billing"), name)
			require.Empty(t, w.calls(name, "shipping"), "%s: an uncharged order must not ship", name)
		default:
			s.awaitSagaState(ids[name], "COMPLETED")
			require.Equal(t, []string{c.url}, w.targets(name, "billing"), name)
		}
	}
	// The other sagas have been processed while this one's score is pending. Billing waits for a
	// pending score, unlike an absent one.
	require.Equal(t, "WAITING", s.text(`SELECT state FROM ebb.steps WHERE saga_id = $1::uuid AND destination = 'billing'`, ids["late"]))
	require.Empty(t, w.calls("late", "billing"))
	close(release)
	s.awaitSagaState(ids["late"], "COMPLETED")
	require.Equal(t, []string{"POST /charges"}, w.targets("late", "billing"))

	for range 3 {
		id := s.event("both", "Sorted", `{"a":1,"b":2}`)
		s.awaitSagaState(id, "COMPLETED")
	}
	require.Subset(t, []string{"POST /first"}, w.targets("both", "first"), "the first matching route wins")
	s.awaitSagaState(s.event("neither", "Sorted", `{"a":null}`), "RUNNING", "no route matches", "routes[1].when is false")
}
