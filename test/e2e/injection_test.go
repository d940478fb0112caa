package e2e

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestInjection checks that values cannot inject into a body, header or template. Each value is
// escaped for its context, is never expanded again, and is rejected if it cannot be represented.
func TestInjection(t *testing.T) {
	t.Parallel()
	w := startFakeAPI(t, func(apiRequest) apiResponse { return respondWith(200, `{"id":"{{ key }} ${FIELD_TOKEN}"}`) })
	s := w.pipeline(t, map[string]string{
		"greet": destinationFile("greet", "Greeted", `headers: { X-Customer: "{{ event.title }}" }
request:
  url: /greet
  body: { name: "{{ event.name }}", letter: "Dear {{ event.name }}, {yes} {{ '{{' }}", list: [ "{{ event.name }}" ] }
undo:
  method: POST
  url: /greet/{{ response.id }}/forget
  body: { id: "{{ response.id }}", name: "{{ request.name }}" }
  result: [ { succeeded: status == 200 } ]
`),
	}, "TOKEN=canary-of-the-environment")
	const name = "Ann \"A\" \\ \n {{ key }} ${TOKEN} {{.Env}} </script>\u2028"
	event := func(title string) string {
		text, err := json.Marshal(map[string]any{"name": name, "title": title})
		require.NoError(t, err)
		return string(text)
	}

	id := s.event("good", "Greeted", event(`Ann "A" {{ key }} ${TOKEN} {{.Env}}`))
	s.awaitSagaState(id, "COMPLETED")
	calls := w.calls("good", "greet")
	require.Len(t, calls, 1)
	var body struct {
		Name, Letter string
		List         []string
	}
	require.NoError(t, json.Unmarshal([]byte(calls[0].Body), &body), calls[0].Body)
	require.Equal(t, name, body.Name)
	require.Equal(t, "Dear "+name+", {yes} {{", body.Letter)
	require.Equal(t, []string{name}, body.List)
	require.Equal(t, `Ann "A" {{ key }} ${TOKEN} {{.Env}}`, calls[0].Header.Get("X-Customer"), "placeholders in values must not be expanded")

	id = s.event("bad", "Greeted", event("a\r\nX-Admin: 1"))
	s.awaitSagaState(id, "RUNNING", "greet do parked: header X-Customer: ", "control character")
	require.NotContains(t, s.sagaState(id), "X-Admin", "the value is not echoed")
	require.Empty(t, w.calls("bad", "greet"))
	s.awaitSagaState(s.event("after", "Greeted", event("Bob")), "COMPLETED") // gives the invalid event time to be retried
	require.Empty(t, w.calls("bad", "greet"))
	require.NotContains(t, s.ebb.Output(), "X-Admin")
}
