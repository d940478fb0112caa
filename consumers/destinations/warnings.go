package destinations

import (
	"slices"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// Warnings returns the parser's warnings for s, plus those that depend on its source: the sample's
// schemas reveal unknown event types and fields.
func Warnings(s *config.Spec, known sources.Set) []config.Problem {
	source := known.Get(s.Aggregate)
	if sample := sources.Sample().Aggregate; s.Aggregate == sample && (source.Number == 0 || source.Removed) {
		return append(slices.Clone(s.Warnings), config.Problem{
			File: s.File, Line: 1, Column: 1, Message: "no source declares the aggregate " + sample + ", so this destination may receive no events",
			Suggestion: "set aggregate to the name of your source, or delete the file if it belongs to the sample",
		})
	}
	if !source.Sample {
		return s.Warnings
	}
	events := map[string][]string{}
	for _, m := range schemas.Messages() {
		if m.AggregateType == schemas.AggregateOrder {
			events[m.EventType] = m.Fields()
		}
	}
	return slices.Concat(s.Warnings, s.EventWarnings(events))
}
