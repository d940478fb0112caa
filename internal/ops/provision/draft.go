package provision

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/sources"
)

// FieldNames lists the keys of a source file's fields section.
var FieldNames = []string{"id", "key", "type", "payload", "aggregate", "version", "time", "traceparent"}

// Draft holds the content of a new source file. Its fields are the file's keys, as text.
type Draft struct {
	Aggregate, AggregateValue string
	Outbox                    sources.Outbox
	Topic, Format             string
	Fields                    map[string]string

	CreatedBy, CanceledBy, Ignore, Search  []string
	Amount, AmountUnit, Currency, Customer string
	// UniqueBy holds the rules that the user has chosen, by event type, and Proposals those for other types.
	UniqueBy  map[string]string
	Proposals []mapping.Proposal

	seenTypes []string
}

// Text returns the source file.
func (d *Draft) Text() []byte {
	var b strings.Builder
	set := func(key, value, example string) {
		if value != "" {
			fmt.Fprintf(&b, "%s: %s\n", key, value)
		} else if example != "" {
			fmt.Fprintf(&b, "# %s: %s\n", key, example)
		}
	}
	b.WriteString("# See docs/reference/source-files.md. `ebb up` reloads this file. Elsewhere, deploy it or run `ebb apply`.\n")
	set("aggregate", quote(d.Aggregate), "")
	set("aggregate_value", quote(d.AggregateValue), "")
	set("topic", quote(d.Topic), "")
	set("format", quote(d.Format), "")
	if d.Topic == "" {
		b.WriteString("outbox:\n")
		set("  database", quote(d.Outbox.Database), "")
		set("  table", quote(d.Outbox.Table), "")
		set("  rows", quote(d.Outbox.Rows), "")
	}
	if len(d.Fields) > 0 {
		b.WriteString("fields:\n")
	}
	for _, name := range FieldNames {
		set("  "+name, quoteField(d.Fields[name]), "")
	}
	b.WriteString("\n# The events that start and cancel an aggregate. All other events are changes.\n")
	for _, eventType := range d.seenTypes {
		fmt.Fprintf(&b, "#   seen in the table: %s\n", quote(eventType))
	}
	set("created_by", quoteList(d.CreatedBy), "EVENT_TYPE")
	set("canceled_by", quoteList(d.CanceledBy), "EVENT_TYPE")
	d.writeIgnore(&b)
	d.writeUniqueBy(&b)
	b.WriteString("\n# Values in the create event, for status, search and erasure.\n")
	currency := d.Currency
	if currency != "" && !strings.HasPrefix(currency, "$") && !strings.HasPrefix(currency, "{") {
		currency = "{const: " + quote(currency) + "}"
	}
	set("amount", quote(d.Amount), "$.total")
	set("amount_unit", quote(d.AmountUnit), "")
	set("currency", quoteField(currency), "$.currency")
	set("customer", quote(d.Customer), "$.customerId")
	set("search", quoteList(d.Search), "[$.reference]")
	b.WriteString("\n# Webhook for saga outcomes.\n# outcomes: { base_url: \"${env:SERVICE_URL}\", url: /outcomes }\n")
	return []byte(b.String())
}

// writeIgnore proposes the other types in the table, but only as a comment, because one of them may be a cancel.
func (d *Draft) writeIgnore(b *strings.Builder) {
	b.WriteString(`
# The event types that need no delivery. An event becomes a dead letter unless its type is a cancel,
# is listed here, or has a destination that subscribes to it.
`)
	if len(d.Ignore) > 0 {
		fmt.Fprintf(b, "ignore: %s\n", quoteList(d.Ignore))
		return
	}
	others := slices.DeleteFunc(slices.Clone(d.seenTypes), func(eventType string) bool {
		return slices.Contains(d.CreatedBy, eventType) || slices.Contains(d.CanceledBy, eventType)
	})
	// The list is only a comment, because a type that the table has may be a cancel.
	fmt.Fprintf(b, "# ignore: %s\n", cmp.Or(quoteList(others), "EVENT_TYPE"))
}

// writeUniqueBy writes a placeholder as a comment, because its type may need no rule. If it does, a check asks for one.
func (d *Draft) writeUniqueBy(b *strings.Builder) {
	b.WriteString(`
# When two rows of one aggregate are the same event, so that only the first causes calls: if they have equal
# values at a JSONPath ($ is the whole payload), always (once), or only if they have the same event ID (id).
# Creates and cancels need a rule, and so does every event that leads to a call other than a notice.
`)
	if len(d.UniqueBy) == 0 && !slices.ContainsFunc(d.Proposals, mapping.Proposal.HasRule) {
		b.WriteString("# ")
	}
	b.WriteString("unique_by:\n")
	for _, eventType := range slices.Sorted(maps.Keys(d.UniqueBy)) {
		fmt.Fprintf(b, "  %s: %s\n", quote(eventType), quote(d.UniqueBy[eventType]))
	}
	for _, p := range d.Proposals {
		if p.HasRule() {
			fmt.Fprintf(b, "  %s: %s # a proposal to verify: %s\n", quote(p.EventType), quote(p.Rule), p.Reason)
		} else {
			fmt.Fprintf(b, "  # %s: %s # %s\n", quote(p.EventType), sources.Placeholder, p.Reason)
		}
	}
	if len(d.UniqueBy) == 0 && len(d.Proposals) == 0 {
		b.WriteString("#   EVENT_TYPE: $.attemptId\n")
	}
}

var plainScalar = regexp.MustCompile(`^[A-Za-z_$][A-Za-z0-9_.$-]*$`)

// quote returns s as a YAML string. It returns "" for "".
func quote(s string) string {
	if s == "" || plainScalar.MatchString(s) && !slices.Contains([]string{"true", "false", "null"}, strings.ToLower(s)) {
		return s
	}
	return strconv.Quote(s)
}

func quoteField(s string) string {
	if strings.HasPrefix(s, "{const:") {
		return s
	}
	return quote(s)
}

func quoteList(items []string) string {
	quoted := make([]string, len(items))
	for i, item := range items {
		quoted[i] = quote(item)
	}
	if len(quoted) > 1 {
		return "[" + strings.Join(quoted, ", ") + "]"
	}
	return strings.Join(quoted, "")
}
