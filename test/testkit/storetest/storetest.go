// Package storetest seeds a saga store for the tests of the packages that read it.
//
// This package is not a supported API, and can change in any release.
package storetest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// SaveDeadLetter stores a dead letter as a consumer does.
func SaveDeadLetter(t testing.TB, store *sagastore.Store, at sagastore.Position, letter *sagastore.DeadLetter) {
	t.Helper()
	records := []sagastore.Record{{Position: at, DeadLetter: letter}}
	_, err := store.Inbox.Ingest(t.Context(), sagastore.Poll{Reader: sagastore.Reader{Name: "storetest"}, Records: records})
	require.NoError(t, err)
}
