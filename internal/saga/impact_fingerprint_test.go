package saga

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// An operation that was started before an upgrade compares its stored fingerprints with new ones.
func TestFingerprint_IsThatOf78b57ce7(t *testing.T) {
	t.Parallel()
	added := []Work{
		{Saga: ID{1}, Dest: "billing", Dir: Undo, Compensating: true, since: 2, isCertain: true},
		{Saga: ID{2}, Dest: "crm", Dir: Do, InDoubt: true, NoUndo: true, Manual: notUndone, asleep: true},
	}
	require.Equal(t, "2de854c41a2fb0ebb337f21d", fingerprintOf(added, []string{"settled"}))
}
