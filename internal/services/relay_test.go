package services

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/store/dbidentity"
)

// The relay cannot import dbidentity, so it recognizes the guard's error by a method name.
func TestRelay_DoesNotRetryRejectedDatabase(t *testing.T) {
	t.Parallel()
	require.True(t, relay.IsRejected(fmt.Errorf("verify database: %w", &dbidentity.RejectedError{})))
}
