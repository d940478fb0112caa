package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// The undo may have succeeded since the backup, so an operator who followed the advice could repeat it.
func TestRestoredDatabase_GivesNoAdviceAboutOrders(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const advice = "ebb saga retry"
	c := newRefusedVoidFixture(t)
	status := func() string {
		_, stdout, _ := ebb(t, "status", "--dsn", c.dsn)
		return stdout
	}
	require.Contains(t, status(), advice)
	require.Contains(t, c.read("why", "order/1"), advice)

	c.exec(`INSERT INTO ebb.database_identities (token, system_id, timeline, oids, kafka, finished_at)
		VALUES (gen_random_uuid(), 'that of the lost server', 1, '', gen_random_uuid(), now())`)
	require.NotContains(t, status(), advice)
	require.NotContains(t, status(), "1 needs action")
	require.Contains(t, status(), "No orders are shown: the orders in this database may be out of date")
	code, stdout, stderr := ebb(t, "why", "order/1", "--dsn", c.dsn)
	require.Equal(t, exitRejected, code)
	require.Empty(t, stdout)
	require.Contains(t, stderr, "it was restored")
}
