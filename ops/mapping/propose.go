package mapping

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/sources"
)

// minAggregatesForOnce is the number of aggregates that must agree before "once" is proposed. With fewer,
// a second event is likely to be missing from the sample by chance.
const minAggregatesForOnce = 20

// maxProposedTypes keeps a file small if fields.type selects a value that differs in every row.
const maxProposedTypes = 20

// Proposal is a rule for unique_by. Rows can contradict a rule but never prove it, so someone who knows the
// service must verify it.
type Proposal struct {
	EventType string `json:"eventType"`
	// Rule is a JSONPath, "once" or "id".
	Rule string `json:"rule"`
	// Reason says what the rows show and what the rule does.
	Reason string `json:"reason"`
}

// ProposeUniqueBy proposes a rule for each event type that has none: first the creates, then the cancels, and
// then the other types in recent rows. It needs no rows, and treats an unreadable table or topic as empty.
//
// No proposal makes a repeat of a recent row whose payload differs from the first, or lacks a value in one.
func ProposeUniqueBy(ctx context.Context, cfg Config, spec *sources.Spec) []Proposal {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	r := newReader(cfg, spec)
	read := r.readTopic
	if spec.HasStream() {
		read = r.readTable
	}
	rows, _ := read(ctx) // Preview reports the error
	return propose(spec, distinctEvents(filter(rows, row.isEvent)))
}

func propose(spec *sources.Spec, events []row) []Proposal {
	proposed := *spec // with the proposals so far, because those for cancels depend on those for creates
	proposed.UniqueBy = map[string]sources.UniqueRule{}
	maps.Copy(proposed.UniqueBy, spec.UniqueBy)

	seenTypes := distinct(events, func(r row) string { return r.EventType })
	seenTypes = seenTypes[:min(len(seenTypes), maxProposedTypes)]
	var proposals []Proposal
	for _, eventType := range slices.Concat(spec.CreatedBy, spec.CanceledBy, seenTypes) {
		if _, declared := proposed.UniqueBy[eventType]; declared {
			continue
		}
		var rule sources.UniqueRule
		var reason string
		rows := ofType(events, eventType)
		switch {
		case slices.Contains(spec.CanceledBy, eventType):
			rule, reason = proposeForCancel(&proposed, rows)
		case slices.Contains(spec.CreatedBy, eventType):
			// The verb of a create matches names that identify no attempt: placeId in order.placed, for example.
			rule, reason = proposeForEvent(idRules("", rows), rows)
		default:
			rule, reason = proposeForEvent(idRules(verbOf(eventType), rows), rows)
		}
		proposed.UniqueBy[eventType] = rule
		proposals = append(proposals, Proposal{EventType: eventType, Rule: rule.String(), Reason: reason})
	}
	return proposals
}

// proposeForEvent proposes the rule for a create or a change, given its rows. It prefers the first of ids that fits.
func proposeForEvent(ids []sources.UniqueRule, rows []row) (rule sources.UniqueRule, reason string) {
	for _, rule := range ids {
		if fits(rule, rows) {
			return rule, "all recent rows have this ID; a retry must keep it"
		}
	}
	once := sources.UniqueRule{Once: true}
	aggregates := len(distinct(rows, func(r row) string { return r.Key }))
	if aggregates >= minAggregatesForOnce && fits(once, rows) {
		return once, fmt.Sprintf("none of %d recent aggregates has two that differ; a second one would be ignored", aggregates)
	}
	const effect = "equal payloads are one event, so a retry must not change a timestamp"
	if len(rows) == 0 {
		return wholePayload, "found no rows; " + effect
	}
	return wholePayload, "found no ID in recent rows; " + effect
}

// proposeForCancel proposes a rule that never ignores the cancel of a second attempt. Whole payloads do not
// qualify, because the cancels of two attempts often have the same one.
func proposeForCancel(spec *sources.Spec, rows []row) (rule sources.UniqueRule, reason string) {
	once := sources.UniqueRule{Once: true}
	if !spec.AllowsSecondAttempts() && fits(once, rows) {
		return once, "there is only one create to cancel"
	}
	for _, create := range spec.CreatedBy {
		rule := spec.UniqueBy[create]
		if rule.CanNameAttempt() && len(rows) > 0 && fits(rule, rows) {
			return rule, "all recent rows name the attempt that they cancel"
		}
	}
	return sources.UniqueRule{}, "compared by event ID only, so a repeated row would cancel the next attempt"
}

// fits reports whether every row has a value under the rule, and every repeat has the payload of the first row.
func fits(rule sources.UniqueRule, rows []row) bool {
	c := compare(rule, rows)
	return len(c.withoutValue) == 0 && len(c.differing) == 0
}

var (
	// idMember matches a name such as returnId or return_id, and captures what it identifies.
	idMember = regexp.MustCompile(`^([A-Za-z][A-Za-z0-9_]*?)(?:Id|ID|_id|Key|_key)$`)
	// lastWord matches the verb of an event type such as item.returned, ItemReturned or ITEM_RETURNED.
	lastWord = regexp.MustCompile(`(?:[A-Z]?[a-z]+|[A-Z]+)$`)
)

// verbOf returns the last word of an event type in lowercase.
func verbOf(eventType string) string { return strings.ToLower(lastWord.FindString(eventType)) }

// idRules returns rules for the top-level members whose names say that they identify the event: attemptId,
// idempotencyKey, or returnId if verb is "returned". Any other ID is too likely to be that of a customer or
// product, which two events can share, or of a message, which a retry replaces.
func idRules(verb string, rows []row) []sources.UniqueRule {
	if len(rows) == 0 {
		return nil
	}
	var members map[string]json.RawMessage
	_ = json.Unmarshal(rows[0].body, &members) // no members unless it is an object
	var rules []sources.UniqueRule
	for _, name := range slices.Sorted(maps.Keys(members)) {
		match := idMember.FindStringSubmatch(name)
		if match == nil {
			continue
		}
		subject := strings.ToLower(lastWord.FindString(match[1]))
		if subject != "attempt" && subject != "idempotency" && !shareStem(subject, verb) {
			continue
		}
		rule := pathRule("$." + name)
		if !repeatsEnvelope(rule.Path, rows) {
			rules = append(rules, rule)
		}
	}
	return rules
}

// shareStem reports whether two words start with the same four letters, as shipment and shipped do.
func shareStem(a, b string) bool {
	const stem = 4
	return len(a) >= stem && strings.HasPrefix(b, a[:stem])
}

// repeatsEnvelope reports whether a path selects each row's aggregate ID or event ID, which would only be
// another spelling of once or id.
func repeatsEnvelope(path sources.Field, rows []row) bool {
	for _, r := range rows {
		payload, _ := sources.ParseDocument(r.body) // null if invalid
		value, _ := path.Text(payload)
		if value != r.Key && value != r.EventID {
			return false
		}
	}
	return true
}
