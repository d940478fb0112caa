package sources

import (
	"encoding/json"
	"fmt"
	"math/big"
	"strings"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// The values of unique_by that are not paths.
const (
	UniqueOnce = "once" // all rows of an aggregate and type are the same event
	UniqueID   = "id"   // rows are the same event only if they have the same event ID
)

// Placeholder stands for a rule that the user has yet to choose. It is not a valid rule.
const Placeholder = "RULE"

// UniqueRule says when two rows of one aggregate and event type are the same event. The zero value
// compares only their event IDs.
type UniqueRule struct {
	// Once indicates that the rows are always the same event.
	Once bool
	// Path selects the payload value that the same event has in every row. It is unset for once and id.
	Path Field
	// Pos is the position of the event type in the file.
	Pos yamlfile.Pos
}

// String returns the rule as it is written in a file.
func (r UniqueRule) String() string {
	switch {
	case r.Once:
		return UniqueOnce
	case r.Path.IsZero():
		return UniqueID
	}
	return r.Path.String()
}

// CanNameAttempt reports whether the rule selects a value that a create and its cancel can share. The whole payload
// is no such value.
func (r UniqueRule) CanNameAttempt() bool { return !r.Path.IsZero() && r.String() != "$" }

// Value returns a text that is equal for two rows if and only if the rule makes them the same event.
// It returns "" if the rule compares only event IDs. body is the JSON payload, and is read only if the
// rule is a path.
//
// The text includes the rule, so values of different rules never match. It ignores the differences that
// converters introduce: white space, escapes, member order, number notation and omitted null members. An
// ID is the same whether it is written as 17 or "17". Stores keep hashes of the text, so its format must
// not change.
//
// Value returns an error if the path selects nothing, null or an empty string, or if body is not JSON. The
// error never includes payload data.
func (r UniqueRule) Value(body []byte) (string, error) {
	if r.Once {
		return UniqueOnce, nil
	}
	if r.Path.IsZero() {
		return "", nil
	}
	payload, err := ParseDocument(body)
	if err != nil {
		return "", fmt.Errorf("unique_by: the event has no value at %s, because its payload is %w", r.Path, err)
	}
	value := r.Path.selectIn(payload)
	if value == nil || value == "" {
		return "", fmt.Errorf("unique_by: the event has no value at %s", r.Path)
	}
	value = Canonical(value)
	if number, ok := value.(json.Number); ok {
		value = number.String()
	}
	text, err := json.Marshal(value) // sorts the members of objects
	if err != nil {
		return "", fmt.Errorf("unique_by: the value at %s cannot be compared", r.Path)
	}
	return r.Path.Path.String() + "=" + string(text), nil
}

// Canonical returns a copy of a JSON value without null members, and with one spelling for equal numbers.
// The value's numbers must be of type json.Number.
func Canonical(value any) any {
	switch v := value.(type) {
	case map[string]any:
		members := make(map[string]any, len(v))
		for name, member := range v {
			if member != nil {
				members[name] = Canonical(member)
			}
		}
		return members
	case []any:
		items := make([]any, len(v))
		for i, item := range v {
			items[i] = Canonical(item)
		}
		return items
	case json.Number:
		return canonicalNumber(v)
	}
	return value
}

// maxPadding is the most zeros that canonicalNumber writes out. Without a limit, the 11 bytes of
// 1e999999999 would become a gigabyte.
const maxPadding = 100

// canonicalNumber returns the same spelling for all equal numbers: 30, 30.00 and 3e1 become 30. It uses an
// exponent for fractions and for very large integers, so 12.50 becomes 125e-1.
func canonicalNumber(n json.Number) json.Number {
	mantissa, exponentText, hasExponent := strings.Cut(strings.ToLower(n.String()), "e")
	exponent := new(big.Int)
	if hasExponent {
		exponent.SetString(exponentText, 10) // the decoder has checked the syntax
	}
	unsigned, negative := strings.CutPrefix(mantissa, "-")
	whole, fraction, _ := strings.Cut(unsigned, ".")
	digits := strings.TrimLeft(whole+fraction, "0")
	if digits == "" {
		return "0"
	}
	significant := strings.TrimRight(digits, "0")
	trailingZeros := len(digits) - len(significant)
	exponent.Add(exponent, big.NewInt(int64(trailingZeros-len(fraction))))
	if negative {
		significant = "-" + significant
	}
	if exponent.Sign() >= 0 && exponent.Cmp(big.NewInt(maxPadding)) <= 0 {
		return json.Number(significant + strings.Repeat("0", int(exponent.Int64())))
	}
	return json.Number(significant + "e" + exponent.String())
}

// uniqueBy reads the unique_by section.
func (p *fileParser) uniqueBy(n *yamlfile.Node) map[string]UniqueRule {
	if n == nil {
		return nil
	}
	if n.Kind != yamlfile.Map {
		p.addUnreadable(n, "unique_by", "expected a mapping from event types to rules, as in { order.placed: $.attemptId }")
		return nil
	}
	rules := map[string]UniqueRule{}
	for _, entry := range n.Entries() {
		rule := p.uniqueRule(entry.Value, "unique_by."+entry.Key)
		rule.Pos = yamlfile.KeyPos(n, entry.Key)
		rules[entry.Key] = rule
	}
	return rules
}

func (p *fileParser) uniqueRule(n *yamlfile.Node, keyPath string) UniqueRule {
	if n.Kind == yamlfile.String {
		switch {
		case n.Text == UniqueOnce:
			return UniqueRule{Once: true}
		case n.Text == UniqueID:
			return UniqueRule{}
		case strings.HasPrefix(n.Text, "$") && !strings.HasPrefix(n.Text, RecordKey):
			return UniqueRule{Path: p.field(n, keyPath)}
		case n.Text == Placeholder:
			p.addUnreadable(n, keyPath, "replace the placeholder "+Placeholder+" with once, id or a path into the payload, such as $.returnId")
			return UniqueRule{}
		}
	}
	p.addUnreadable(n, keyPath, "expected once, id or a path into the payload, such as $.returnId")
	return UniqueRule{}
}
