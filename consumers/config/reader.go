package config

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/jsondoc"
	"github.com/ebbline/ebb/internal/timetext"
)

// reader converts nodes to typed values. It accumulates problems so that a single pass reports them
// all.
type reader struct {
	file     string
	lines    []string
	problems []Problem
	catalog  *catalog
	anchors  map[string]*node
	forTests bool // the file holds test cases, not a destination
	aliased  int  // total size of expanded aliases
}

func (r *reader) add(pos Pos, message, suggestion string) {
	r.problems = append(r.problems, Problem{r.file, pos.Line, pos.Column, message, suggestion})
}

// fields checks that n is a mapping with only known keys and returns it. If n is nil or has the
// wrong type, it returns an empty mapping so that callers need not check. what is the key path used
// in messages, or "" for the top level.
func (r *reader) fields(n *node, keyPath string, known ...string) *node {
	r.catalog.mapping(keyPath, known)
	if n == nil {
		return &node{kind: kindMap}
	}
	if n.kind != kindMap {
		r.add(n.pos, fmt.Sprintf("%s must be a mapping, not %s", keyPath, n.kind), "allowed keys: "+strings.Join(known, ", "))
		return &node{kind: kindMap, pos: n.pos}
	}
	for _, p := range n.pairs {
		if !slices.Contains(known, p.key) {
			r.unknownKey(p, keyPath, known)
		}
	}
	return n
}

func (r *reader) unknownKey(p pair, keyPath string, known []string) {
	in := ""
	if keyPath != "" {
		in = " in " + keyPath
	}
	name := fmt.Sprintf(" %q", truncate(p.key))
	if (strings.HasPrefix(keyPath, "auth") || keyPath == "tls") && Nearest(p.key, known) == "" {
		name = "" // may be a misplaced credential
	}
	r.add(p.pos, "unknown key"+name+in, didYouMean(p.key, known))
}

func (r *reader) text(n *node, keyPath string) (string, bool) {
	if n == nil {
		return "", false
	}
	if n.kind != kindString {
		suggestion := ""
		if n.kind == kindNumber || n.kind == kindBool {
			suggestion = "quote it"
		}
		r.add(n.pos, fmt.Sprintf("%s must be a string, not %s", keyPath, n.kind), suggestion)
		return "", false
	}
	if n.text == "" {
		r.add(n.pos, keyPath+" is empty", "set a value, or remove the key")
		return "", false
	}
	return n.text, true
}

// choice parses one of the allowed values. The first is the default.
func choice[T ~string](r *reader, n *node, keyPath string, allowed ...T) T {
	words := make([]string, len(allowed))
	for i, a := range allowed {
		words[i] = string(a)
	}
	r.catalog.choice(keyPath, words)
	if n == nil {
		return allowed[0]
	}
	if n.kind != kindString {
		r.add(n.pos, fmt.Sprintf("%s must be a string, not %s", keyPath, n.kind), "allowed: "+strings.Join(words, ", "))
		return allowed[0]
	}
	if i := slices.Index(words, n.text); i >= 0 {
		return allowed[i]
	}
	r.add(n.pos, fmt.Sprintf("%s cannot be %q", keyPath, truncate(n.text)), didYouMean(n.text, words))
	return allowed[0]
}

// boolean parses a boolean that defaults to false.
func (r *reader) boolean(n *node, keyPath string) bool {
	r.catalog.value(keyPath, "Boolean, default `false`")
	switch {
	case n == nil:
		return false
	case n.kind != kindBool:
		r.add(n.pos, fmt.Sprintf("%s must be true or false, not %s", keyPath, describe(n)),
			fmt.Sprintf("use %s: true, or remove it", lastSegment(keyPath)))
		return false
	}
	return n.text == "true"
}

// integer parses an integer in the range [1, most].
func (r *reader) integer(n *node, keyPath string, fallback, maxValue int) int {
	r.catalog.value(keyPath, fmt.Sprintf("Integer from 1 to %d, default %d", maxValue, fallback))
	if n == nil {
		return fallback
	}
	value, err := strconv.Atoi(n.text)
	if n.kind != kindNumber || err != nil {
		r.add(n.pos, fmt.Sprintf("%s must be an integer, not %s", keyPath, describe(n)),
			fmt.Sprintf("example: %s: %d", lastSegment(keyPath), fallback))
		return fallback
	}
	if value < 1 || value > maxValue {
		r.add(n.pos, fmt.Sprintf("%s must be between 1 and %d, got %d", keyPath, maxValue, value),
			fmt.Sprintf("use %s: %d", lastSegment(keyPath), min(max(value, 1), maxValue)))
		return fallback
	}
	return value
}

