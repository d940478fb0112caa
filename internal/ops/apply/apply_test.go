package apply_test

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/connecttest"
)

func TestRun_AppliesInOrderAndRollsBack(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	connect := connecttest.Start(t)
	var err error
	p.cfg.Connect, err = connector.NewClient(connect.URL, http.DefaultClient)
	require.NoError(t, err)
	p.cfg.Connectors.Slot = p.cfg.Slot
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/old")
	plan := []string{
		"source booking added", "connector " + p.cfg.Slot + "_booking added", "destination room added",
	}

	p.cfg.DryRun = true
	require.Equal(t, plan, p.apply())
	require.Empty(t, p.active())
	require.Zero(t, connect.Called("PUT /connectors/"+p.cfg.Slot+"_booking/config"))
	p.cfg.DryRun = false
	require.Equal(t, plan, p.apply())
	require.Equal(t, "booking:1 room:1", p.active())

	p.saveSource("booking", tableSource("booking")+"retention: 90d\n")
	p.saveDestination("room", "booking", "/new")
	p.apply()
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/old")
	p.apply()
	require.Equal(t, "booking:3 room:3", p.active())
	require.Empty(t, p.problems())
}

func TestRun_FailsOnlyDryRunIfMappingMatchesNoRow(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	_, err := p.cfg.Pool.Exec(t.Context(), `INSERT INTO public.booking VALUES (1, '77', 'placed', '{"old": 77}')`)
	require.NoError(t, err)
	p.saveSource("booking", tableSource("booking")+"fields: {key: $.new}")

	p.cfg.DryRun = true
	results, err := apply.Run(t.Context(), p.cfg)
	require.NoError(t, err)
	require.ErrorContains(t, apply.Failures(results), "fields.key ($.new)")

	p.cfg.DryRun = false
	results, err = apply.Run(t.Context(), p.cfg)
	require.NoError(t, err)
	require.Equal(t, "booking:1", p.active())
	require.Contains(t, results[0].Warnings[0], "fields.key ($.new)")
	require.Empty(t, p.problems())
}

func TestRun_WarnsOfCancelWithoutPayloadThatADestinationReads(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	_, err := p.cfg.Pool.Exec(t.Context(), `INSERT INTO public.booking VALUES (1, '7', 'placed', '{}'), (2, '7', 'canceled', NULL)`)
	require.NoError(t, err)
	p.saveSource("booking", sourceWithoutRules("booking")+"created_by: placed\ncanceled_by: canceled\nunique_by: {placed: id, canceled: id}\n")
	p.saveDestination("room", "booking", "/rooms")
	p.cfg.DryRun = true
	previewWarnings := func() string {
		results, err := apply.Run(t.Context(), p.cfg)
		require.NoError(t, err)
		require.NoError(t, apply.Failures(results))
		return strings.Join(results[0].Preview.Warnings, "\n")
	}
	require.Empty(t, previewWarnings())

	mail := strings.Replace(destination("mail", "booking", "/mail"), "on: placed", "on: canceled\non_rejected: park", 1)
	save(t, p.cfg.Destinations, "mail", mail)
	require.Contains(t, previewWarnings(), "matches 1 of 2 recent rows")
}

func TestRun_WarnsOfRecentEventsWithoutATime(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	_, err := p.cfg.Pool.Exec(t.Context(), `INSERT INTO public.booking VALUES
		(1, '1', 'placed', '{"later": true, "at": "2026-01-01T18:00:00Z"}'), (2, '2', 'placed', '{"later": true, "at": "2026-01-01T18:00:00"}'),
		(3, '3', 'placed', '{"later": false}'), (4, '3', 'edited', '{}')`)
	require.NoError(t, err)
	p.saveSource("booking", tableSource("booking"))
	save(t, p.cfg.Destinations, "room", destination("room", "booking", "/rooms")+"\nwhen: event.later\ndelay: $.at\n")
	results, err := apply.Run(t.Context(), p.cfg)
	require.NoError(t, err)
	require.NoError(t, apply.Failures(results))
	require.Regexp(t, `1 of 2 recent events .* has no time zone`, results[1].Warnings)
}

