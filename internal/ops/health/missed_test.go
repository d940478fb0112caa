package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestMissedFinding_DoesNotGiveUpOnReplayableEvents(t *testing.T) {
	t.Parallel()
	erased := sagastore.Missed{Destination: "crm"}
	fixBeside := func(destination string) string {
		return missedFinding(erased, []sagastore.Missed{{Destination: destination, Replayable: true}, erased}).Fix.String()
	}
	require.NotContains(t, fixBeside("crm"), "--accept-loss")
	require.Contains(t, fixBeside("mail"), "ebb replay crm --accept-loss")
}

func TestMissedFinding_ReplaysNoEventBeforeTheFirstOrAfterTheLast(t *testing.T) {
	t.Parallel()
	first := time.Date(2026, 1, 1, 9, 0, 0, 638_001_000, time.UTC)
	missed := sagastore.Missed{Destination: "crm", Replayable: true, First: first, Last: first.Add(time.Second)}
	fix := missedFinding(missed, []sagastore.Missed{missed}).Fix.String()
	require.Contains(t, fix, "ebb replay crm --since 2026-01-01T09:00:00.638001Z --until 2026-01-01T09:00:01.638002Z")
}

func TestMissedFinding_FirstOffersToLeaveOutWorkThatIsDone(t *testing.T) {
	t.Parallel()
	missed := sagastore.Missed{Destination: "adyen", Replayable: true, Events: 3}
	finding := missedFinding(missed, []sagastore.Missed{missed})
	require.Contains(t, finding.Fix.Args, "--dry-run")
	require.Contains(t, finding.Fix.Choice.Answers[0].Note, "--except-ids")
}
