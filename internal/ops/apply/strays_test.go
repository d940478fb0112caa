package apply_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
)

func TestCheck_RefusesStrays(t *testing.T) {
	t.Parallel()
	payout := destination("payout", "booking", "/payouts")
	for name, text := range map[string]string{
		"consumers/sellers/payout.yaml":      payout,
		"consumers/vendor/eu/payout.yml":     onWindows(payout),
		"consumers/consumers/room.yaml":      roomWithNote("a"),
		"consumers/sellers/payout.test.yaml": payout,
		"consumers/sellers/broken.yaml":      "oops\n" + payout + "undo: [\n",
		"consumers/payout.yam":               "# Caf\xe9\n" + payout,
		"consumers/payout":                   "# Pays the seller.\n\n---\n" + payout,
		"consumers/payout.txt":               "  " + strings.ReplaceAll(payout, "\n", "\n  "),
		"consumers/payout.json":              `{"on": "placed", "destination": "payout"}`,
		"consumers/payout.yaml.disabled":     payout,
		"consumers/payout.test.yaml":         payout,
		"consumers/.payout.yaml":             payout,
		"consumers/sources/trip.yaml":        tableSource("trip"),
		"sources/trip.yam":                   tableSource("trip"),
		"sources/eu/trip.yaml":               tableSource("trip"),
		"sources/eu/payout.yaml":             payout,
	} {
		files := savedProject()
		files[name] = text
		root := writeProject(t, files)
		for _, cfg := range []apply.CheckConfig{
			{Paths: []string{root}},
			{Paths: []string{filepath.Join(root, "flows")}},
			{Sources: apply.Dir{Path: filepath.Join(root, "sources")}, Destinations: apply.Dir{Path: filepath.Join(root, "consumers")}},
		} {
			_, err := apply.Check(cfg)
			require.ErrorContains(t, err, name+":1:1: the file declares a", cfg.Paths)
		}
	}
}

func TestCheck_RefusesStrayThatAPathSelects(t *testing.T) {
	t.Parallel()
	files := savedProject()
	files["consumers/payout.yam"] = destination("payout", "booking", "/payouts")
	root := writeProject(t, files)
	for _, path := range []string{"consumers", "consumers/payout.yam"} {
		_, err := apply.Check(apply.CheckConfig{Paths: []string{filepath.Join(root, path)}})
		require.ErrorContains(t, err, "rename it to payout.yaml", path)
	}
}

func TestCheck_AcceptsWhatBelongsBesideTheFiles(t *testing.T) {
	t.Parallel()
	payout := destination("payout", "booking", "/payouts")
	files := savedProject()
	for _, name := range []string{
		"payout.yaml~", "#payout.yaml#", "payout.yaml.bak", "payout.yaml.orig", ".payout.yaml.swp", "payout.yaml___jb_tmp___",
		"room.yaml.old", ".history/payout.yaml", "payout/testdata/consumers/payout.yaml", "payout/payout.yaml.bak",
	} {
		files["consumers/"+name] = payout
	}
	files["consumers/README.md"] = "Example:\n\n```yaml\n" + payout + "```\n"
	files["consumers/payout/handler_test.go"] = "package payout\n\nconst file = `\n" + payout + "`\n"
	files["consumers/payout/generate.py"] = "FILE = '''\n" + payout + "'''\n"
	files["consumers/payout/compose.yml"] = "services:\n  payout:\n    destination: a\n    on: b\n"
	files["consumers/payout/event.json"] = `{"destination": "Paris", "aggregate": "booking"}`
	files["sources/dev.sql"] = "CREATE TABLE outbox (aggregate text);\n"
	root := writeProject(t, files)
	require.NoError(t, os.Symlink("kim@host.7", filepath.Join(root, "consumers", ".#room.yaml")))
	require.NoError(t, os.Symlink(".", filepath.Join(root, "consumers", "payout", "loop")))

	_, err := apply.Check(apply.CheckConfig{Paths: []string{root}})
	require.NoError(t, err)
}

func TestReadDir_ReadsAMountedConfigMap(t *testing.T) {
	t.Parallel()
	dir := writeProject(t, map[string]string{
		"..2027_01_09/room.yaml":           destination("room", "booking", "/rooms"),
		"..2027_01_09/sellers/payout.yaml": destination("payout", "booking", "/payouts"),
	})
	require.NoError(t, os.Symlink("..2027_01_09", filepath.Join(dir, "..data")))
	require.NoError(t, os.Symlink("..data/room.yaml", filepath.Join(dir, "room.yaml")))
	files, err := apply.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 1)
	require.NoError(t, files[0].Err)

	require.NoError(t, os.Symlink("..data/sellers", filepath.Join(dir, "sellers")))
	files, err = apply.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 2)
	require.ErrorContains(t, files[1].Err, "sellers/payout.yaml:1:1: the file declares a destination")
}

func TestCheck_AcceptsSourcesBelowTheDestinations(t *testing.T) {
	t.Parallel()
	root := writeProject(t, map[string]string{"room.yaml": roomWithNote("a"), "sources/booking.yaml": tableSource("booking")})
	_, err := apply.Check(apply.CheckConfig{Paths: []string{root}})
	require.NoError(t, err)
	_, err = apply.Check(apply.CheckConfig{Sources: apply.Dir{Path: filepath.Join(root, "sources")}, Destinations: apply.Dir{Path: root}})
	require.NoError(t, err)
}

func TestRun_NeverRegistersOrPrunesAStray(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", tableSource("trip"))
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("car", "booking", "/cars")
	p.apply()
	before := p.active()
	p.cfg.Prune = true

	for dir, names := range map[string][2]string{
		p.cfg.Sources.Path:      {"trip.yaml", "journey.yam"},
		p.cfg.Destinations.Path: {"car.yaml", "rental.test.yaml"},
	} {
		proper := filepath.Join(dir, names[0])
		stray := filepath.Join(dir, names[1])
		require.NoError(t, os.Rename(proper, stray))
		p.apply()
		require.Equal(t, before, p.active())
		require.Contains(t, p.problems(), names[1]+":1:1: the file declares a")
		require.NoError(t, os.Rename(stray, proper))
	}

	sellers := filepath.Join(p.cfg.Destinations.Path, "sellers")
	require.NoError(t, os.Mkdir(sellers, 0o700))
	save(t, apply.Dir{Path: sellers}, "payout", destination("payout", "booking", "/payouts"))
	p.saveDestination("room", "booking", "/suites")
	p.apply()
	require.Equal(t, before, p.active(), "the change waits for the stray")
	require.Contains(t, p.problems(), "Ebb reads no subdirectory")
}
