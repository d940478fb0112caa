package simulation

import (
	"cmp"
	"context"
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

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/simulation/story"
	"github.com/ebbline/ebb/test/testkit"
)

var moneySeeds = flag.Int("money-seeds", 24, "the number of seeds of TestMoney, each of which has 24 orders or more")

// providerSeeds says that every fourth seed also has a story that changes conditions.
const providerSeeds = 4

// ending is a way in which an order of an example ends wrong: a signature, with the causes that a shrunk story needs.
type ending struct {
	Failure
	// isKnown is set for an ending that has a story in testdata.
	isKnown bool
	// count is the number of orders that have ended so, and first says when the first one did.
	count int
	first string
}

func (e *ending) String() string { return e.Signature + " after " + strings.Join(e.Causes, ", ") }

// explains reports whether a failure has the ending's signature and all of its causes. It may have others too.
func (e *ending) explains(f Failure) bool { return f.Signature == e.Signature && e.hasCausesIn(f) }

func (e *ending) hasCausesIn(f Failure) bool {
	return !slices.ContainsFunc(e.Causes, func(cause string) bool { return !slices.Contains(f.Causes, cause) })
}

// moneySurvey is a search with the shipped files that continues after failures.
type moneySurvey struct {
	*Simulator
	seeds, orders int
	// elapsed does not include the time for shrinking.
	elapsed time.Duration
	endings []*ending
	reached map[string]bool
}

// An ordinary order of each example ends right, which also shows that the providers understand the shipped files.
func TestExamplesEndRight(t *testing.T) {
	s := newSimulator(t)
	order := story.Call{Order: 1}
	moves := []story.Move{
		{Kind: story.Place, What: story.DeclinedCard, Call: order},
		{Kind: story.Calm},
		{Kind: story.Place, What: story.SecureCard, Call: order},
		{Kind: story.Wait, For: 2 * time.Minute},
		{Kind: story.Authenticate, Call: order},
		{Kind: story.Change, Call: order},
		{Kind: story.Ship, What: story.Parcel, Call: order},
		{Kind: story.Return, Call: order},
		{Kind: story.Cancel, Call: order},
		{Kind: story.Close},
	}
	accounts := map[string]string{
		story.ChangeOrder:      "held 0, captured 7950, refunded 1250, labels [CH]",
		story.PartialShipments: "held 0, captured 1250, refunded 1250, labels [DE]",
		story.RefundRemainder:  "held 0, captured 5450, refunded 5450, labels [DE]",
	}
	for _, example := range story.Examples {
		run, err := s.Play(t.Context(), story.Story{Seed: 1, Example: example, Moves: moves})
		require.NoError(t, err)
		assert.Empty(t, run.Failures, "%s", run)
		assert.False(t, run.Reached["status needs-action"], "%s", run)
		assert.Contains(t, run.Trace(), cmp.Or(accounts[example], "held 0, captured 5450, refunded 1250, labels [DE]"))
	}
}

func TestPrintedCheckoutReplaysIdentically(t *testing.T) {
	testkit.Slow(t)
	s := newSimulator(t)
	run, err := s.ExploreCheckout(t.Context(), 1)
	require.NoError(t, err)
	printed, err := story.Parse([]byte(run.String()))
	require.NoError(t, err)
	replayed, err := s.Play(t.Context(), printed)
	require.NoError(t, err)
	require.Equal(t, run.String(), replayed.String())
}

