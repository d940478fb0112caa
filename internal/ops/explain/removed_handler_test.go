package explain

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

func TestStall_RemovedHandler(t *testing.T) {
	t.Parallel()
	q := Queue{Name: "pack", File: []byte("destination: pack\non: placed\nhandler: go\n"), Steps: 40, Unattended: "do"}
	require.NotContains(t, q.Stall().Fix.String(), "skip", "the destination is active")

	q.Removed = true
	q.Outage = &Outage{Direction: "do", Failure: saga.Failure{Code: saga.ReasonHandlerError}} // from before the handler stopped
	stall := q.Stall()
	require.Equal(t, "Handler unavailable. The Go handler pack was removed, but still has calls to make.", stall.Headline.String())
	require.NoError(t, suggesttest.Check(stall.Fix))
	require.Equal(t, "ebb saga skip --destination pack --direction do --dry-run", stall.Fix.Command())
	require.Contains(t, stall.Fix.String(), "ebb saga record not-needed --destination pack --direction do")

	q.Unattended = "undo"
	require.NotContains(t, q.Stall().Fix.String(), "skip", "only refunds wait")

	q.Unattended = ""
	require.Equal(t, Failing, q.Stall().Kind, "its handler is running")
}
