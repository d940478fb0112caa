package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
)

const clockTime = ", created_at timestamptz DEFAULT clock_timestamp()"

// gaps returns the causes and resolutions of the gaps that were not requested, oldest first.
func (s *stack) gaps() string {
	s.t.Helper()
	return s.text(`SELECT coalesce(string_agg(cause || ' ' || coalesce(resolution, 'open'), ', ' ORDER BY found_at), '')
		FROM ebb.gaps WHERE cause <> 'requested'`)
}

// awaitStoredOffsets waits until each group has stored the end offset of each topic's only partition.
func (s *stack) awaitStoredOffsets(groups []string, topics ...string) {
	s.t.Helper()
	admin := s.admin()
	s.until(func() (bool, string) {
		ends, err := admin.ListEndOffsets(s.t.Context(), topics...)
		require.NoError(s.t, err)
		for _, topic := range topics {
			behind := s.text(`SELECT coalesce(string_agg(name, ', '), '') FROM unnest($1::text[]) AS name
				WHERE $3 > coalesce((SELECT next_offset FROM ebb.offsets WHERE (consumer_group, topic) = (name, $2)), 0)`,
				groups, topic, ends[topic][0].Offset)
			if behind != "" {
				return false, behind + " have not read " + topic
			}
		}
		return true, ""
	})
}

// expireUnread has Kafka delete the records of the named events while no consumer is running.
func (s shop) expireUnread(events ...string) {
	s.t.Helper()
	const topic = "outbox.event.shop"
	s.awaitStoredOffsets([]string{harness.Group("psp"), names.Default.CancelGroup("shop")}, topic) // or they would lose more
	require.Zero(s.t, s.ebb.Stop())
	s.ebb.Infrastructure(func(infra *harness.Ebb) {
		_, admin := infra.Kafka()
		end := func() int64 {
			ends, err := admin.ListEndOffsets(s.t.Context(), topic)
			require.NoError(s.t, err)
			return ends[topic][0].Offset
		}
		start := end() + int64(len(events))
		s.write(events...)
		// The embedded broker would restart a partition without records at offset 0.
		s.sql(`INSERT INTO public.outbox (entity, cart, kind, body) VALUES ('invoice', 'a', 'Due', '{}')`)
		relay := harness.StartService(s.t, infra, "relay")
		s.until(func() (bool, string) { return end() > start, "the rows are not in Kafka" })
		require.Zero(s.t, relay.Stop())
		var offsets kadm.Offsets
		offsets.AddOffset(topic, 0, start, -1)
		deleted, err := admin.DeleteRecords(s.t.Context(), offsets)
		require.NoError(s.t, err)
		require.NoError(s.t, deleted.Error())
	})
	s.ebb.Restart()
	s.awaitStatus(harness.ExitFailed, "ebb recover --source shop")
}

func TestRecover_ResendsExpiredRecordsUnlessPruned(t *testing.T) {
	t.Parallel()
	s, _ := startShopWith(t, shopOptions{columns: randomID + clockTime, remote: true})
	s.write("old")
	s.requireCalls("old", "live")
	s.sql("DELETE FROM public.outbox WHERE body ->> 'name' = 'old'")
	s.expireUnread("expired1", "expired2")
	for _, point := range []string{"republish.recorded", "republish.stopped", "republish.slot", "republish.sent", "republish.accepted"} {
		out, code := s.ebb.CLIWith([]string{"EBB_FAILPOINTS=" + point + "=kill"}, "recover")
		require.Equal(t, -1, code, "%s: %s", point, out)
	}
	require.Equal(t, "records-expired open", s.gaps())
	s.exits(0, "recover")
	s.requireCalls("old", "live", "expired1", "expired2", "next")
	require.Equal(t, "records-expired repaired", s.gaps())

	s.expireUnread("pruned", "kept")
	s.sql("DELETE FROM public.outbox WHERE body ->> 'name' <> 'kept'")
	for range 2 {
		require.Regexp(t, "(?s)LOSS .* pruned .*`ebb recover --source shop --accept-loss`", s.exits(harness.ExitFailed, "recover"))
	}
	s.requireCalls("old", "live", "expired1", "expired2", "next", "kept", "last") // the loss does not stop the stream
	s.recover(0, "--accept-loss")
	require.Equal(t, "records-expired repaired, records-expired accepted", s.gaps())
}

