package apply_test

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/test/testkit"
)

func TestWatcher_FollowsChanges(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.watch()
	p.awaitActive("booking:1 room:1")
	p.saveDestination("mail", "booking", "/mail")
	p.awaitActive("booking:1 mail:1 room:1")

	// An invalid file leaves its last valid version active, and holds back the others.
	save(t, p.cfg.Destinations, "mail", "destination: mail\nonn: placed\n")
	p.saveDestination("crm", "booking", "/deals")
	p.awaitProblems(`(?s)^destination mail .* version 1 remains in effect: .*mail.yaml:2:1.*the new destination crm .* waits for .*mail.yaml`)
	require.Equal(t, "booking:1 mail:1 room:1", p.active())

	p.saveDestination("mail", "booking", "/letters")
	p.awaitActive("booking:1 crm:1 mail:2 room:1")
	p.awaitProblems(`^$`)
}

func TestNewWatcher_RejectsPruneAndDryRun(t *testing.T) {
	t.Parallel()
	for _, cfg := range []apply.Config{{Prune: true}, {DryRun: true}} {
		_, err := apply.NewWatcher(cfg)
		require.Error(t, err)
	}
}

func TestWatcher_KeepsWhatHasNoFileUntilItIsPruned(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", tableSource("trip"))
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("mail", "booking", "/mail")
	p.watch()
	p.cfg.Prune = true // for apply
	const all = "booking:1 trip:1 mail:1 room:1"
	p.awaitActive(all)
	deleteFiles := func() {
		p.delete(p.cfg.Sources, "trip")
		p.delete(p.cfg.Destinations, "mail")
		p.awaitProblems("^source trip has no file, so version 1 .*\ndestination mail has no file, so version 1 .*$")
		require.Equal(t, all, p.active())
	}

	deleteFiles()
	findings := p.fileFindings()
	require.Len(t, findings, 2)
	for _, f := range findings {
		require.Equal(t, health.FileMissing, f.Code)
		require.Equal(t, "File missing", f.Headline.Title)
		require.Empty(t, f.Fix.Args)
		require.Contains(t, f.Fix.Choice.String(), "ebb apply --prune")
	}
	p.saveSource("trip", tableSource("trip"))
	p.saveDestination("mail", "booking", "/mail")
	p.awaitProblems(`^$`)

	deleteFiles()
	require.Subset(t, p.apply(), []string{"source trip removed", "destination mail removed"})
	require.Equal(t, "booking:1 room:1", p.active())
	require.Empty(t, p.problems())
}

func TestWatcher_KeepsDestinationsOfLostDirectory(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.watch()
	p.awaitActive("booking:1 room:1")
	require.NoError(t, os.RemoveAll(p.cfg.Destinations.Path))
	p.awaitProblems("^the destination files cannot be read: .*\ndestination room has no file")
	require.Equal(t, "booking:1 room:1", p.active())
}

func TestWatcher_SlowSourceDelaysOnlyItsOwnDestinations(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := newProject(t)
	release := p.blockSource("trip")
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", tableSource("trip"))
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("seat", "trip", "/seats")
	watcher := p.watch()
	p.awaitActive("booking:1 room:1")
	p.saveDestination("mail", "booking", "/mail")
	p.awaitActive("booking:1 mail:1 room:1")
	require.Error(t, watcher.Check(t.Context()), "the first pass has not finished")

	release()
	p.awaitActive("booking:1 trip:1 mail:1 room:1 seat:1")
	testkit.Eventually(t, func() (bool, string) { return watcher.Check(t.Context()) == nil, "not ready" })
	require.Empty(t, p.problems())
}

func TestWatcher_FirstFileJoinsRetainedFiles(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	bundled := []yamlfile.File{{Path: "room.yaml", Data: []byte(destination("room", "booking", "/rooms"))}}
	p.cfg.Destinations = apply.Dir{Path: p.cfg.Destinations.Path + "/new", Optional: true, Defaults: bundled, Retained: bundled}
	p.watch()
	p.awaitActive("booking:1 room:1")
	require.NoError(t, os.Mkdir(p.cfg.Destinations.Path, 0o700))
	p.saveDestination("mail", "booking", "/mail")
	p.awaitActive("booking:1 mail:1 room:1")
	require.Empty(t, p.problems())

	p.cfg.Prune = true
	require.NotContains(t, p.apply(), "destination room removed")
	p.cfg.Destinations.Retained = nil
	require.Contains(t, p.apply(), "destination room removed")
	p.saveDestination("mail", "booking", "/letters")
	p.awaitActive("booking:1 mail:2")
}

func TestWatcher_UndoesChangesOfOtherProcesses(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("mail", "booking", "/mail")
	p.watch()
	p.awaitActive("booking:1 mail:1 room:1")

	other := p.withOtherFiles()
	other.cfg.Prune = true
	other.saveDestination("room", "booking", "/old")
	other.apply()
	p.awaitActive("booking:1 mail:3 room:3")
	p.awaitProblems("(?s)^destination mail: .*undid.*destination room: .*undid")

	_, err := provision.Remove(t.Context(), p.cfg.Config, "booking", false)
	require.NoError(t, err)
	p.awaitActive("booking:3 mail:3 room:3")
	p.awaitProblems("^source booking: .*undid")

	p.saveDestination("room", "booking", "/old")
	p.awaitActive("booking:3 mail:3 room:4")
	p.awaitProblems("^$")
}

// A container keeps reading a mounted directory after it has been replaced.
func TestWatcher_KeepsDestinationThatAnotherProcessAdded(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	p.watchUntil(ctx)
	p.awaitActive("booking:1 room:1")

	replaced := p.withOtherFiles()
	replaced.saveDestination("room", "booking", "/rooms")
	replaced.saveDestination("audit", "booking", "/audit")
	replaced.apply()
	p.awaitProblems("^destination audit has no file")

	stop()
	replaced.watch()
	p.awaitActive("booking:1 audit:1 room:1")
	p.awaitProblems("^$")
}

// If two watchers undid each other's changes, a destination would alternate between two versions.
func TestWatcher_YieldsWhileAnotherRuns(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("stay", tableSource("stay"))
	p.saveDestination("room", "booking", "/old")
	p.watch()
	p.awaitProblems("^source stay ")
	p.awaitActive("booking:1 room:1")
	other := p.withOtherFiles()
	other.saveDestination("room", "booking", "/new")
	ctx, stopOther := context.WithCancel(t.Context())
	defer stopOther()
	other.watchUntil(ctx)
	p.awaitActive("booking:1 room:2")
	require.Contains(t, p.status(), "2 processes are watching files")

	// The first watcher's retry shows that it has taken a turn.
	_, err := p.cfg.Pool.Exec(t.Context(), "CREATE TABLE public.stay (LIKE booking)")
	require.NoError(t, err)
	p.awaitProblems(`^$`)
	require.Equal(t, "booking:1 stay:1 room:2", p.active())

	stopOther()
	p.awaitActive("booking:1 stay:1 room:3")
	require.NotContains(t, p.status(), "watching files")
}