func TestRun_WarnsThatScheduledCallsKeepTheirTime(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	save(t, p.cfg.Destinations, "survey", destination("survey", "booking", "/surveys")+"\ndelay: 7d\n")
	p.apply()
	placed := &sagastore.Event{ID: saga.ID{15: 1}, Type: "placed", Aggregate: sagastore.Key{Type: "booking", ID: "1"}, Body: []byte("{}")}
	prepare := func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
		return sagastore.Prepared{Content: []byte("{}")}
	}
	_, err := p.cfg.Store.Inbox.Ingest(t.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.survey", Destination: "survey"},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: "outbox.event.booking"}, Event: placed}},
		Claim:   sagastore.ClaimRequest{Destination: "survey", Worker: "w", Limit: 1, Lease: time.Minute, Prepare: prepare},
	})
	require.NoError(t, err)

	warningsAfter := func(path, delay string) string {
		save(t, p.cfg.Destinations, "survey", destination("survey", "booking", path)+"\ndelay: "+delay+"\n")
		results, err := apply.Run(t.Context(), p.cfg)
		require.NoError(t, err)
		changed := slices.IndexFunc(results, func(r apply.Result) bool { return r.Action == apply.Changed })
		return strings.Join(results[changed].Warnings, "\n")
	}
	require.NotContains(t, warningsAfter("/polls", "7d"), "old time")
	const want = "keep their old time, the last one at .* UTC.*ebb saga send-now --destination survey --until"
	require.Regexp(t, want, warningsAfter("/polls", "7s"))

	p.delete(p.cfg.Destinations, "survey")
	p.cfg.Prune = true
	results, err := apply.Run(t.Context(), p.cfg)
	require.NoError(t, err)
	removed := slices.DeleteFunc(results, func(r apply.Result) bool { return r.Action != apply.Removed })
	require.Len(t, removed, 1)
	require.Regexp(t, "still makes its scheduled calls", removed[0].Warnings)
}

func TestRun_StoresFailuresUntilFixedOrDeleted(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", "aggregate: trip\noutbox: {table: public.trip, database: '${env:EBB_TEST_UNSET}'}")
	p.saveDestination("room", "booking", "/rooms")
	save(t, p.cfg.Destinations, "mail", "destination: mail\n\x00: [")

	p.cfg.DryRun = true
	p.apply()
	require.Empty(t, p.problems())
	p.cfg.DryRun = false
	require.Equal(t, []string{"source booking added", "source trip failed", "destination mail failed", "destination room waiting"}, p.apply())
	require.Regexp(t, `^source trip \(.*trip.yaml\) was not applied, so its events are not delivered: .*EBB_TEST_UNSET} is not set \| set EBB_TEST_UNSET .*`+
		`\ndestination mail \(.*mail.yaml\) was not applied: .*mail.yaml:2:`, p.problems())

	p.saveSource("trip", tableSource("trip"))
	p.delete(p.cfg.Destinations, "mail")
	p.apply()
	require.Empty(t, p.problems())
}

func TestRun_ConnectorFailureDoesNotBlockDestinations(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	connect := connecttest.Start(t)
	connect.Lock()
	connect.Invalid = map[string]string{"database.hostname": "unknown host"}
	connect.Unlock()
	var err error
	p.cfg.Connect, err = connector.NewClient(connect.URL, http.DefaultClient)
	require.NoError(t, err)
	p.cfg.Connectors.Slot = p.cfg.Slot
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	require.Subset(t, p.apply(), []string{"connector " + p.cfg.Slot + "_booking failed", "destination room added"})
	require.Contains(t, p.problems(), "database.hostname: unknown host")

	p.cfg.Connect = nil
	p.apply()
	require.Empty(t, p.problems(), "an installation without Kafka Connect has no connectors")
}

func TestRun_PrunesOnlyOnRequestAndOnlyWhenSure(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", tableSource("trip"))
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("seat", "trip", "/seats")
	p.apply()
	const all = "booking:1 trip:1 room:1 seat:1"
	p.delete(p.cfg.Sources, "trip")
	p.delete(p.cfg.Destinations, "seat")
	require.Subset(t, p.apply(), []string{"source trip kept", "destination seat kept"})
	require.Regexp(t, "^source trip has no file, .*\ndestination seat has no file, .*$", p.status())

	p.cfg.Prune = true
	files := p.cfg
	p.cfg.Sources.Path = t.TempDir()
	p.cfg.Destinations = apply.Dir{}
	require.Subset(t, p.apply(), []string{"source booking failed", "source trip failed"})
	require.Equal(t, all, p.active(), "an empty directory of sources")
	require.Contains(t, p.problems(), "`ebb source remove booking`")

	p.cfg = files
	p.cfg.Destinations.Path = filepath.Join(t.TempDir(), "missing")
	_, err := apply.Run(t.Context(), p.cfg)
	require.ErrorIs(t, err, os.ErrNotExist)

	p.cfg = files
	p.cfg.Sources = apply.Dir{Path: filepath.Join(t.TempDir(), "absent"), Optional: true}
	p.cfg.Destinations = apply.Dir{Path: filepath.Join(t.TempDir(), "absent"), Optional: true}
	_, err = apply.Run(t.Context(), p.cfg)
	require.ErrorIs(t, err, apply.ErrNoFiles)

	p.cfg = files
	p.saveSource("half", "aggre")
	save(t, p.cfg.Destinations, "half", "")
	require.Subset(t, p.apply(), []string{"source trip waiting", "destination seat waiting"})
	require.Equal(t, all, p.active(), "half-written files")

	p.delete(p.cfg.Sources, "half")
	p.delete(p.cfg.Destinations, "half")
	require.Subset(t, p.apply(), []string{"source trip removed", "destination seat removed"})
	require.Equal(t, "booking:1 room:1", p.active())
	require.Empty(t, p.problems())
	var slots int
	require.NoError(t, p.cfg.Pool.QueryRow(t.Context(),
		"SELECT count(*) FROM pg_replication_slots WHERE database = current_database()").Scan(&slots))
	require.Equal(t, 1, slots)

	p.delete(p.cfg.Destinations, "room")
	p.cfg.Sources = apply.Dir{Path: filepath.Join(t.TempDir(), "absent"), Optional: true}
	require.Equal(t, []string{"destination room removed"}, p.apply(), "the last destination, and no directory of sources")
}

