// Package jsondoc parses JSON into a tree that keeps the original bytes of every value, and can
// read the intact part of a truncated or invalid document.
package jsondoc

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"
)

// Kind is the type of a JSON value.
type Kind uint8

// The kinds.
const (
	Null Kind = iota
	Bool
	Number
	String
	Object
	Array
)

func (k Kind) String() string {
	return [...]string{"null", "a boolean", "a number", "a string", "an object", "an array"}[k]
}

// Node is a JSON value with its original bytes, so that numbers and key order are preserved.
type Node struct {
	Kind    Kind
	Invalid bool // invalid or truncated, in whole or in part
	Raw     []byte
	At      int // offset of Raw in the document
	Members []Member
	Items   []Node
}

// Member is a member of an object.
type Member struct {
	Name  []byte // without quotes and escapes
	Value Node
}

// initialMembers is the expected number of members of an object.
const initialMembers = 8

// Parse parses one JSON document. It returns nil for anything else, including bytes that
// are not UTF-8.
func Parse(data []byte) *Node {
	if !utf8.Valid(data) {
		return nil
	}
	if n := parse(scanner{data: data}); !n.Invalid {
		return &n
	}
	return nil
}

// ParsePartial parses as much of a truncated or partly invalid response as possible. It returns
// nil if no field is readable.
func ParsePartial(data []byte) *Node {
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	n := parse(scanner{data: data, checkUTF8: !utf8.Valid(data)})
	if n.Invalid && len(n.Members)+len(n.Items) == 0 {
		return nil
	}
	return &n
}

func parse(s scanner) Node {
	n := s.value()
	s.peek()
	if s.pos < len(s.data) {
		n.Invalid = true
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

func (s *scanner) value() Node {
	var n Node
	first := s.peek()
	start := s.pos
	invalidCount := s.invalidCount
	switch first {
	case '{':
		n = s.object()
	case '[':
		n = s.array()
	case '"':
		s.text()
		n.Kind = String
	default:
		n.Kind = s.word()
	}
	n.Raw = s.data[start:s.pos]
	n.At = start
	n.Invalid = s.bad || s.invalidCount > invalidCount
	return n
}

func (s *scanner) object() Node {
	n := Node{Kind: Object}
	s.open()
	for s.more(len(n.Members) == 0, '}') {
		name, ok := s.name()
		if !ok {
			s.bad = true
			break
		}
		if n.Members == nil {
			n.Members = make([]Member, 0, initialMembers)
		}
		n.Members = append(n.Members, Member{name, s.value()})
	}
	return n
}

func (s *scanner) array() Node {
	n := Node{Kind: Array}
	s.open()
	for s.more(len(n.Items) == 0, ']') {
		n.Items = append(n.Items, s.value())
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
func (s *scanner) word() Kind {
	start := s.pos
	for s.pos < len(s.data) && strings.IndexByte(" \t\r\n,]}", s.data[s.pos]) < 0 {
		s.pos++
	}
	if s.pos == len(s.data) && s.depth > 0 {
		s.invalidCount++ // a number may have lost digits
	}
	switch word := s.data[start:s.pos]; string(word) {
	case "null":
		return Null
	case "true", "false":
		return Bool
	default:
		if !IsNumber(string(word)) {
			s.invalidCount++
		}
		return Number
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

// Text returns the value of a string. It reports false for an unpaired UTF-16 surrogate,
// which cannot be represented outside JSON.
func (n *Node) Text() (string, bool) {
	text := unquote(n.Raw)
	invalid := strings.ContainsRune(text, utf8.RuneError) && bytes.Contains(bytes.ToLower(n.Raw), []byte(`\ud`))
	return text, !invalid
}

// Member returns an object's member, or nil. The last duplicate wins, as in encoding/json.
func (n *Node) Member(name string) *Node {
	for i := len(n.Members) - 1; i >= 0; i-- {
		if string(n.Members[i].Name) == name {
			return &n.Members[i].Value
		}
	}
	return nil
}

// IsNumber reports whether text is a number in JSON's grammar, without surrounding whitespace.
func IsNumber(text string) bool {
	isDigit := func(c byte) bool { return c >= '0' && c <= '9' }
	return text != "" && (text[0] == '-' || isDigit(text[0])) && isDigit(text[len(text)-1]) && json.Valid([]byte(text))
}

// AppendString appends a JSON string. Unlike json.Marshal it leaves <, > and & readable.
func AppendString(out []byte, text string) []byte {
	if plain(text) {
		out = append(out, '"')
		out = append(out, text...)
		return append(out, '"')
	}
	quoted, _ := Marshal(text) // a string always encodes
	return append(out, quoted...)
}

// Marshal is like json.Marshal but leaves <, > and & readable.
func Marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// plain reports whether text needs no escaping in JSON.
func plain(text string) bool {
	for i := range len(text) {
		if c := text[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			return false
		}
	}
	return true
}

// AppendComma appends the separator before a member or item, unless out ends with the bracket that
// opens the object or array.
func AppendComma(out []byte) []byte {
	if last := out[len(out)-1]; last == '{' || last == '[' {
		return out
	}
	return append(out, ',')
}
