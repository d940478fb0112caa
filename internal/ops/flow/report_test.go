package flow_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/internal/wording"
)

func TestReport_ListsEachVariationOnce(t *testing.T) {
	t.Parallel()
	completed := &flow.Ending{Status: wording.Completed}
	undone := &flow.Ending{Status: wording.Undone}
	stuck := &flow.Ending{Status: wording.NeedsAction}
	lines := flow.Report([]flow.Result{
		{File: "a.yaml", Ending: completed, Variations: []flow.Variation{
			{If: "pay is rejected", Ending: undone},
			{If: "the undo of pay is rejected", RejectedUndo: "pay", Ending: stuck},
			{If: "placed is written again", Repeated: "placed", Ending: completed},
			{If: "shipped is written again", Repeated: "shipped", Ending: completed},
		}},
		{File: "b.yaml", Ending: undone, Variations: []flow.Variation{
			{If: "pay #1 is rejected", Ending: undone},
			{If: "pay #2 is rejected", Ending: undone},
			{If: "canceled follows placed, and the undo of pay #1 is rejected", RejectedUndo: "pay #1", Ending: stuck},
			{If: "placed is written again", Repeated: "placed", Ending: stuck},
			{If: "shipped is written again", Repeated: "shipped", Ending: undone},
		}},
	}, true)
	require.Equal(t, []string{
		"a.yaml: Completed",
		"If pay is rejected: Undone",
		"If the undo of pay is rejected: Needs action",
		"Nothing is sent if an event is written again: placed, shipped",
		"b.yaml: Undone",
		"If pay #2 is rejected: Undone",
		"If placed is written again: Needs action",
		"Omitted 3 variations already listed above.",
		"2 flows passed, 0 failed",
	}, strings.Split(strings.Join(lines, "\n"), "\n\n"))
}
