package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

func TestPriorRows_AreBackfilledSinceSourceWasRemoved(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID+", created_at timestamptz DEFAULT clock_timestamp()", "ancient")
	s.requireCalls("live")
	s.awaitStatus(harness.ExitFailed, "already had 1 row")
	s.confirm("source", "backfill", "shop", "--none")
	file := filepath.Join(t.TempDir(), "shop.yaml")
	require.NoError(t, os.Rename(filepath.Join(s.sourceDir, "shop.yaml"), file))
	s.until(func() (bool, string) {
		out, code := s.run("source", "remove", "shop")
		return code == 0, out
	})
	// The source is a day old, and the missed row is from a transaction that was open at its removal.
	s.sql("UPDATE ebb.sources SET applied_at = applied_at - interval '1 day' WHERE aggregate = 'shop' AND NOT removed")
	s.sql("UPDATE public.outbox SET created_at = created_at - interval '2 days' WHERE body ->> 'name' = 'ancient'")
	s.write("meanwhile")
	s.sql("UPDATE public.outbox SET created_at = created_at - interval '1 minute' WHERE body ->> 'name' <> 'ancient'")
	s.applySource(file)
	justAdded, _ := s.run("status", "--json") // the watcher may not have retried the destination's file yet
	if !stalledPattern.MatchString(justAdded) {
		require.NotRegexp(t, `"(slot\.inactive|relay\.stopped|service\.unready)"`, justAdded, "a stream that is starting needs no action")
	}
	suggestion := regexp.MustCompile(`ebb (source backfill shop --since \S+) --dry-run`)
	backfill := suggestion.FindStringSubmatch(s.awaitStatus(harness.ExitFailed, suggestion.String()))
	require.Contains(t, s.exits(0, "recover", "--source", "shop", "--dry-run"), "2 rows predate the source")
	s.confirm(strings.Fields(backfill[1])...)
	s.requireCalls("live", "meanwhile", "last")
	require.Contains(t, s.exits(0, "recover", "--source", "shop"), "1 rows predate the source")
	s.until(func() (bool, string) {
		out, _ := s.run("status")
		return !suggestion.MatchString(out), out
	})

	// An operator may also decide that the rows need no delivery.
	require.NoError(t, os.Rename(filepath.Join(s.sourceDir, "shop.yaml"), file))
	s.ebb.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "source", "remove", "shop")
	s.applySource(file)
	s.awaitStatus(harness.ExitFailed, "ebb source backfill shop --none")
	s.confirm("source", "backfill", "shop", "--none")
	status, _ := s.run("status", "--json")
	require.NotContains(t, status, "source.prior-rows")
}
