package config

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// interval parses a per-second rate and returns the interval between calls.
func (p *fileParser) interval(n *yamlfile.Node, keyPath string) time.Duration {
	if n == nil {
		return 0
	}
	perSecond, ok := parseNumber(n.Text)
	if n.Kind != yamlfile.Number || !ok || perSecond.Sign() <= 0 {
		p.Add(n.Pos, fmt.Sprintf("%s must be a positive number, not %s", keyPath, yamlfile.Describe(n)),
			"use a value such as 50, or 0.5 for one call every two seconds")
		return 0
	}
	nanos := perSecond.Quo(big.NewRat(int64(time.Second), 1), perSecond)
	whole := new(big.Int).Quo(nanos.Num(), nanos.Denom())
	if whole.Sign() == 0 || !whole.IsInt64() || whole.Int64() > int64(24*time.Hour) {
		p.Add(n.Pos, keyPath+" is out of range", "use a rate between one call per day and 1000000000 per second")
		return 0
	}
	return time.Duration(whole.Int64())
}

// parseNumber returns the exact value of a JSON number, unless it is unreasonably long or large.
func parseNumber(text string) (*big.Rat, bool) {
	if i := strings.IndexAny(text, "eE"); !jsondoc.IsNumber(text) || len(text) > 1000 || i >= 0 && len(text)-i > len("e-999") {
		return nil, false
	}
	return new(big.Rat).SetString(text)
}

// names parses a name or a list of distinct names.
func (p *fileParser) names(n *yamlfile.Node, keyPath string, rule nameRule) []named {
	if n == nil {
		return nil
	}
	var out []named
	for _, item := range n.AsList() {
		text, ok := p.Text(item, keyPath)
		if !ok {
			continue
		}
		if !rule.valid(text) {
			p.Add(item.Pos, fmt.Sprintf("invalid name %q in %s", yamlfile.Truncate(text), keyPath), rule.hint)
			continue
		}
		if slices.ContainsFunc(out, func(o named) bool { return o.name == text }) {
			p.Add(item.Pos, fmt.Sprintf("%s lists %q twice", keyPath, text), "remove the duplicate")
			continue
		}
		out = append(out, named{text, item.Pos})
	}
	return out
}

// named is a name with its position in the file.
type named struct {
	name string
	pos  yamlfile.Pos
}

// nameRule validates the names given for a key.
type nameRule struct {
	valid func(string) bool
	hint  string
}

// nameLike returns the rule for plain identifiers, with example in its hint.
func nameLike(example string) nameRule {
	return nameRule{validName, "use letters, digits, - and _, starting with a letter, as in " + example}
}

// Event types and aggregates are named by the producing service, so any name that is valid in a
// record is accepted.
var (
	eventTypes = nameRule{validEventType, "use the published event type, such as OrderCreated: up to 200 bytes, no control characters"}
	aggregates = nameRule{
		regexp.MustCompile(`^[A-Za-z0-9._-]{1,200}$`).MatchString,
		"use the value of the outbox's aggregatetype column: letters, digits, ., _ and -",
	}
)

func validEventType(text string) bool {
	return text != "" && len(text) <= 200 && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

var namePattern = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_-]*$`)

func validName(text string) bool { return len(text) <= 63 && namePattern.MatchString(text) }
