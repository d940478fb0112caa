//go:build kubernetes

package kubernetes

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// sampleConnections counts the sessions of Ebb's roles ten times a second, and records them by role. It runs inside the
// server, because kubectl is too slow to see a Job. A relay's replication connections do not count toward max_connections.
const sampleConnections = `
CREATE TABLE samples AS SELECT 0::numeric AS total, '' AS roles;
DO $$ BEGIN
	LOOP
		INSERT INTO samples SELECT sum(n), string_agg(usename || '=' || n, ' ' ORDER BY usename) FROM (
			SELECT usename, count(*) AS n FROM pg_stat_activity
			WHERE backend_type = 'client backend' AND usename IN ('ebb', 'pipeline', 'console', 'cdc') GROUP BY usename
		) AS by_role HAVING count(*) > 0;
		COMMIT;
		PERFORM pg_sleep(0.1);
	END LOOP;
END $$;`

var printedConnections = regexp.MustCompile(`(?s)Ebb can open up to (\d+) connections.*Set max_connections to at least (\d+)`)

// connectionWatch compares the connections to Ebb's server with the number that the chart prints.
type connectionWatch struct {
	*shell
	// limit is the number that the latest release with notes has printed.
	limit int
}

// watchConnections samples the connections until the test ends.
func watchConnections(t *testing.T, s *shell) *connectionWatch {
	t.Helper()
	sampler := s.command(t.Context(), "exec "+infra+"exec -i postgres -- psql -X -U postgres")
	sampler.Stdin = strings.NewReader("SET synchronous_commit = off;" + sampleConnections)
	require.NoError(t, sampler.Start())
	t.Cleanup(func() { _ = sampler.Wait() }) // it was killed
	s.await(t, ebbSQL+`"SELECT FROM samples" -d postgres`)
	return &connectionWatch{shell: s}
}

// requireWithinNotes checks the samples since the previous call.
func (w *connectionWatch) requireWithinNotes(t *testing.T) {
	t.Helper()
	// The notes of an uninstalled release are gone. The installation that follows it has no more pods.
	notes, _ := w.try("helm get notes ebb -n ebb")
	if printed := printedConnections.FindStringSubmatch(notes); printed != nil {
		w.limit = number(t, printed[1])
		require.Equal(t, "200", printed[2], "the guide's max_connections must suffice")
	}

	const takePeak = "WITH taken AS (DELETE FROM samples RETURNING *) SELECT total, roles FROM taken ORDER BY total DESC LIMIT 1"
	out := w.run(t, ebbSQL+strconv.Quote(takePeak)+" -d postgres")
	peak, roles, _ := strings.Cut(strings.TrimSpace(out), "|")
	t.Logf("Ebb used up to %s of %d connections: %s", peak, w.limit, roles)
	require.Positive(t, number(t, peak))
	require.LessOrEqual(t, number(t, peak), w.limit, "Ebb used more connections than the chart prints")
}

func number(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	require.NoError(t, err)
	return n
}
