package inspect_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

func TestHold_SaysUndoneOnlyIfAnUndoWasSent(t *testing.T) {
	t.Parallel()
	decline := call("pay", "request", 422, "")
	reserve := call("stock", "request", 200, "")
	for want, tt := range map[string]struct {
		response int // to the undo
		status   wording.Status
	}{
		"1 order was already undone":   {200, wording.Undone},
		"1 order was already rejected": {429, wording.Waiting},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			in := newIncident(t)
			in.Apply(destinationFile("stock", ""))
			in.Apply(destinationFile("pay", "after: stock, compensation_hold: { count: 3 }"))
			in.Play("a", tt.status, event("placed", reserve, decline, call("stock", "undo", tt.response, "")))
			in.Play("b", wording.NeedsAction, event("placed", reserve, decline))
			require.Equal(t, want, in.findings()[0].Impact.Hold.DescribeRejected())
		})
	}
}