// TestMoney fails for a wrong ending, unless a story in testdata/open or testdata/limits has its causes.
func TestMoney(t *testing.T) {
	testkit.Slow(t)
	s := moneySurvey{Simulator: newSimulator(t), reached: map[string]bool{}}
	s.readKnownEndings(t)
	seed := *firstSeed
	if seed == 0 {
		seed = uint64(rand.Uint32())
	}
	t.Logf("starting at seed %d", seed)
	for s.elapsed < *duration || *duration == 0 && s.seeds < *moneySeeds {
		s.explore(t, seed, s.ExploreCheckout)
		s.explore(t, seed, s.ExploreVariant)
		if seed%providerSeeds == 0 {
			s.explore(t, seed, s.ExploreProviders)
		}
		s.seeds++
		seed++
	}
	t.Logf("%d seeds, %d orders in %s", s.seeds, s.orders, s.elapsed.Round(time.Second))
	if *reach { // any refusal is normal, so a broken driver would otherwise pass by doing nothing
		assert.Subset(t, slices.Collect(maps.Keys(s.reached)), []string{
			"deploy", "deploy with " + story.Typo, "deploy with " + story.Conflict, "deploy with " + story.Forgotten,
			"connect with " + story.NewCredential, "connect with " + story.NewAddress,
			"replay resend", "action compensate", "action retry",
			"providers " + story.ByCurrency, "providers " + story.SecondOff, "choose old", "choose new",
			"example " + story.Prepaid, "example " + story.StoreCredit, "example " + story.Fees,
			"callback authorize", "reverse authorize", "reverse refund", "action accept-conflict",
		})
		assert.True(t, s.reached["action without response"])
	}
	for _, e := range s.endings {
		switch {
		case e.isKnown:
			t.Logf("known: %s: %d orders; %s", e, e.count, cmp.Or(e.first, "not met"))
		case s.hasKnownCause(e.Failure):
			t.Logf("new, with a known cause: %s: %d orders; %s", e, e.count, e.first)
		default:
			t.Errorf("%s: %d orders; %s", e, e.count, e.first)
		}
	}
}

// hasKnownCause reports whether a failure has the causes of a known ending. One fault can have several signatures: a
// partial deployment may leave an order without its payment, or without its label.
func (s *moneySurvey) hasKnownCause(f Failure) bool {
	return slices.ContainsFunc(s.endings, func(e *ending) bool { return e.isKnown && len(e.Causes) > 0 && e.hasCausesIn(f) })
}

func (s *moneySurvey) readKnownEndings(t *testing.T) {
	paths, err := filepath.Glob("testdata/*/M-*.yaml")
	require.NoError(t, err)
	for _, path := range paths {
		run := playFile(t, s.Simulator, path)
		if assert.NotEmpty(t, run.Failures, "%s now ends right; move it to testdata", path) {
			s.endings = append(s.endings, &ending{Failure: run.Failures[0], isKnown: true})
		}
	}
}

func (s *moneySurvey) explore(t *testing.T, seed uint64, play func(context.Context, uint64) (Run, error)) {
	start := time.Now()
	run, err := play(t.Context(), seed)
	if err != nil {
		t.Error(err)
	}
	s.elapsed += time.Since(start)
	s.orders += run.Orders
	maps.Copy(s.reached, run.Reached)
	for _, f := range run.Failures {
		e := s.endingOf(t, run, f)
		if e.count == 0 {
			e.first = fmt.Sprintf("first in seed %d, after %d orders", seed, s.orders)
		}
		e.count++
	}
}

// endingOf returns the ending that explains a failure. If there is none yet, it shrinks, prints and saves the story.
func (s *moneySurvey) endingOf(t *testing.T, run Run, f Failure) *ending {
	if e := s.explanation(f); e != nil {
		return e
	}
	e := &ending{Failure: f}
	if regexp.MustCompile(*shrunk).MatchString(f.Signature) {
		short, err := s.Shrink(t.Context(), run, f)
		require.NoError(t, err)
		i := slices.IndexFunc(short.Failures, func(other Failure) bool { return other.Signature == f.Signature })
		require.GreaterOrEqual(t, i, 0, "%s of seed %d does not repeat", f.Signature, run.Story.Seed)
		e.Failure = short.Failures[i]
		if earlier := s.explanation(e.Failure); earlier != nil {
			return earlier
		}
		t.Logf("%s:\n%s", e, short)
		saveEnding(t, e, short)
	}
	s.endings = append(s.endings, e)
	return e
}

// explanation returns the first ending that explains a failure, or nil.
func (s *moneySurvey) explanation(f Failure) *ending {
	for _, e := range s.endings {
		if e.explains(f) {
			return e
		}
	}
	return nil
}

func saveEnding(t *testing.T, e *ending, short Run) {
	if *saveDir == "" {
		return
	}
	name := strings.Join(append([]string{e.Signature}, e.Causes...), "-")
	name = strings.NewReplacer("/", "-", " ", "-", ".", "-").Replace(name)
	require.NoError(t, os.MkdirAll(*saveDir, 0o750))
	require.NoError(t, os.WriteFile(filepath.Join(*saveDir, name+".yaml"), []byte(short.String()), 0o600))
}
