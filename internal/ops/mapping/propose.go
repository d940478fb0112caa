package mapping

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/sources"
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
	// Rule is a JSONPath, "once" or "id". It is empty if the rows support no rule, which is never so for a create.
	Rule string `json:"rule"`
	// Reason says what the rows show and what the rule does.
	Reason string `json:"reason"`
}

// HasRule reports whether the rows support a rule.
func (p Proposal) HasRule() bool { return p.Rule != "" }

// ProposeUniqueBy proposes a rule for each event type that has none: first the creates, then the cancels, and
// then the other types in recent rows. It needs no rows, and treats an unreadable table or topic as empty.
//
// No proposal makes a repeat of a recent row whose [content] differs from the first, or lacks a value in one.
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
		found := true
		rows := ofType(events, eventType)
		switch {
		case slices.Contains(spec.CanceledBy, eventType):
			rule, reason, found = proposeForCancel(&proposed, rows)
		case slices.Contains(spec.CreatedBy, eventType):
			rule, reason = proposeForCreate(eventType, events)
		default:
			rule, reason, found = proposeForChange(rows)
		}
		proposed.UniqueBy[eventType] = rule
		proposal := Proposal{EventType: eventType, Reason: reason}
		if found {
			proposal.Rule = rule.String()
		}
		proposals = append(proposals, proposal)
	}
	return proposals
}

const (
	reasonForID          = "all recent rows have this ID; a retry must keep it"
	effectOfWholePayload = "equal payloads are one event, so a retry must not change a timestamp"
	adviceForCancel      = "use the path of that ID, once if the create is once too, or id if the service never writes it twice"
)

func reasonForOnce(rows []row) string {
	return fmt.Sprintf("none of %d recent aggregates has two that differ; a second one would be ignored", countAggregates(rows))
}

func countAggregates(rows []row) int {
	return len(distinct(rows, func(r row) string { return r.Key }))
}

// proposeForCreate proposes the rule for a type of create, given the rows of all types. A create must have a rule. The last
// resort is the whole payload, because a repeat that it misses parks while the first create is in effect.
func proposeForCreate(eventType string, events []row) (rule sources.UniqueRule, reason string) {
	rows := ofType(events, eventType)
	if len(rows) == 0 {
		return wholePayload, "found no rows; " + effectOfWholePayload
	}
	if own, _ := fittingIDs(rows); len(own) > 0 {
		return own[0], reasonForID
	}
	missesRepeats := len(missedRepeats(wholePayload, eventType, events)) > 0
	happensOnce := fits(once, rows) && len(createsAfterCancel(events)) == 0
	switch {
	case happensOnce && missesRepeats:
		return once, "recent rows repeat it with a new timestamp or message ID; a second attempt would need an operator"
	case happensOnce && countAggregates(rows) >= minAggregatesForOnce:
		return once, reasonForOnce(rows)
	case missesRepeats:
		return wholePayload, "a create needs a rule, but this one misses recent repeats; " + adviseRule(rows)
	}
	return wholePayload, "found no ID in recent rows; " + effectOfWholePayload
}

// proposeForChange proposes the rule for a change, given its rows. It reports false unless they have an ID for the event,
// because any other rule may drop one: $ the second of two equal returns, and once a second parcel.
func proposeForChange(rows []row) (rule sources.UniqueRule, reason string, found bool) {
	if own, _ := fittingIDs(rows); len(own) > 0 {
		return own[0], reasonForID, true
	}
	return sources.UniqueRule{}, "found no ID of the event in recent rows; " + adviseRule(rows), false
}

// adviseRule says how to recognize repeats without comparing whole payloads, given the rows of their event type.
func adviseRule(rows []row) string {
	own, others := fittingIDs(rows)
	if len(own) > 0 {
		return "use the rule " + own[0].String()
	}
	advice := "use the path of an ID that a retry keeps"
	if len(others) > 0 {
		var paths []string
		for _, rule := range others {
			paths = append(paths, rule.String())
		}
		advice += " (candidates: " + abridge(paths, ", ") + ")"
	}
	if fits(once, rows) {
		return advice + ", or once if it happens once per aggregate"
	}
	return advice + ", or have the service add one"
}

