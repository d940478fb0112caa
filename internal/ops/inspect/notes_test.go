package inspect_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

func TestNotes_CountEachEventAfterAnUndoOnce(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.Play("in time", wording.Undone, event("placed", charge), event("changed", charge), event("canceled", refund, refund))
	in.Play("canceled", wording.Undone, event("placed", charge), event("canceled", refund), event("changed"))
	in.Apply(destinationFile("stock", "after: pay"))
	in.Play("declined", wording.Undone, event("placed", call("pay", "request", 402, "")), event("changed"))

	work, err := inspect.ReadWork(t.Context(), in.StatusConfig)
	require.NoError(t, err)
	require.Empty(t, work.Blocked)
	require.Len(t, work.Notes, 1)
	require.Equal(t, "2 changed events caused no call, because the order was already undone.", work.Notes[0].Message)
	require.Equal(t, "ebb why order/declined", work.Notes[0].Fix.String())
}
