package render

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"

	pathspec "github.com/theory/jsonpath/spec"

	"github.com/ebbline/ebb/consumers/config"
)

type kind uint8

const (
	kindNull kind = iota
	kindBool
	kindNumber
	kindText
	kindObject
	kindArray
)

func (k kind) String() string {
	return [...]string{"null", "a boolean", "a number", "a string", "an object", "an array"}[k]
}

// node is a JSON value with its original bytes, so that numbers and key order are preserved.
type node struct {
	kind    kind
	invalid bool // invalid or truncated, in whole or in part
	raw     []byte
	at      int // offset of raw in the document
	members []member
	items   []node
}

type member struct {
	name  []byte // without quotes and escapes
	value node
}

// initialMembers is the expected number of members of an object.
const initialMembers = 8

// document is a lazily parsed JSON document.
type document struct {
	data  []byte
	parse func([]byte) *node
	read  bool
	root  *node
}

// node returns the document's root, or nil if it cannot be parsed.
func (d *document) node() *node {
	if !d.read {
		d.read = true
		if d.parse != nil {
			d.root = d.parse(d.data)
		}
	}
	return d.root
}

// parseDocument parses one JSON document. It returns nil for anything else, including bytes that
// are not UTF-8.
func parseDocument(data []byte) *node {
	if !utf8.Valid(data) {
		return nil
	}
	if n := parse(scanner{data: data}); !n.invalid {
		return &n
	}
	return nil
}

// parseResponse parses as much of a truncated or partly invalid response as possible. It returns
// nil if no field is readable.
func parseResponse(data []byte) *node {
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	n := parse(scanner{data: data, checkUTF8: !utf8.Valid(data)})
	if n.invalid && len(n.members)+len(n.items) == 0 {
		return nil
	}
	return &n
}

func parse(s scanner) node {
	n := s.value()
	if s.peek(); s.pos < len(s.data) {
		n.invalid = true
	}
	return n
}

// maxDepth matches the nesting limit of encoding/json.
const maxDepth = 10000

// scanner parses JSON in one pass. A value is broken unless json.Valid accepts it.
type scanner struct {
	data         []byte
	pos          int
	depth        int
	bad          bool // unrecoverable syntax error
	invalidCount int  // number of invalid values
	checkUTF8    bool
}

// peek returns the next non-whitespace byte, or 0 at the end of input.
func (s *scanner) peek() byte {
	for ; s.pos < len(s.data); s.pos++ {
		switch c := s.data[s.pos]; c {
		case ' ', '\t', '\r', '\n':
		default:
			return c
		}
	}
	return 0
}

func (s *scanner) value() node {
	var n node
	first := s.peek()
	start, invalidCount := s.pos, s.invalidCount
	switch first {
	case '{':
		n = s.object()
	case '[':
		n = s.array()
	case '"':
		s.text()
		n.kind = kindText
	default:
		n.kind = s.word()
	}
	n.raw, n.at = s.data[start:s.pos], start
	n.invalid = s.bad || s.invalidCount > invalidCount
	return n
}

func (s *scanner) object() node {
	n := node{kind: kindObject}
	s.open()
	for s.more(len(n.members) == 0, '}') {
		name, ok := s.name()
		if !ok {
			s.bad = true
			break
		}
		if n.members == nil {
			n.members = make([]member, 0, initialMembers)
		}
		n.members = append(n.members, member{name, s.value()})
	}
	return n
}

func (s *scanner) array() node {
	n := node{kind: kindArray}
	s.open()
	for s.more(len(n.items) == 0, ']') {
		n.items = append(n.items, s.value())
	}
	return n
}

func (s *scanner) open() {
	s.pos++
	s.depth++
	s.bad = s.bad || s.depth > maxDepth
}

// more reads the separator between two elements, or the end, and reports whether an element
// follows.
func (s *scanner) more(first bool, end byte) bool {
	switch c := s.peek(); {
	case s.bad:
		return false
	case c == end:
		s.pos++
		s.depth--
		return false
	case first:
		return true
	case c == ',':
		s.pos++
		return true
	}
	s.bad = true
	return false
}

// name reads a member's name and the colon.
func (s *scanner) name() (name []byte, ok bool) {
	if s.peek() != '"' {
		return nil, false
	}
	raw := s.text()
	if s.bad || s.peek() != ':' {
		return nil, false
	}
	s.pos++
	return unquoteName(raw), true
}

func (s *scanner) text() []byte {
	start := s.pos
	for s.pos++; s.pos < len(s.data); s.pos++ {
		switch c := s.data[s.pos]; {
		case c == '"':
			s.pos++
			if s.checkUTF8 && !utf8.Valid(s.data[start:s.pos]) {
				s.invalidCount++
			}
			return s.data[start:s.pos]
		case c == '\\':
			s.escape()
		case c < ' ':
			s.invalidCount++
		}
	}
	s.bad = true
	return nil
}

