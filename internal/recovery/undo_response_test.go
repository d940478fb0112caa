package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// undoResponsesSQL selects the responses that package inspect shows for the current undos.
const undoResponsesSQL = `SELECT convert_from(c.response_body, 'UTF8') FROM ebb.calls c
JOIN ebb.steps t USING (saga_id, destination, direction) WHERE direction = 'undo' AND c.settled AND c.epoch >= t.since_epoch`

func TestRecovery_RestoresTheResponseOfAnUndo(t *testing.T) {
	t.Parallel()
	for _, script := range []string{"billing create call", "billing create call billing redo call call"} {
		b := setup(t)
		b.run(script)
		backup := b.snapshot()
		b.results["billing undo v1"] = saga.Result{Outcome: saga.OutcomeSucceeded, Status: 200, CodeArg: "re_1"}
		b.results["billing undo v2"] = b.results["billing undo v1"]
		b.run("cancel call")
		crash := b.snapshot()
		want := []string{`{"code":"re_1"}`}
		require.Equal(t, want, b.query(undoResponsesSQL), script)

		b.recover(b.restore(backup, crash))
		require.Equal(t, want, b.query(undoResponsesSQL), "from a checkpoint: %s", script)

		b.recover(withoutTopic(b.restore(backup, crash), testkit.TopicJournal))
		require.Equal(t, want, b.query(undoResponsesSQL), "from a step event: %s", script)
	}
}