func TestRun_KeepsSourceWithUnstreamedRows(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", tableSource("trip"))
	p.apply()
	_, err := p.cfg.Pool.Exec(t.Context(), "INSERT INTO trip VALUES (1); CHECKPOINT")
	require.NoError(t, err)
	p.delete(p.cfg.Sources, "trip")
	p.cfg.Prune = true
	p.cfg.DryRun = true
	predicted := p.apply()
	require.Contains(t, predicted, "source trip failed")
	p.cfg.DryRun = false
	require.Equal(t, predicted, p.apply())
	require.Regexp(t, "rows that were not streamed.* \\| let its stream catch up and prune again", p.problems())

	_, err = p.cfg.Pool.Exec(t.Context(), "SELECT pg_replication_slot_advance($1, pg_current_wal_lsn())", p.cfg.Slot+"_trip")
	require.NoError(t, err)
	require.Contains(t, p.apply(), "source trip removed")
}

func TestRun_RefusesDestinationWithoutActiveSource(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.apply()
	p.saveSource("stay", tableSource("stay")) // it has no table
	p.saveDestination("bed", "stay", "/beds")
	p.saveDestination("room", "bookings", "/rooms")
	for _, dryRun := range []bool{true, false} {
		p.cfg.DryRun = dryRun
		require.Subset(t, p.apply(), []string{"source stay failed", "destination bed waiting", "destination room failed"})
	}
	require.Equal(t, "booking:1 room:1", p.active())
	require.Regexp(t, `version 1 remains in effect: .*did you mean "booking"\?`, p.problems())
}

func TestStatus_ReportsDestinationOfRemovedSource(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.apply()
	_, err := provision.Remove(t.Context(), p.cfg.Config, "booking", false)
	require.NoError(t, err)
	require.Contains(t, p.status(), "destination room receives no new events, because its source booking is not active")
	p.apply()
	require.NotContains(t, p.status(), "destination room")
}

func TestRun_AcceptsDestinationsBeforeFirstSource(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveDestination("room", "bookings", "/rooms")
	require.Equal(t, []string{"destination room added"}, p.apply())
	require.NotContains(t, p.status(), "destination room")

	p.saveSource("booking", tableSource("booking"))
	require.Contains(t, p.apply(), "destination room failed")
	require.Contains(t, p.status(), "its source bookings is not active")
}

func TestReadSources_NamesASourceByItsAggregate(t *testing.T) {
	t.Parallel()
	dir := apply.Dir{Path: t.TempDir()}
	save(t, dir, "trip", tableSource("booking"))
	set, err := apply.ReadSources(dir)
	require.NoError(t, err)
	require.Equal(t, filepath.Join(dir.Path, "trip.yaml"), set.Get("booking").File)
	require.False(t, set.Get("trip").HasFile())
}

func TestRun_ConcurrentPassesTakeTurns(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/first")
	release := p.blockSource("booking")
	second := p.withOtherFiles()
	second.saveDestination("room", "booking", "/second")

	var passes sync.WaitGroup
	var results []string
	passes.Go(func() { p.apply() })
	p.awaitLockWaiters(1)
	passes.Go(func() { results = second.apply() })
	p.awaitLockWaiters(2)
	release()
	testkit.Wait(t, &passes, "both passes")
	require.Equal(t, []string{"destination room changed"}, results)
}
