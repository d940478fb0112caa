package sagastore

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// A server disconnect in the middle of a batch yields rows without fields, which must be handled as
// an ordinary error (G12).
func TestLoad_ClosedConnection(t *testing.T) {
	t.Parallel()
	conn, err := pgx.Connect(t.Context(), testkit.DB(t))
	require.NoError(t, err)
	require.NoError(t, conn.Close(t.Context()))
	rows, err := conn.Query(t.Context(), "SELECT 1")
	require.Error(t, err)
	require.ErrorIs(t, (&load{}).collect(rows), err)
}