func (r *reader) duration(n *node, keyPath string, fallback, low, high time.Duration) time.Duration {
	r.catalog.duration(keyPath, fallback, low, high)
	if n == nil {
		return fallback
	}
	if n.kind == kindNumber {
		r.add(n.pos, keyPath+" has no unit", fmt.Sprintf("add ms, s, m or h, as in %ss", truncate(n.text)))
		return fallback
	}
	value, err := timetext.ParseDuration(n.text)
	if n.kind != kindString || err != nil {
		r.add(n.pos, fmt.Sprintf("%s must be a duration, not %s", keyPath, describe(n)), "use a value such as 500ms, 5s, 10m, 2h or 1d")
		return fallback
	}
	if value < low || value > high {
		r.add(n.pos, fmt.Sprintf("%s must be between %s and %s, got %s", keyPath, low, high, value),
			fmt.Sprintf("use %s: %s", lastSegment(keyPath), min(max(value, low), high)))
		return fallback
	}
	return value
}

// interval parses a per-second rate and returns the interval between calls.
func (r *reader) interval(n *node, keyPath string) time.Duration {
	if n == nil {
		return 0
	}
	perSecond, ok := parseNumber(n.text)
	if n.kind != kindNumber || !ok || perSecond.Sign() <= 0 {
		r.add(n.pos, fmt.Sprintf("%s must be a positive number, not %s", keyPath, describe(n)),
			"use a value such as 50, or 0.5 for one call every two seconds")
		return 0
	}
	nanos := perSecond.Quo(big.NewRat(int64(time.Second), 1), perSecond)
	whole := new(big.Int).Quo(nanos.Num(), nanos.Denom())
	if whole.Sign() == 0 || !whole.IsInt64() || whole.Int64() > int64(24*time.Hour) {
		r.add(n.pos, keyPath+" is out of range", "use a rate between one call per day and 1000000000 per second")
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
func (r *reader) names(n *node, keyPath string, rule nameRule) []named {
	if n == nil {
		return nil
	}
	var out []named
	for _, item := range n.asList() {
		text, ok := r.text(item, keyPath)
		if !ok {
			continue
		}
		if !rule.valid(text) {
			r.add(item.pos, fmt.Sprintf("invalid name %q in %s", truncate(text), keyPath), rule.hint)
			continue
		}
		if slices.ContainsFunc(out, func(o named) bool { return o.name == text }) {
			r.add(item.pos, fmt.Sprintf("%s lists %q twice", keyPath, text), "remove the duplicate")
			continue
		}
		out = append(out, named{text, item.pos})
	}
	return out
}

// named is a name with its position in the file.
type named struct {
	name string
	pos  Pos
}

func describe(n *node) string {
	if n.kind == kindString || n.kind == kindNumber {
		return strconv.Quote(truncate(n.text))
	}
	return n.kind.String()
}

func lastSegment(keyPath string) string {
	return keyPath[strings.LastIndexAny(keyPath, ". ")+1:]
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

func validName(text string) bool {
	if text == "" || len(text) > 63 {
		return false
	}
	for i, c := range []byte(text) {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		other := c >= '0' && c <= '9' || c == '-' || c == '_'
		if !letter && (i == 0 || !other) {
			return false
		}
	}
	return true
}

// catalog records the keys of each mapping, and the type, default and range of each scalar, as the
// parser visits them. Tests check the reference against it and generate the JSON Schemas from it.
// A nil catalog records nothing.
type catalog struct {
	keys     map[string][]string // by the mapping's key path
	required map[string][]string // by the mapping's key path
	values   map[string]string   // by key path
}

func (c *catalog) require(keyPath string, keys []string) {
	if c != nil && c.required != nil {
		c.required[keyPath] = keys
	}
}

func (c *catalog) mapping(keyPath string, known []string) {
	if c != nil {
		c.keys[keyPath] = slices.Clone(known)
	}
}

// choice records the allowed values of a key. A key with only one value has no default.
func (c *catalog) choice(keyPath string, words []string) {
	if c != nil && len(words) > 1 {
		c.value(keyPath, "One of `"+words[0]+"` (default), `"+strings.Join(words[1:], "`, `")+"`")
	}
}

func (c *catalog) value(keyPath, text string) {
	if c != nil {
		c.values[keyPath] = text
	}
}

func (c *catalog) duration(keyPath string, fallback, low, high time.Duration) {
	if c != nil {
		text := fmt.Sprintf("Duration from %s to %s", formatDuration(low), formatDuration(high))
		if fallback >= low { // otherwise the default means "unset" and cannot be written
			text += ", default " + formatDuration(fallback)
		}
		c.value(keyPath, text)
	}
}

// formatDuration formats a duration without trailing zero units: 5m instead of 5m0s.
func formatDuration(d time.Duration) string {
	text := d.String()
	if days := d / (24 * time.Hour); days > 1 && d%(24*time.Hour) == 0 {
		return fmt.Sprintf("%dh", days*24)
	}
	if d >= time.Minute {
		text = strings.TrimSuffix(text, "0s")
	}
	if d >= time.Hour {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
