package faults

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ebbline/ebb/test/harness"
)

var (
	enabled       = flag.Bool("faults", false, "run the tests of this package")
	firstSeed     = flag.Uint64("seed", 1, "`seed` of the first schedule; 0 picks one")
	scheduleCount = flag.Int("schedules", 3, "`number` of schedules, with consecutive seeds")
	overlap       = flag.Int("overlap", 2, "`number` of faults in a schedule")
	healthyFor    = flag.Duration("healthy", 10*time.Second, "`duration` of the healthy run")
	debeziumImage = flag.String("debezium", "", "stream the source with this Kafka Connect `image`; requires Docker on Linux")
	patience      = flag.Duration("patience", 5*time.Minute, "longest `duration` of a wait, which covers several of Ebb's deadlines in a row")
)

func TestMain(m *testing.M) {
	if url := os.Getenv(emailURLVariable); url != "" {
		fmt.Println(serveEmails(url))
		os.Exit(1)
	}
	if release := os.Getenv(releaseVariable); release != "" {
		if err := runRelease(release); err != nil {
			fmt.Println(err)
			os.Exit(1)
		}
		return
	}
	harness.Main(m)
}

func skipUnlessEnabled(t *testing.T) {
	t.Helper()
	if !*enabled {
		t.Skip("run it with: make faults")
	}
}

// TestG14_FaultTable runs each fault by itself.
func TestG14_FaultTable(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	for _, f := range table {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			run(t, schedule{faults: []fault{f}, turns: []int{0, 0}})
		})
	}
}

// TestOverlap runs seeded schedules of several faults.
func TestOverlap(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	first := cmp.Or(*firstSeed, rand.Uint64N(1_000_000))
	for i := range uint64(*scheduleCount) {
		seed := first + i
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			s := newSchedule(seed, *overlap)
			t.Logf("reproduce with -run Overlap -seed %d -schedules 1 -overlap %d: %s", seed, *overlap, s)
			run(t, s)
		})
	}
}

// TestHealthy takes bookings continuously, with routine maintenance in between. Status must never
// report a loss, and must be clean at the end.
func TestHealthy(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	in := startHealthy(t, schedule{})
	routine := []func(*installation) func(){commitSlowly, pruneDeliveredRows, eraseCustomer, expireReadRecords, addDestination}
	deadline := time.Now().Add(*healthyFor)
	for round := 0; time.Now().Before(deadline); round++ {
		end := routine[round%len(routine)](in)
		for range 10 {
			in.hotel.takeBookings()
		}
		in.readStatus()
		if end != nil {
			end()
		}
	}
	in.check(&operator{installation: in})
	t.Logf("%d bookings", len(in.hotel.bookings))
}

// schedule is an order in which faults begin and end.
type schedule struct {
	faults []fault
	// turns holds each index of faults twice: where the fault begins, and where it ends.
	turns []int
}

// newSchedule picks n faults that can be combined, and interleaves them.
func newSchedule(seed uint64, n int) (s schedule) {
	random := rand.New(rand.NewPCG(seed, 0))
	for _, i := range random.Perm(len(table)) {
		f := table[i]
		conflicts := func(other fault) bool { return f.group != "" && f.group == other.group }
		if len(s.faults) < n && !f.alone && !slices.ContainsFunc(s.faults, conflicts) {
			s.turns = append(s.turns, len(s.faults), len(s.faults))
			s.faults = append(s.faults, f)
		}
	}
	random.Shuffle(len(s.turns), func(i, j int) { s.turns[i], s.turns[j] = s.turns[j], s.turns[i] })
	return s
}

func (s schedule) String() string {
	var turns []string
	for i := range s.turns {
		turns = append(turns, s.describe(i))
	}
	return strings.Join(turns, "; ")
}

func (s schedule) begins(turn int) bool { return slices.Index(s.turns, s.turns[turn]) == turn }

func (s schedule) describe(turn int) string {
	name := s.faults[s.turns[turn]].name
	if s.begins(turn) {
		return "begin " + name
	}
	return "end " + name
}

// startHealthy returns an installation that has delivered its first bookings and reports nothing.
func startHealthy(t *testing.T, s schedule) *installation {
	in := newInstallation(t)
	in.harm = harmless
	for _, f := range s.faults {
		if f.prepare != nil {
			f.prepare(in)
		}
	}
	hasHistory := len(in.hotel.bookings) > 0
	in.start()
	if hasHistory {
		in.ebb.Run(0, "source", "backfill", "booking", "--none", "--reason", "the previous publisher has delivered them", "--yes")
	}
	in.hotel.takeBookings()
	in.waitFor("the first bookings were not delivered", in.wrongAccounts)
	in.waitFor("a new installation reports problems", func() string { return in.readStatus().objections() })
	return in
}

// run plays a schedule and checks the result.
func run(t *testing.T, s schedule) {
	in := startHealthy(t, s)
	in.overlapping = len(s.faults) > 1
	o := &operator{installation: in, began: time.Now()}
	for _, f := range s.faults {
		in.harm = min(in.harm, f.harm)
		o.destroyed |= f.destroys
		if f.correct != nil {
			o.corrections = append(o.corrections, f.correct)
		}
	}
	ends := make([]func(), len(s.faults))
	for turn, i := range s.turns {
		in.record("%s", s.describe(turn))
		if s.begins(turn) {
			ends[i] = s.faults[i].begin(in)
		} else if ends[i] != nil {
			ends[i]()
		}
		if turn < len(s.turns)-1 {
			in.hotel.takeBookings()
			in.record("bookings up to %s", in.hotel.bookings[len(in.hotel.bookings)-1].reference)
		}
	}
	in.check(o)
}
