package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// TestPlaceholder_InvalidValueParksStep checks that neither a step nor its undo is sent if a value
// is not a valid URL path segment. The step is parked with the expression.
func TestPlaceholder_InvalidValueParksStep(t *testing.T) {
	t.Parallel()
	values := map[string]string{ // JSON member, "" for none
		"absent": ``, "null": `null`, "empty": `""`, "blank": `"  "`, "object": `{}`, "array": `[1]`, "up": `"../../admin"`, "dots": `".."`,
		"encoded": `"%2e%2e%2f"`, "odd": `"a/b?x=1#f"`, "line": `"h-1\n"`,
	}
	member := func(name string) string {
		if values[name] == "" {
			return `{"held":true}`
		}
		return fmt.Sprintf(`{"held":true,"holdId":%s}`, values[name])
	}
	w := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		switch c.Destination {
		case "hold":
			return respondWith(200, member(strings.TrimPrefix(c.Aggregate, "undo-")))
		case "late":
			return respondWith(422, `{}`)
		}
		return respondWith(200, `{}`)
	})
	s := w.pipeline(t, map[string]string{
		"release": destinationFile("release", "Released", "request: { method: DELETE, url: \"/stock/holds/{{ event.holdId }}\" }\nundo: none\n"),
		"hold": destinationFile("hold", "Held", `request: { url: /stock/holds }
result: [ { succeeded: response.held } ]
undo: { method: DELETE, url: "/stock/holds/{{ response.holdId }}", result: [ { succeeded: status == 200 } ] }
`),
		"late": destinationFile("late", "Held", "after: hold\nrequest: { url: /late }\nundo: none\ncompensation_hold: { count: 100 }\n"),
	})
	for name := range values {
		forward := s.event("do-"+name, "Released", member(name))
		undo := s.event("undo-"+name, "Held", `{}`)
		if name == "odd" {
			const one = "DELETE /stock/holds/a%2Fb%3Fx%3D1%23f"
			s.awaitSagaState(forward, "COMPLETED")
			require.Equal(t, []string{one}, w.targets("do-"+name, "release"))
			s.awaitSagaState(undo, "COMPENSATED")
			require.Equal(t, []string{"POST /stock/holds", one}, w.targets("undo-"+name, "hold"))
			continue
		}
		s.awaitSagaState(forward, "RUNNING", "release do needs action: url: ", "event.holdId")
		require.Empty(t, w.Calls("do-"+name, ""), name)
		s.awaitSagaState(undo, "COMPENSATING", "hold undo needs action: failed to render the undo request")
		require.Equal(t, []string{"POST /stock/holds"}, w.targets("undo-"+name, "hold"), name)
		require.Contains(t, s.text(`SELECT error FROM ebb.calls WHERE saga_id = $1::uuid AND destination = 'hold'`, undo),
			"response.holdId", name)
	}
	for _, c := range w.Calls("", "") {
		require.False(t, c.Method == "DELETE" && !strings.HasSuffix(c.Target, "/a%2Fb%3Fx%3D1%23f"), c.Target)
		require.True(t, c.Method != "DELETE" || strings.HasPrefix(c.Target, "/stock/holds/"))
	}
}
