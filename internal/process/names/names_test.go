package names_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/names"
)

func TestSourceStream_SlotsAreValidAndDistinct(t *testing.T) {
	long := strings.Repeat("a", 80)
	seen := map[string]bool{names.Publication: true}
	for _, aggregate := range []string{"a_b", "a-b", "a.b", "A_b", "pub", long + "1", long + "2"} {
		slot := names.SourceStream(names.Default.Slot(), aggregate).Slot
		require.Regexp(t, `^[a-z0-9_]{1,63}$`, slot)
		require.False(t, seen[slot], slot)
		seen[slot] = true
	}
	require.Equal(t, "ebb_outbox_booking", names.SourceStream(names.Default.Slot(), "booking").Slot)
}
