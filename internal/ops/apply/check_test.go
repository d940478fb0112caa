package apply_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// writeProject writes files by their paths below a new directory, and returns that directory.
func writeProject(t *testing.T, files flowtest.Files) string {
	t.Helper()
	root := t.TempDir()
	files.Write(t, root)
	return root
}

const passingTests = "event: {}\ncases: [ { name: a, calls: [ { response: { status: 200 }, result: succeeded } ] } ]"

func TestCheck_SelectsFilesByPath(t *testing.T) {
	t.Parallel()
	root := writeProject(t, map[string]string{
		"docker-compose.yml":        "services: {}",
		"sources/booking.yaml":      tableSource("booking"),
		"consumers/room.yml":        destination("room", "booking", "/rooms"),
		"consumers/room.test.yaml":  passingTests,
		"consumers/.room.test.yaml": "{",
		"consumers/mail.yaml":       destination("mail", "booking", "/mail") + "after: room\n",
		"drafts/trip.yaml":          tableSource("trip"),
		"drafts/broken.yaml":        "{",
	})
	for path, want := range map[string]string{
		".":                        "booking.yaml:0 mail.yaml:0 room.yml:1",
		"consumers":                "booking.yaml:0 mail.yaml:0 room.yml:1",
		"consumers/mail.yaml":      "booking.yaml:0 mail.yaml:0",
		"consumers/room.test.yaml": "booking.yaml:0 room.yml:1",
		"sources":                  "booking.yaml:0",
		"drafts/trip.yaml":         "trip.yaml:0",
	} {
		checked, err := apply.Check(apply.CheckConfig{
			Paths: []string{filepath.Join(root, path)}, Sources: apply.Dir{Path: filepath.Join(root, "sources")},
		})
		require.NoError(t, err, path)
		var got []string
		for _, f := range checked.Files {
			got = append(got, fmt.Sprintf("%s:%d", filepath.Base(f.File), len(f.Cases)))
		}
		require.Equal(t, want, strings.Join(got, " "), path)
	}
	_, err := apply.Check(apply.CheckConfig{Paths: []string{t.TempDir()}})
	require.ErrorIs(t, err, apply.ErrNoFiles)
}

func TestCheck_ReportsEveryProblem(t *testing.T) {
	t.Parallel()
	const misspelledKeys = "retension: 90d\noutcomes: {base_url: 'https://example.com', url: /o, timout: 1s}"
	root := writeProject(t, map[string]string{
		"sources/a.yaml":              tableSource("booking"),
		"sources/b.yaml":              tableSource("booking"),
		"sources/trip.yaml":           sourceWithoutRules("trip") + misspelledKeys,
		"consumers/mail.yaml":         destination("mail", "booking", "/mail") + "after: rom\n",
		"consumers/room.yaml":         destination("room", "booking", "/rooms"),
		"consumers/room.test.yaml":    passingTests + "\nevnt: {}",
		"consumers/renamed.test.yaml": passingTests,
	})
	_, err := apply.Check(apply.CheckConfig{Paths: []string{root}})
	require.Error(t, err)
	require.Equal(t, `consumers/mail.yaml:9:8: after refers to unknown destination "rom" (did you mean "room"?)
consumers/renamed.test.yaml:1:1: the test file has no destination file consumers/renamed.yaml
consumers/room.test.yaml:3:1: unknown key "evnt" (did you mean "event"?)
sources/a.yaml:1:1: aggregate booking is also declared in sources/b.yaml
sources/b.yaml:1:1: aggregate booking is also declared in sources/a.yaml
sources/trip.yaml:3:1: unknown key "retension" (did you mean "retention"?)
sources/trip.yaml:4:54: unknown key "timout" in outcomes (did you mean "timeout"?)`, strings.ReplaceAll(err.Error(), root+"/", ""))
}

func TestCheck_RequiresSourceIfItSeesSources(t *testing.T) {
	t.Parallel()
	root := writeProject(t, map[string]string{
		"sources/booking.yaml": tableSource("booking"),
		"consumers/room.yaml":  destination("room", "bookings", "/rooms"),
	})
	_, err := apply.Check(apply.CheckConfig{Paths: []string{root}})
	require.ErrorContains(t, err, `no source declares the aggregate bookings (did you mean "booking"?)`)

	checked, err := apply.Check(apply.CheckConfig{Paths: []string{filepath.Join(root, "consumers")}})
	require.NoError(t, err)
	require.Len(t, checked.Files[0].Warnings, 1)
}
