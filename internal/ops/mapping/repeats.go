package mapping

import (
	"slices"

	"github.com/ebbline/ebb/internal/sources"
)

// wholePayload is the rule "$".
var wholePayload = pathRule("$")

// once is the rule "once".
var once = sources.UniqueRule{Once: true}

// pathRule returns the rule for a path that is known to be valid.
func pathRule(path string) sources.UniqueRule {
	field, _ := sources.ParseField(path)
	return sources.UniqueRule{Path: field}
}

// distinctEvents omits each row that has the event ID of an earlier one, as consumers do.
func distinctEvents(events []row) []row {
	seen := map[string]bool{}
	var out []row
	for _, e := range events {
		if !seen[e.EventID] {
			out = append(out, e)
		}
		seen[e.EventID] = true
	}
	return out
}

func ofType(events []row, eventType string) []row {
	return filter(events, func(r row) bool { return r.EventType == eventType })
}

// comparison is what a rule of unique_by makes of the rows of one event type.
type comparison struct {
	withoutValue []row
	repeats      []row
	// differing holds the repeats whose [content] is not that of the first row.
	differing []row
}

// compare applies a rule to rows of one event type, which are oldest first.
func compare(rule sources.UniqueRule, rows []row) comparison {
	type identity struct{ key, value string }
	firstRows := map[identity]row{}
	var c comparison
	for _, r := range rows {
		value, err := rule.Value(r.body)
		if err != nil {
			c.withoutValue = append(c.withoutValue, r)
			continue
		}
		if value == "" {
			continue
		}
		first, isRepeat := firstRows[identity{r.Key, value}]
		if !isRepeat {
			firstRows[identity{r.Key, value}] = r
			continue
		}
		c.repeats = append(c.repeats, r)
		if contentOf(first).text != contentOf(r).text {
			c.differing = append(c.differing, r)
		}
	}
	return c
}

// missedRepeats returns the rows of an event type that have the [content] of an earlier row of their aggregate, but
// that a rule takes for new events. events holds the rows of all types, oldest first.
//
// A create that follows a cancel starts afresh, because a second attempt may well look like the first.
func missedRepeats(rule sources.UniqueRule, eventType string, events []row) []row {
	c := compare(rule, ofType(events, eventType))
	stopped := eventIDs(slices.Concat(c.repeats, c.withoutValue))
	reopening := eventIDs(createsAfterCancel(events))
	contents := map[string][]string{} // by aggregate ID
	var missed []row
	for _, e := range events {
		if reopening[e.EventID] {
			delete(contents, e.Key)
		}
		if e.EventType != eventType {
			continue
		}
		text := contentOf(e).text
		if slices.Contains(contents[e.Key], text) && !stopped[e.EventID] {
			missed = append(missed, e)
		}
		contents[e.Key] = append(contents[e.Key], text)
	}
	return missed
}

// createsAfterCancel returns each create that is the first of its aggregate since a cancel.
func createsAfterCancel(events []row) []row {
	canceled := map[string]bool{}
	var creates []row
	for _, e := range events {
		if e.Result == Create && canceled[e.Key] {
			creates = append(creates, e)
		}
		if e.Result != Change {
			canceled[e.Key] = e.Result == Cancel
		}
	}
	return creates
}

func eventIDs(rows []row) map[string]bool {
	ids := map[string]bool{}
	for _, r := range rows {
		ids[r.EventID] = true
	}
	return ids
}

// warnOfUniqueBy warns of the rows that unique_by would park or ignore, and of those that it may fail to
// recognize as repeats.
func (p *Report) warnOfUniqueBy(spec *sources.Spec, events []row) {
	events = distinctEvents(events)
	var repeats []row
	for _, eventType := range distinct(events, func(r row) string { return r.EventType }) {
		rule := spec.UniqueBy[eventType]
		rows := ofType(events, eventType)
		c := compare(rule, rows)
		if len(c.withoutValue) > 0 {
			p.warnf("unique_by: %d of %d recent rows of %s have no value at %s (key %s), so an operator may have to decide "+
				"whether such a row is a repeat; the path starts at fields.payload",
				len(c.withoutValue), len(rows), eventType, rule, keysOf(c.withoutValue))
		}
		switch {
		case len(c.differing) > 0:
			p.warnf("unique_by (%s) ignores recent rows of %s as repeats although their payloads differ (key %s); "+
				"if they are separate events, use the path of an ID that tells them apart", rule, eventType, keysOf(c.differing))
		case len(c.repeats) > 0:
			p.warnf("unique_by (%s) ignores recent rows of %s that repeat an earlier payload (key %s); "+
				"if they are separate events, have the service add an ID that tells them apart", rule, eventType, keysOf(c.repeats))
		}
		missed := missedRepeats(rule, eventType, events)
		if len(missed) > 0 {
			p.warnf("recent rows of %s differ at most in a timestamp or a message ID (key %s), and %s; "+
				"if they are one event, its calls can be made twice, so %s",
				eventType, keysOf(missed), describeMiss(spec, eventType), adviseRule(rows))
		}
		repeats = slices.Concat(repeats, c.repeats, missed)
	}
	isRepeat := eventIDs(repeats)
	p.warnOfSecondAttempts(slices.DeleteFunc(events, func(r row) bool { return isRepeat[r.EventID] }))
}

// describeMiss says why the source takes rows of an event type for separate events.
func describeMiss(spec *sources.Spec, eventType string) string {
	rule, declared := spec.UniqueBy[eventType]
	if !declared {
		return "unique_by has no rule for them"
	}
	return "unique_by (" + rule.String() + ") takes them for separate events"
}

// warnOfSecondAttempts warns of creates that follow another of their aggregate without a cancel between them.
// events must have no repeats.
func (p *Report) warnOfSecondAttempts(events []row) {
	created := map[string]bool{}
	var attempts []row
	for _, e := range events {
		if e.Result == Change {
			continue
		}
		if e.Result == Create && created[e.Key] {
			attempts = append(attempts, e)
		}
		created[e.Key] = e.Result == Create
	}
	if len(attempts) > 0 {
		p.warnf("recent rows have a second create without a cancel (key %s), which runs if the first fails and needs action if it completes; "+
			"if it only repeats the first, correct unique_by, created_by or fields.key", keysOf(attempts))
	}
}

// keysOf lists the first few aggregate IDs of the rows.
func keysOf(rows []row) string {
	return abridge(distinct(rows, func(r row) string { return r.Key }), ", ")
}
