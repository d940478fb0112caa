package project

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// listFiles returns the paths of the files below dir, relative to it.
func listFiles(t *testing.T, dir string) (paths []string) {
	t.Helper()
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			paths = append(paths, path)
		}
		return err
	}))
	return paths
}

func writeForeign(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		require.NoError(t, Create([]File{{Path: filepath.Join(dir, name), Text: []byte("theirs")}}))
	}
}

func TestLayout_DefaultHasOnlyWhatOneProgramNeeds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initProject(t, dir)
	require.ElementsMatch(t, []string{
		".dockerignore", ".env", ".gitignore", "Dockerfile", "README.md", "docker-compose.yml",
		"deploy/compose/deploy", "deploy/postgres/roles.psql", "handlers/go.mod", "consumers/.gitkeep", "sources/.gitkeep",
		"secrets/.gitignore", "secrets/admin-token", "secrets/users/users.yaml", "secrets/destinations/.gitkeep", "secrets/sources/.gitkeep",
	}, listFiles(t, dir))
}

// The guides upgrade a project by deleting Ebb's files, and running `ebb init .` again.
func TestLayout_SurvivesAnUpgrade(t *testing.T) {
	t.Parallel()
	for name, layout := range map[string]Layout{
		"program": {}, "separate": {Separate: true}, "everything": {Separate: true, Chart: true, Schemas: true},
	} {
		dir := t.TempDir()
		initWith(t, dir, layout)
		files := listFiles(t, dir)
		require.Equal(t, Initialized{Written: []string{}, Kept: []string{}}, initProject(t, dir), name)

		for _, path := range []string{"deploy", "schemas/jsonschema/flow.json", ".helmignore", "Chart.yaml", "templates", "values.yaml"} {
			require.NoError(t, os.RemoveAll(filepath.Join(dir, path)))
		}
		require.Empty(t, initProject(t, dir).Kept, name)
		require.Equal(t, files, listFiles(t, dir), name)
	}
}

func TestLayout_ChartKeepsTheOneProgram(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initProject(t, dir)
	require.Empty(t, initWith(t, dir, Layout{Chart: true}).Kept)
	require.FileExists(t, filepath.Join(dir, "deploy", alertsFile))
	layout, err := ChooseLayout(dir, Layout{})
	require.NoError(t, err)
	require.Equal(t, Layout{Chart: true}, layout)
}

func TestLayout_MovesToSeparateServicesOnlyWithoutTheOldDeployment(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	initWith(t, dir, Layout{})
	initWith(t, dir, Layout{Chart: true})
	for _, name := range []string{"docker-compose.yml", "deploy/compose/deploy", "Dockerfile"} {
		_, err := ChooseLayout(dir, Layout{Separate: true})
		require.ErrorContains(t, err, "deployed as one program")
		require.NoError(t, os.Remove(filepath.Join(dir, name)))
	}
	initWith(t, dir, Layout{Separate: true})
	require.Contains(t, readText(t, dir, "docker-compose.yml"), "deploy/compose/ebb.yml")
}

func TestLayout_RejectsAnotherApplicationsDirectory(t *testing.T) {
	t.Parallel()
	for _, name := range []string{".env", ".dockerignore", "compose.yaml", "go.mod", "templates/index.html", "secrets/key"} {
		dir := t.TempDir()
		writeForeign(t, dir, name)
		_, err := ChooseLayout(dir, Layout{})
		require.ErrorContains(t, err, "nothing was written", name)
	}
}

func TestLayout_AcceptsANewRepository(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeForeign(t, dir, ".git/HEAD", ".gitignore", "LICENSE", "README.md")
	require.Equal(t, []string{filepath.Join(dir, "README.md")}, initProject(t, dir).Kept)
}

func TestLayout_AddsNothingToAnotherApplicationsPartOfAProject(t *testing.T) {
	t.Parallel()
	for name, layout := range map[string]Layout{
		"Dockerfile": {}, "handlers/orders.go": {}, "deploy/main.tf": {}, "compose.yaml": {Separate: true},
		"templates/index.html": {Chart: true}, "Chart.yaml": {Chart: true}, "schemas/order.avsc": {Schemas: true},
	} {
		dir := t.TempDir()
		writeForeign(t, dir, "sources/order.yaml", name)
		_, err := ChooseLayout(dir, layout)
		require.ErrorContains(t, err, "is not Ebb's", name)
	}
}
