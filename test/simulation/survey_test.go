package simulation

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/test/testkit"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of the survey, or 0 for a random one")
	seeds     = flag.Int("seeds", 1, "the number of seeds, each of which has 30 orders")
	duration  = flag.Duration("for", 0, "search for this long, instead of a number of seeds")
	shrunk    = flag.String("shrink", "", "shrink only the failures whose signatures match this regular expression")
	reach     = flag.Bool("reach", false, "require the survey to reach every status, reason code and action")
	saveDir   = flag.String("save", "", "write the shrunk stories to this directory")
)

func TestMain(m *testing.M) { testkit.Main(m) }

func newSimulator(t *testing.T) *Simulator {
	t.Helper()
	s, err := Open(t.Context(), testkit.FreshDB(t, flow.Migrate), t.TempDir())
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

// survey is a search that continues after failures.
type survey struct {
	*Simulator
	seeds, orders int
	// elapsed does not include the time for shrinking.
	elapsed time.Duration
	faults  map[string]*fault
	reached map[string]bool
}

// fault counts the failures with one signature, and describes the first.
type fault struct {
	count int
	first string
}

func TestSurvey(t *testing.T) {
	s := survey{Simulator: newSimulator(t), faults: map[string]*fault{}, reached: map[string]bool{}}
	seed := *firstSeed
	if seed == 0 {
		seed = uint64(rand.Uint32())
	}
	t.Logf("starting at seed %d", seed)
	for s.elapsed < *duration || *duration == 0 && s.seeds < *seeds {
		s.explore(t, seed)
		seed++
	}
	t.Logf("%d seeds, %d orders in %s", s.seeds, s.orders, s.elapsed.Round(time.Second))
	for _, signature := range slices.Sorted(maps.Keys(s.faults)) {
		t.Errorf("%s: %d orders; %s", signature, s.faults[signature].count, s.faults[signature].first)
	}
	if *reach {
		checkReach(t, s.Simulator, s.reached)
	}
}

func (s *survey) explore(t *testing.T, seed uint64) {
	start := time.Now()
	run, err := s.Explore(t.Context(), seed, MaxOrders)
	if err != nil {
		t.Error(err)
	}
	s.elapsed += time.Since(start)
	s.seeds++
	s.orders += run.Orders
	maps.Copy(s.reached, run.Reached)
	for _, f := range run.Failures {
		if s.faults[f.Signature] == nil {
			s.faults[f.Signature] = &fault{first: s.reportFirst(t, run, f)}
		}
		s.faults[f.Signature].count++
	}
}

// reportFirst shrinks, prints and saves the first story with a signature. It returns what finding it took.
func (s *survey) reportFirst(t *testing.T, run Run, f Failure) string {
	found := fmt.Sprintf("first in seed %d, after %s and %d orders", run.Story.Seed, s.elapsed.Round(time.Second), s.orders)
	if !regexp.MustCompile(*shrunk).MatchString(f.Signature) {
		return found
	}
	t.Logf("shrinking %s of order %d in seed %d", f.Signature, f.Order, run.Story.Seed)
	short, err := s.Shrink(t.Context(), run, f)
	if err != nil {
		t.Errorf("shrink %s: %v", f.Signature, err)
		return found
	}
	found += fmt.Sprintf("; %d moves", len(short.Story.Moves))
	t.Logf("%s: %s\n%s", f.Signature, found, short)
	if *saveDir != "" {
		name := fmt.Sprintf("%s-%d.yaml", strings.ReplaceAll(f.Signature, "/", "-"), run.Story.Seed)
		require.NoError(t, os.MkdirAll(*saveDir, 0o750))
		require.NoError(t, os.WriteFile(filepath.Join(*saveDir, name), []byte(short.String()), 0o600))
	}
	return found
}
