package apply_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/yamlfile"
	"github.com/ebbline/ebb/ops/apply"
	"github.com/ebbline/ebb/test/testkit"
)

func TestWatcher_FollowsChanges(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.cfg.Prune = true
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.watch()
	p.awaitActive("booking:1 room:1")
	p.saveDestination("mail", "booking", "/mail")
	p.awaitActive("booking:1 mail:1 room:1")

	// An invalid file leaves its last valid version active, and other files are still applied.
	save(t, p.cfg.Destinations, "mail", "destination: mail\nonn: placed\n")
	p.saveDestination("crm", "booking", "/deals")
	p.awaitProblems(`^destination mail .* version 1 remains in effect: .*mail.yaml:2:1`)
	require.Equal(t, "booking:1 crm:1 mail:1 room:1", p.active())

	p.delete(p.cfg.Destinations, "mail")
	p.awaitActive("booking:1 crm:1 room:1")
	p.awaitProblems(`^$`)
}

func TestWatcher_ReportsWhatItKeepsWithoutFile(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("mail", "booking", "/mail")
	p.watch()
	p.awaitActive("mail:1 room:1")
	p.delete(p.cfg.Destinations, "mail")
	p.awaitProblems("^destination mail: it is still active, but has no file .*`ebb apply --prune`$")

	p.cfg.Prune = true
	require.Contains(t, p.apply(), "destination mail removed")
	require.Empty(t, p.problems())
}

func TestWatcher_NeverRemovesSourcesOrFollowsLostDirectory(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.cfg.Prune = true
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", tableSource("trip"))
	p.saveDestination("room", "booking", "/rooms")
	p.watch()
	p.awaitActive("booking:1 trip:1 room:1")
	p.delete(p.cfg.Sources, "trip")
	require.NoError(t, os.RemoveAll(p.cfg.Destinations.Path))
	p.awaitProblems("^source trip: .*`ebb source remove trip`\nthe destination files cannot be read: .*\ndestination room: .* not removed")
	require.Equal(t, "booking:1 trip:1 room:1", p.active())
}

func TestWatcher_DefaultFilesRemoveNothing(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.cfg.Prune = true
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("mail", "booking", "/mail")
	p.apply()

	require.NoError(t, os.RemoveAll(p.cfg.Destinations.Path))
	p.cfg.Destinations.Optional = true
	p.cfg.Destinations.Defaults = []yamlfile.File{{Path: "room.yaml", Data: []byte(destination("room", "booking", "/rooms"))}}
	p.watch()
	p.awaitProblems("^destination mail: it is still active, but has no file")
	require.Equal(t, "mail:1 room:1", p.active())
}

func TestWatcher_SlowSourceDelaysOnlyItsOwnDestinations(t *testing.T) {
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

// Retries must not undo a change from elsewhere, or a destination would alternate between two versions.
func TestWatcher_RetriesOnlyWhatFailed(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("stay", tableSource("stay"))
	p.saveDestination("room", "stay", "/old")
	p.watch()
	p.awaitProblems("^source stay ")
	other := &project{t, p.cfg}
	other.cfg.Sources = apply.Dir{}
	other.cfg.Destinations.Path = t.TempDir()
	other.saveDestination("room", "stay", "/new")
	other.apply()

	_, err := p.cfg.Pool.Exec(t.Context(), "CREATE TABLE public.stay (LIKE booking)")
	require.NoError(t, err)
	p.awaitProblems(`^$`)
	require.Equal(t, "stay:1 room:2", p.active())
}
