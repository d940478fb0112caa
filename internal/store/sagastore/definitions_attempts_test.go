package sagastore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

// No release stores whether a file gives up, so these versions are the same as those of an earlier one.
func TestVersions_GiveUpOnlyIfTheirFileSetsMaxAttempts(t *testing.T) {
	t.Parallel()
	b := setup(t, checkout()...)
	files := []struct {
		text        string
		maxAttempts int
		want        bool
	}{
		{"destination: carrier", 9, false},
		{"destination: carrier # the default of the first release", 4, false},
		{"retry: { max_elapsed: 1h } # max_attempts: 4", 9, false},
		{"request: { body: { max_attempts: 4 } }", 9, false},
		{"retry: { max_attempts: 4 }", 4, true},
		{"retry:\n  max_attempts: 9", 9, true},
	}
	for i, file := range files {
		carrier := Destination{
			Name: "carrier", Hash: file.text, Source: []byte(file.text), Aggregate: "order", EventTypes: []string{"OrderCreated"},
			Rules: saga.Rules{Lookup: true, MaxAttempts: file.maxAttempts},
		}
		_, err := b.Definitions.Register(t.Context(), []*Version{{Destination: carrier, Version: i + 1}})
		require.NoError(t, err)
		stored, err := b.Definitions.VersionOf(t.Context(), "carrier", i+1)
		require.NoError(t, err)
		require.Equal(t, file.want, stored.Rules.GivesUp, file.text)
		require.True(t, stored.Same(carrier), "applying the file again registers no version")
	}
}