// escape advances to the last byte of an escape sequence.
func (s *scanner) escape() {
	s.pos++
	rest := s.data[s.pos:]
	switch {
	case len(rest) > 4 && rest[0] == 'u' && isHex(rest[1]) && isHex(rest[2]) && isHex(rest[3]) && isHex(rest[4]):
		s.pos += 4
	case len(rest) == 0 || strings.IndexByte(`"\/bfnrt`, rest[0]) < 0:
		s.invalidCount++
	}
}

func isHex(c byte) bool { return c >= '0' && c <= '9' || c >= 'a' && c <= 'f' || c >= 'A' && c <= 'F' }

// word reads null, true, false or a number.
func (s *scanner) word() kind {
	start := s.pos
	for s.pos < len(s.data) && strings.IndexByte(" \t\r\n,]}", s.data[s.pos]) < 0 {
		s.pos++
	}
	if s.pos == len(s.data) && s.depth > 0 {
		s.invalidCount++ // a number may have lost digits
	}
	switch word := s.data[start:s.pos]; string(word) {
	case "null":
		return kindNull
	case "true", "false":
		return kindBool
	default:
		if !config.IsNumber(string(word)) {
			s.invalidCount++
		}
		return kindNumber
	}
}

// unquoteName avoids a copy for most names.
func unquoteName(raw []byte) []byte {
	if bytes.IndexByte(raw, '\\') < 0 {
		return raw[1 : len(raw)-1]
	}
	return []byte(unquote(raw))
}

func unquote(raw []byte) string {
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw[1 : len(raw)-1])
	}
	var text string
	// raw is a valid JSON string, so this cannot fail.
	_ = json.Unmarshal(raw, &text)
	return text
}

// text returns the value of a string node. It reports false for an unpaired UTF-16 surrogate,
// which cannot be represented outside JSON.
func (n *node) text() (string, bool) {
	text := unquote(n.raw)
	invalid := strings.ContainsRune(text, utf8.RuneError) && bytes.Contains(bytes.ToLower(n.raw), []byte(`\ud`))
	return text, !invalid
}

// selection is what a path selects: nothing, one value, or several.
type selection struct {
	count int
	one   *node // the first
}

// find evaluates a path. A nil node stands for a missing document.
func (n *node) find(path config.Path) selection {
	if n == nil {
		return selection{}
	}
	steps, simple := path.Simple()
	if !simple {
		found := n.all(path)
		if n.invalid || len(found) == 0 {
			return selection{}
		}
		return selection{len(found), found[0]}
	}
	for _, step := range steps {
		if n = n.step(step.Name, step.Index, step.IsIndex); n == nil {
			return selection{}
		}
	}
	if n.invalid {
		return selection{}
	}
	return selection{1, n}
}

func (n *node) step(name string, index int, isIndex bool) *node {
	if isIndex {
		if index < 0 {
			index += len(n.items)
		}
		if n.kind != kindArray || index < 0 || index >= len(n.items) {
			return nil
		}
		return &n.items[index]
	}
	// The last duplicate key wins, as in encoding/json.
	for i := len(n.members) - 1; i >= 0; i-- {
		if string(n.members[i].name) == name {
			return &n.members[i].value
		}
	}
	return nil
}

func (n *node) located(at *pathspec.LocatedNode) *node {
	for _, step := range at.Path {
		switch s := step.(type) {
		case pathspec.Name:
			n = n.step(string(s), 0, false)
		case pathspec.Index:
			n = n.step("", int(s), true)
		}
		if n == nil {
			return nil
		}
	}
	return n
}

// all returns every value that a path selects.
func (n *node) all(path config.Path) []*node {
	var out []*node
	if _, simple := path.Simple(); simple {
		if found := n.find(path); found.count == 1 {
			out = append(out, found.one)
		}
		return out
	}
	for _, at := range path.Query().SelectLocated(n.generic()) {
		if found := n.located(at); found != nil {
			out = append(out, found)
		}
	}
	return out
}

func (n *node) generic() any {
	switch n.kind {
	case kindBool:
		return n.raw[0] == 't'
	case kindNumber:
		return json.Number(n.raw)
	case kindText:
		return unquote(n.raw)
	case kindObject:
		object := make(map[string]any, len(n.members))
		for _, m := range n.members {
			object[string(m.name)] = m.value.generic()
		}
		return object
	case kindArray:
		array := make([]any, len(n.items))
		for i := range n.items {
			array[i] = n.items[i].generic()
		}
		return array
	}
	return nil
}
