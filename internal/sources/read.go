package sources

import (
	"time"

	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// fileParser reads a file into spec, and then checks the rules between its keys.
type fileParser struct {
	*yamlfile.Reader
	root *yamlfile.Node
	spec *Spec
	// unreadable holds the key paths whose values have the wrong type or syntax.
	unreadable map[string]bool
}

func (p *fileParser) readDocument() {
	p.unreadable = map[string]bool{}
	s := p.spec
	m := p.Fields(p.root, "", "aggregate", "aggregate_value", "outbox", "topic", "format", "fields", "created_by", "canceled_by",
		"ignore", "operators_cancel", "cancel_after_pivot", "cancel_reason", "amount", "amount_unit", "currency", "customer",
		"unique_by", "search", "retention", "outcomes")
	s.Aggregate = p.scalar(m.Get("aggregate"), "aggregate")
	s.AggregateValue = p.scalar(m.Get("aggregate_value"), "aggregate_value")
	s.Outbox = p.outbox(m.Get("outbox"))
	s.ExternalTopic = p.scalar(m.Get("topic"), "topic")
	if n := m.Get("format"); n != nil {
		s.Format = yamlfile.Choice(p.Reader, n, "format", CloudEvents)
	}
	s.Fields = p.mapping(m.Get("fields"))
	s.CreatedBy = listOf(m.Get("created_by"), "created_by", p.scalar)
	s.CanceledBy = listOf(m.Get("canceled_by"), "canceled_by", p.scalar)
	s.createdByPos = yamlfile.KeyPos(m, "created_by")
	s.canceledByPos = yamlfile.KeyPos(m, "canceled_by")
	s.UniqueBy = p.uniqueBy(m.Get("unique_by"))
	s.Ignore = listOf(m.Get("ignore"), "ignore", p.scalar)
	s.OperatorsCancel = m.Get("operators_cancel") == nil || p.Boolean(m.Get("operators_cancel"), "operators_cancel")
	s.CancelAfterPivot = yamlfile.Choice(p.Reader, m.Get("cancel_after_pivot"), "cancel_after_pivot", "ask", "keep")
	s.CancelReason = p.field(m.Get("cancel_reason"), "cancel_reason")
	s.Amount = p.field(m.Get("amount"), "amount")
	s.AmountUnit = yamlfile.Choice(p.Reader, m.Get("amount_unit"), "amount_unit", Major, Minor)
	s.Currency = p.field(m.Get("currency"), "currency")
	s.Customer = p.field(m.Get("customer"), "customer")
	s.Search = listOf(m.Get("search"), "search", p.field)
	s.Retention = p.retention(m.Get("retention"))
	outcomes := m.Get("outcomes")
	s.DeclinesOutcomes = IsNone(outcomes)
	if !s.DeclinesOutcomes {
		s.Outcomes = outcomes
	}
}

// IsNone reports whether a section, which may be nil, is the word none.
func IsNone(section *yamlfile.Node) bool { return section != nil && section.Text == "none" }

func (p *fileParser) outbox(n *yamlfile.Node) *Outbox {
	if n == nil {
		return nil
	}
	m := p.Fields(n, "outbox", "database", "table", "rows", "failover")
	p.unreadable["outbox.table"] = n.Kind != yamlfile.Map
	o := &Outbox{Database: p.scalar(m.Get("database"), "outbox.database"), Table: p.scalar(m.Get("table"), "outbox.table")}
	if rows := m.Get("rows"); rows != nil {
		o.Rows = yamlfile.Choice(p.Reader, rows, "outbox.rows", "kept", "deleted")
	}
	if failover := m.Get("failover"); failover != nil {
		o.Failover = yamlfile.Choice(p.Reader, failover, "outbox.failover", "lossy", "lossless")
	}
	return o
}

func (p *fileParser) mapping(n *yamlfile.Node) Fields {
	m := p.Fields(n, "fields", "id", "key", "type", "payload", "aggregate", "version", "time", "traceparent")
	read := func(key string) Field { return p.field(m.Get(key), "fields."+key) }
	return Fields{
		ID: read("id"), Key: read("key"), Type: read("type"), Payload: read("payload"),
		Aggregate: read("aggregate"), Version: read("version"), Time: read("time"), TraceParent: read("traceparent"),
	}
}

// scalar returns a string, number or Boolean as it is written, or "" if n is nil or invalid.
func (p *fileParser) scalar(n *yamlfile.Node, keyPath string) string {
	if n == nil {
		return ""
	}
	if n.Kind == yamlfile.Number || n.Kind == yamlfile.Bool {
		return n.Text
	}
	text, ok := p.Text(n, keyPath)
	if !ok {
		p.unreadable[keyPath] = true
	}
	return text
}

// field returns the zero value if n is nil or invalid.
func (p *fileParser) field(n *yamlfile.Node, keyPath string) Field {
	switch {
	case n == nil:
		return Field{}
	case n.Kind == yamlfile.Map && len(n.Pairs) > 0:
		m := p.Fields(n, keyPath, "const")
		return Field{Const: p.scalar(m.Get("const"), keyPath+".const")}
	case n.Kind != yamlfile.String:
		p.addUnreadable(n, keyPath, "expected a name, a JSONPath or {const: VALUE}")
		return Field{}
	}
	f, err := ParseField(n.Text)
	if err != nil {
		p.addUnreadable(n, keyPath, err.Error())
	}
	return f
}

func (p *fileParser) retention(n *yamlfile.Node) time.Duration {
	if n == nil {
		return 0
	}
	value, err := timetext.ParseDuration(n.Text)
	if err != nil { // not quoted, because it may be a misplaced credential
		p.addUnreadable(n, "retention", "expected a duration such as 36h or 90d")
	}
	return value
}

func (p *fileParser) addUnreadable(n *yamlfile.Node, keyPath, message string) {
	p.unreadable[keyPath] = true
	p.Add(n.Pos, keyPath+": "+message, "")
}

// listOf reads a list that may be written as a single item.
func listOf[T any](n *yamlfile.Node, keyPath string, read func(*yamlfile.Node, string) T) []T {
	if n == nil {
		return nil
	}
	var items []T
	for _, item := range n.AsList() {
		items = append(items, read(item, keyPath))
	}
	return items
}