// proposeForCancel proposes a rule that never ignores the cancel of a second attempt. Whole payloads do not
// qualify, because the cancels of two attempts often have the same one. It reports false if no rule recognizes a repeat,
// which would cancel the next attempt.
func proposeForCancel(spec *sources.Spec, rows []row) (rule sources.UniqueRule, reason string, found bool) {
	if !spec.AllowsSecondAttempts() && fits(once, rows) {
		return once, "there is only one create to cancel", true
	}
	for _, create := range spec.CreatedBy {
		rule := spec.UniqueBy[create]
		if rule.CanNameAttempt() && spec.SeparatesAttempts(rule) && len(rows) > 0 && fits(rule, rows) {
			return rule, "all recent rows name the attempt that they cancel", true
		}
	}
	return sources.UniqueRule{}, "found no ID of the attempt in recent rows; " + adviceForCancel, false
}

// fits reports whether every row has a value under the rule, and every repeat has the [content] of the first row.
func fits(rule sources.UniqueRule, rows []row) bool {
	c := compare(rule, rows)
	return len(c.withoutValue) == 0 && len(c.differing) == 0
}

var (
	// idPath matches a path such as $.returnId, $.data.return_id or $.return.id, and captures the part before "id".
	idPath = regexp.MustCompile(`^(.*[A-Za-z0-9])(?:Id|ID|[_.]id|Key|_key)$`)
	// eventMember matches the path of a member of the event itself, unlike $.payment.idempotencyKey.
	eventMember = regexp.MustCompile(`^\$(\.(data|payload|meta|metadata))*\.\w+$`)
	// plainName matches the name of a member that needs no quotes in a path.
	plainName = regexp.MustCompile(`^[A-Za-z_]\w*$`)
	// lastWord matches the last word of a name such as item.returned, ItemReturned or ITEM_RETURNED.
	lastWord = regexp.MustCompile(`(?:[A-Z]?[a-z]+|[A-Z]+)$`)
)

// lastWordOf returns the last word of a name in lowercase. For an event type, that is its verb.
func lastWordOf(name string) string { return strings.ToLower(lastWord.FindString(name)) }

// fittingIDs returns a rule for each ID that fits the rows of an event type, of which there must be at least one.
//
// own holds the IDs whose names say that they identify the event. The others are too likely to be those of a
// customer or a product, which two events can share, so only a person can choose among them.
func fittingIDs(rows []row) (own, others []sources.UniqueRule) {
	payload := decode(rows[0].body)
	removeVolatile(payload, rows[0].EventID)
	for _, path := range memberPaths("$", payload) {
		if !slices.Contains(idWords, lastWordOf(path)) {
			continue
		}
		rule := pathRule(path)
		if repeatsEnvelope(rule.Path, rows) || !fits(rule, rows) {
			continue
		}
		if identifiesEvent(path, rows[0]) && !namesSharedObject(rule, rows) {
			own = append(own, rule)
		} else {
			others = append(others, rule)
		}
	}
	return own, others
}

// memberPaths returns the paths of an object's members, followed by those of the objects within it.
func memberPaths(path string, value any) []string {
	members, _ := value.(map[string]any)
	var paths, nested []string
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if plainName.MatchString(name) {
			paths = append(paths, path+"."+name)
			nested = append(nested, memberPaths(path+"."+name, members[name])...)
		}
	}
	return slices.Concat(paths, nested)
}

// identifiesEvent reports whether a path is named like the ID of a row's event: attemptId, idempotencyKey, or
// returnId in item.returned.
func identifiesEvent(path string, r row) bool {
	match := idPath.FindStringSubmatch(path)
	if match == nil {
		return false
	}
	subject := lastWordOf(match[1])
	switch subject {
	case "idempotency":
		return eventMember.MatchString(path)
	case "attempt": // in a change, it names the create, which two changes share
		return r.Result != Change
	}
	// The verb of a create matches names that identify no attempt: placeId in order.placed, for example.
	return r.Result != Create && shareStem(subject, lastWordOf(r.EventType))
}

// namesSharedObject reports whether a rule selects the ID of a nested object that several aggregates have in common,
// such as the carrier at $.shipping.id.
func namesSharedObject(rule sources.UniqueRule, rows []row) bool {
	values := distinct(rows, func(r row) string {
		value, _ := rule.Value(r.body) // the rule fits
		return value
	})
	return !eventMember.MatchString(rule.String()) && len(values) < countAggregates(rows)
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