func TestPriorRows_AreBackfilledSinceSourceWasRemoved(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID+clockTime, "ancient")
	s.requireCalls("live")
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
	suggestion := regexp.MustCompile("ebb (recover .*--backfill shop) --dry-run")
	backfill := suggestion.FindStringSubmatch(s.awaitStatus(harness.ExitFailed, suggestion.String()))
	require.Contains(t, s.recover(0, "--dry-run"), "2 rows predate the source")
	s.exits(harness.ExitUsage, "recover", "--backfill", "shop", "--since", "1h")
	s.exits(0, strings.Fields(backfill[1])...)
	s.requireCalls("live", "meanwhile", "last")
	require.Contains(t, s.recover(0), "1 rows predate the source")
	s.until(func() (bool, string) {
		out, _ := s.run("status")
		return !suggestion.MatchString(out), out
	})

	// An operator may also decide that the rows need no delivery.
	require.NoError(t, os.Rename(filepath.Join(s.sourceDir, "shop.yaml"), file))
	s.ebb.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "source", "remove", "shop")
	s.applySource(file)
	s.awaitStatus(harness.ExitFailed, "ebb recover --source shop --accept-loss")
	require.Contains(t, s.exits(0, "recover", "--source", "shop", "--accept-loss"), "while the source was removed is accepted")
	status, _ := s.run("status", "--json")
	require.NotContains(t, status, "events.missed")
}

func TestRecover_OmitsDismissedEventWhoseRecordHasExpired(t *testing.T) {
	t.Parallel()
	s, _ := startShop(t, serialID)
	s.sql(`INSERT INTO public.outbox (entity, cart, kind, body) VALUES ('shop', 'b', 'Renamed', '{"name": "dismissed"}')`)
	s.requireCalls("live")
	s.awaitRows(1, "ebb.dead_letters")
	s.exits(0, "dlq", "dismiss", "1", "--reason", "charged by hand", "--yes")
	s.subscribe("Renamed")
	s.expireUnread("expired")
	s.recover(0)
	s.requireCalls("live", "expired", "last")
}

func TestRecover_RepairsOwnOutboxWhileRunning(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	s.await(s.create(), "CONFIRMED")
	exec := func(sql string) {
		_, err := s.ebb.DB().Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	withholdOutcome := func() (order string) {
		exec("ALTER PUBLICATION ebb_outbox_pub DROP TABLE ebb.outbox")
		order = s.create()
		s.until(func() (bool, string) {
			return s.text("SELECT count(*)::text FROM ebb.sagas WHERE aggregate_id = $1 AND state = 'COMPLETED'", order) == "1", "not completed"
		})
		exec("ALTER PUBLICATION ebb_outbox_pub ADD TABLE ebb.outbox")
		return order
	}
	order := withholdOutcome()
	s.exits(0, "recover")
	s.await(order, "CONFIRMED")
	require.Equal(t, "unpublished repaired", s.gaps())

	withholdOutcome()
	s.until(func() (bool, string) { return s.gaps() == "unpublished repaired, unpublished open", s.gaps() })
	// A record beyond the stored offsets that has no row would indicate a restore. The relay may publish one, such as
	// the journal's entry for the gap, until it has stopped.
	s.until(func() (bool, string) {
		return s.text("SELECT active::text FROM pg_replication_slots WHERE slot_name = $1", s.ebb.Slot()) == "false", "the relay is streaming"
	})
	s.awaitStoredOffsets([]string{names.Default.EndOffsetsGroup()}, schemas.OwnTopics(names.Default)...)
	exec("DELETE FROM ebb.outbox")
	require.Regexp(t, "(?s)LOSS .* ebb.outbox no longer has.*`ebb recover --accept-loss`", s.exits(harness.ExitFailed, "recover"))
	s.exits(0, "recover", "--accept-loss")
	s.await(s.create(), "CONFIRMED")
	// The slot may have kept some of the deleted rows, which the relay has now published.
	s.awaitStoredOffsets([]string{names.Default.EndOffsetsGroup()}, schemas.OwnTopics(names.Default)...)
	require.Equal(t, "unpublished repaired, unpublished accepted", s.gaps())
	s.requireNoDuplicateEffects()

	// A gap may also belong to a topic that no source file describes.
	require.NoError(t, cdc.RecordGap(t.Context(), s.ebb.DB(), cdc.Gap{Source: "trip", Cause: cdc.RecordsExpired, Reason: "records expired"}))
	require.Contains(t, s.exits(harness.ExitFailed, "recover", "--accept-loss"), "`ebb recover --source trip --accept-loss`")
	s.exits(0, "recover", "--source", "trip", "--accept-loss")
	s.exits(0, "recover")
}
