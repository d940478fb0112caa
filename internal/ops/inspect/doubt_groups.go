package inspect

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// fewCalls is the most calls in doubt that an operator would rather look up one by one.
const fewCalls = 3

// offerSheet makes an answer sheet the first answer for a large group of calls in doubt.
func (f *Finding) offerSheet() {
	if !f.Impact.SuitsSheet() || f.Fix.Choice.IsZero() {
		return
	}
	name := f.Impact.Destination
	answer := suggest.WriteSheet(name, f.Impact.Filter.Direction).If("you can look them all up at " + name)
	answer = answer.WithNote("prints an answer sheet; fill it in, and pass it to `ebb saga answer`")
	f.Fix.Choice.Answers = append([]suggest.Answer{answer}, f.Fix.Choice.Answers...)
}

// SuitsSheet reports whether so many calls are parked in doubt that an operator should use an answer sheet.
func (im *Impact) SuitsSheet() bool {
	return im.inDoubt && im.Destination != "" && im.Aggregates > fewCalls
}

// sortDoubts reorders the findings about calls in doubt among themselves, into the order in which the calls run. An answer
// can put later steps in doubt, so in any other order, an operator would have to return to a destination.
func sortDoubts(ctx context.Context, definitions *sagastore.Definitions, findings []Finding) error {
	doubts := slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return !f.Impact.inDoubt })
	if len(doubts) < 2 {
		return nil
	}
	versions, err := definitions.Versions(ctx)
	if err != nil {
		return err
	}
	depths := dependencyDepths(sagastore.Latest(versions))
	turn := func(f Finding) int {
		depth := depths[f.Impact.Destination]
		if f.Impact.Filter.Direction == saga.Undo.String() { // after all calls, and in reverse
			return math.MaxInt - depth
		}
		return depth
	}
	slices.SortStableFunc(doubts, func(x, y Finding) int { return cmp.Compare(turn(x), turn(y)) })
	for i, f := range findings {
		if f.Impact.inDoubt {
			findings[i] = doubts[0]
			doubts = doubts[1:]
		}
	}
	return nil
}

// dependencyDepths returns, for each destination, the length of the longest chain of destinations that it runs after.
func dependencyDepths(latest map[string]*sagastore.Version) map[string]int {
	depths := map[string]int{}
	for range len(latest) { // no chain is longer
		for name, v := range latest {
			for _, earlier := range v.Rules.After {
				depths[name] = max(depths[name], depths[earlier]+1)
			}
		}
	}
	return depths
}
