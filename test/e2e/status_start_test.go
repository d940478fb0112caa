package e2e

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// Every run of status must succeed, from saving a file until its source streams or its destination has been called.
func TestStatus_StaysCleanWhileFilesAreAdded(t *testing.T) {
	t.Parallel()
	sourceDir := harness.WriteDestinations(t, map[string]string{"orders": harness.SampleSourceFile(t)})
	s := startWith(t, chain(), harness.Options{Env: []string{"EBB_SOURCES=" + sourceDir}})
	s.awaitStatus(0, "")
	// Unlike testkit.Eventually, this never pauses, because a false alarm may last only for a moment.
	runStatusUntil := func(rows string) {
		ctx := testkit.Context(t)
		for exists := false; !exists; {
			require.NoError(t, s.ebb.DB().QueryRow(ctx, "SELECT count(*) > 0 FROM "+rows).Scan(&exists), rows)
			s.requireCleanStatus()
		}
	}

	for _, name := range []string{"shop", "hotel", "cinema"} {
		_, err := s.ebb.DB().Exec(t.Context(), "CREATE TABLE public."+name+" (id bigserial PRIMARY KEY, cart text, kind text, body jsonb)")
		require.NoError(t, err)
		save(t, sourceDir, name, "aggregate: "+name+"\noutbox: {table: public."+name+"}\nfields: {key: cart, type: kind, payload: body}\n")
		runStatusUntil("ebb.sources WHERE aggregate = '" + name + "'") // until then, a slot is active because it is being created
		runStatusUntil("pg_replication_slots WHERE database = current_database() AND slot_name LIKE '%" + name + "' AND active")
	}

	save(t, s.dir, "crm", "aggregate: order\n"+extra("crm", "/api/notifications/status-update"))
	runStatusUntil("ebb.destinations WHERE name = 'crm'")
	s.create()
	runStatusUntil("ebb.steps WHERE destination = 'crm' AND state = 'SUCCEEDED'")
}
