package e2e

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// labelsFile is not idempotent, so a lost response parks its step. The label's ID is redacted, so it is
// neither in a stored response nor readable in a stored request.
const labelsFile = `destination: labels
on: Placed
on_rejected: compensate
base_url: "${env:WORLD_URL}"
idempotent: false
redact: { body: $.label }
request: { url: /labels }
result: [ { succeeded: status == 200 } ]
undo:
  method: POST
  url: /voids
  body: { label: "{{ response.label }}", fee: "{{ response.fee }}", reference: "{{ key }}" }
  result: [ { succeeded: status == 200 } ]
`

// labelAPI creates the label LABEL-a for order a, and so on. It loses the response for orders whose ID
// starts with "lost".
type labelAPI struct {
	*fakeAPI
	*stack
}

func startLabelAPI(t *testing.T, files map[string]string) labelAPI {
	t.Helper()
	api := startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		if r.Target == "/labels" && strings.HasPrefix(r.Aggregate, "lost") {
			return fakeapi.Response{Lost: true}
		}
		return respondWith(http.StatusOK, labelOf(r.Aggregate))
	})
	return labelAPI{api, api.pipeline(t, files, "EBB_ENCRYPTION_KEY="+base64.StdEncoding.EncodeToString(make([]byte, 32)))}
}

func labelOf(order string) string {
	return `{"label":"LABEL-` + order + `","fee":4.90,"depot":"north"}`
}

// lose places an order whose label is in doubt, and returns its saga.
func (l labelAPI) lose(order string) string {
	l.t.Helper()
	id := l.event(order, "Placed", `{}`)
	l.awaitSagaState(id, "RUNNING", "in doubt")
	return id
}

// paste returns the command that resolves a step with the response.
func (l labelAPI) paste(id, destination, response string, verdict ...string) []string {
	l.t.Helper()
	file := filepath.Join(l.t.TempDir(), "response.json")
	require.NoError(l.t, os.WriteFile(file, []byte(response), 0o600))
	return slices.Concat([]string{"saga", "record"}, verdict, []string{id, destination, "--response", file, "--yes", "--reason", "found it"})
}

func TestPastedResponse_CannotUndoAnotherOrder(t *testing.T) {
	t.Parallel()
	l := startLabelAPI(t, map[string]string{"labels": labelsFile})
	l.completeOrder("normal")
	first := l.lose("lost-1")
	second := l.lose("lost-2")

	preview := l.exits(0, l.paste(first, "labels", labelOf("lost-1"), "happened")...)
	require.Regexp(t, `undo at labels, sent only if needed later: POST /voids .*"fee": ?4.90`, preview)
	require.NotContains(t, preview, "LABEL-lost-1", "the label is redacted")

	for response, owner := range map[string]string{
		labelOf("lost-1"): "order/lost-1",
		labelOf("normal"): "order/normal",
		"{\n  \"fee\": 4.9,\n  \"label\": \"\\u004cABEL-lost-1\"\n}": "order/lost-1",
		`{"label":"LABEL-normal","fee":12,"printed":true}`:           "order/normal",
	} {
		for _, verdict := range [][]string{{"happened"}, {"manual", "--reference", "ticket 7"}} {
			require.Contains(t, l.exits(harness.ExitRejected, l.paste(second, "labels", response, verdict...)...), owner)
		}
	}
	l.exits(0, l.paste(second, "labels", labelOf("lost-2"), "happened")...)
	l.confirm("saga", "undo", second)
	l.awaitSagaState(second, "COMPENSATED")
	calls := l.fakeAPI.Calls("lost-2", "labels")
	require.Len(t, calls, 2)
	require.Contains(t, calls[1].Body, "LABEL-lost-2")

	// A rename does not make Ebb forget the labels.
	require.NoError(t, os.Rename(filepath.Join(l.dir, "labels.yaml"), filepath.Join(l.dir, "carrier.yaml")))
	l.deploy("carrier", strings.Replace(labelsFile, "destination: labels", "destination: carrier\nrenamed_from: labels", 1))
	third := l.lose("lost-3")
	require.Contains(t, l.exits(harness.ExitRejected, l.paste(third, "carrier", labelOf("normal"), "happened")...), "order/normal")
}

func TestPastedResponse_CannotFeedALaterStepOfAnotherOrder(t *testing.T) {
	t.Parallel()
	const call = "on: Placed\non_rejected: compensate\nbase_url: \"${env:WORLD_URL}\"\nidempotent: false\nundo: none\n" + okResult + "\n"
	l := startLabelAPI(t, map[string]string{
		"labels": "destination: labels\nrequest: { url: /labels }\n" + call,
		"print":  "destination: print\nrequest: { url: \"/prints/{{ from.labels.label }}\" }\n" + call,
		"pickup": "destination: pickup\nrequest: { url: \"/depots/{{ from.labels.depot }}\" }\n" + call,
	})
	l.completeOrder("normal")
	id := l.lose("lost-1")
	require.Contains(t, l.exits(harness.ExitRejected, l.paste(id, "labels", labelOf("normal"), "happened")...), "order/normal")

	l.exits(0, l.paste(id, "labels", labelOf("lost-1"), "happened")...) // the same depot is no reason to refuse it
	l.awaitSagaState(id, "COMPLETED")
	require.Equal(t, []string{"POST /prints/LABEL-lost-1"}, l.targets("lost-1", "print"))
}

func TestPastedResponse_MayRepeatIfNothingReadsIt(t *testing.T) {
	t.Parallel()
	file := labelsFile[:strings.Index(labelsFile, "undo:")] + undoAt("DELETE", "/labels/{{ meta.aggregateId }}")
	l := startLabelAPI(t, map[string]string{"labels": file})
	for n := range 2 {
		id := l.lose(fmt.Sprint("lost-", n))
		l.exits(0, l.paste(id, "labels", `{"ok":true,"id":"accepted"}`, "happened")...)
		l.awaitSagaState(id, "COMPLETED")
	}
}

func TestRecover_KeepsTheIdentifiersOfResponses(t *testing.T) {
	t.Parallel()
	s, server, backup := startWithBackup(t, chain())
	const identifiers = `SELECT coalesce(string_agg(identifiers::text, ' ' ORDER BY saga_id), '') FROM ebb.calls
		WHERE destination = 'billing' AND direction = 'do' AND settled`
	before := s.text(identifiers)
	require.NotEmpty(t, before)
	require.Zero(t, s.ebb.Stop())
	server.Restore(backup)
	s.recoverWithout("2")
	s.ebb.Restart()
	require.Equal(t, before, s.text(identifiers))
}
