package simulation

import (
	"flag"
	"go/build"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/simulation/story"
	"github.com/ebbline/ebb/test/testkit"
)

var update = flag.Bool("update", false, "store the traces of the stories")

// playFile plays the story in a file, and then ends its orders.
func playFile(t *testing.T, s *Simulator, path string) Run {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	st, err := story.Parse(text)
	require.NoError(t, err)
	st.Moves = append(st.Moves, story.Move{Kind: story.Close})
	run, err := s.Play(t.Context(), st)
	require.NoError(t, err)
	return run
}

// storyName returns the name of the story in a file, or of the story that a trace belongs to.
func storyName(path string) string {
	return strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
}

func storyFiles(t *testing.T) []string {
	paths, err := filepath.Glob("testdata/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	return paths
}

// A story that is named after a promise has once broken it. Its header says what it proves, and its trace says what
// Ebb does now. The oracle accepts many endings, so only the trace shows that a story has taken another course.
func TestStories(t *testing.T) {
	s := newSimulator(t)
	for _, path := range storyFiles(t) {
		t.Run(storyName(path), func(t *testing.T) {
			run := playFile(t, s, path)
			if len(run.Failures) > 0 {
				t.Fatalf("%s\n%s", run.Failures[0].Signature, run)
			}

			tracePath := filepath.Join("testdata", "traces", storyName(path)+".txt")
			if *update {
				require.NoError(t, os.WriteFile(tracePath, []byte(run.Trace()), 0o600))
			}
			const advice = "to store the trace, run: go test ./test/simulation -run Stories -update"
			stored, err := os.ReadFile(tracePath)
			require.NoError(t, err, advice)
			require.Equal(t, string(stored), run.Trace(), advice)
		})
	}
}

func TestEachTraceHasAStory(t *testing.T) {
	paths, err := filepath.Glob("testdata/traces/*.txt")
	require.NoError(t, err)
	for _, path := range paths {
		assert.FileExists(t, filepath.Join("testdata", storyName(path)+".yaml"))
	}
}

// The comments that a search writes below the moves say what Ebb did then, so they mislead once the fault is fixed.
func TestEachStoryHasOnlyAHeader(t *testing.T) {
	nested, err := filepath.Glob("testdata/*/*.yaml")
	require.NoError(t, err)
	header := regexp.MustCompile(`^# \S`)
	generated := regexp.MustCompile(`(?m)^ +#.*|BROKEN.*`)
	for _, path := range slices.Concat(storyFiles(t), nested) {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		assert.True(t, header.Match(text), "begin %s with a comment of one sentence that says what it proves", path)
		assert.Empty(t, string(generated.Find(text)), "delete the generated comments of %s", path)
	}
}

// testdata/open is the list of known faults. TestSurvey still fails if it meets one, but TestMoney does not.
func TestOpenFaultsStillFail(t *testing.T) {
	paths, err := filepath.Glob("testdata/open/*.yaml")
	require.NoError(t, err)
	s := newSimulator(t)
	for _, path := range paths {
		assert.NotEmpty(t, playFile(t, s, path).Failures, "%s is fixed; move it to testdata", path)
	}
}

// The second database sees the seeds in reverse, so that nothing can depend on what an earlier story has left behind.
func TestSeedsRepeatIdentically(t *testing.T) {
	testkit.Slow(t)
	const seeds, orders = 20, 8
	var runs []Run
	first := newSimulator(t)
	for seed := range uint64(seeds) {
		run, err := first.Explore(t.Context(), seed, orders)
		require.NoError(t, err)
		runs = append(runs, run)
	}
	second := newSimulator(t)
	for _, run := range slices.Backward(runs) {
		again, err := second.Explore(t.Context(), run.Story.Seed, orders)
		require.NoError(t, err)
		require.Equal(t, run.String(), again.String())
	}
}

func TestPrintedStoryReplaysIdentically(t *testing.T) {
	testkit.Slow(t)
	s := newSimulator(t)
	run, err := s.Explore(t.Context(), 1, 10)
	require.NoError(t, err)
	printed, err := story.Parse([]byte(run.String()))
	require.NoError(t, err)
	replayed, err := s.Play(t.Context(), printed)
	require.NoError(t, err)
	require.Equal(t, run.Notes, replayed.Notes)
}

func TestOracleImportsNothingOfTheProduct(t *testing.T) {
	const module = "github.com/ebbline/ebb/"
	for _, dir := range []string{"money", "oracle", "story"} {
		pkg, err := build.ImportDir(dir, 0)
		require.NoError(t, err)
		for _, path := range pkg.Imports {
			if strings.HasPrefix(path, module) {
				assert.Equal(t, module+"test/simulation/story", path, "imported by %s", dir)
			}
		}
	}
}
