package destinations

import (
	"slices"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/schemas"
)

// Warnings returns the parser's warnings for s, plus warnings about unknown event types and fields.
func Warnings(s *config.Spec) []config.Problem {
	events := map[string][]string{}
	for _, m := range schemas.Messages() {
		if m.Topic == schemas.TopicOrder {
			events[m.EventType] = m.Fields()
		}
	}
	return slices.Concat(s.Warnings, s.EventWarnings(events))
}
