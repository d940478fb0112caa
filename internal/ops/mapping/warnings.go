package mapping

import (
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/sources"
)

func (p *Report) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// warnOfOtherAggregates warns if no row is the source's own. A wrong aggregate_value looks the same as
// an aggregate type that has no events yet.
func (p *Report) warnOfOtherAggregates(spec *sources.Spec, rows []row) {
	if len(rows) == 0 || slices.ContainsFunc(rows, func(r row) bool { return r.Result != Skipped }) {
		return
	}
	others := distinct(rows, func(r row) string { return r.otherAggregate })
	if len(others) == 0 {
		p.warnf("the mapping was not checked, because it skips all recent rows")
		return
	}
	p.warnf("the mapping was not checked, because no recent row is an event of aggregate type %s (found %s); "+
		"if one of those is this source's, set aggregate_value to it", spec.AggregateValue, abridge(others, ", "))
}

// warnOfUnseenTypes warns of a create or cancel type that no row has, if a row has a type that could
// be the intended one.
func (p *Report) warnOfUnseenTypes(spec *sources.Spec) {
	seen := p.EventTypes
	named := slices.Concat(spec.CreatedBy, spec.CanceledBy)
	others := slices.DeleteFunc(slices.Clone(seen), func(eventType string) bool { return slices.Contains(named, eventType) })
	if len(others) == 0 {
		return
	}
	check := func(key string, eventTypes []string) {
		unseen := slices.DeleteFunc(slices.Clone(eventTypes), func(eventType string) bool { return slices.Contains(seen, eventType) })
		if len(unseen) > 0 {
			p.warnf("%s lists %s, which no recent row has (found %s); check the spelling and case",
				key, abridge(unseen, ", "), abridge(others, ", "))
		}
	}
	check("created_by", spec.CreatedBy)
	check("canceled_by", spec.CanceledBy)
}

// warnOfSharedIDs warns if different events have the same ID, as when fields.id selects the aggregate's.
func (p *Report) warnOfSharedIDs(events []row) {
	first := map[string]row{}
	for _, e := range events {
		other, seen := first[e.EventID]
		if !seen {
			first[e.EventID] = e
			continue
		}
		if other.Key != e.Key || other.EventType != e.EventType {
			p.warnf("different events have the ID %s, so only the first would be delivered; map fields.id to a unique value", e.EventID)
			return
		}
	}
}

// warnOfMissingFacts warns of a path into the payload that has no valid value in any create.
func (p *Report) warnOfMissingFacts(spec *sources.Spec, creates []row) {
	if len(creates) == 0 {
		return
	}
	for _, fact := range []struct {
		key   string
		field sources.Field
		value func(row) string
	}{
		{"currency", spec.Currency, func(r row) string { return r.facts.Currency }},
		{"amount", spec.Amount, func(r row) string { return r.facts.Amount }},
		{"customer", spec.Customer, func(r row) string { return r.facts.Customer }},
	} {
		if !fact.field.IsZero() && len(distinct(creates, fact.value)) == 0 {
			p.warnf("%s (%s) has no valid value in any recent create; its path starts at fields.payload", fact.key, fact.field)
		}
	}
}
