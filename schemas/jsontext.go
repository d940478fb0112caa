package schemas

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Limits on plain JSON payloads, in addition to MaxPayload.
const (
	MaxDepth    = 100 // nesting depth of objects and arrays
	MaxNumber   = 256 // characters in a number
	MaxExponent = 400 // absolute value; covers float64 but bounds memory when expanded
)

// checkJSONObject checks that payload is a single UTF-8 JSON object within the limits. It rejects
// duplicate keys and unpaired surrogates, which parsers handle inconsistently.
func checkJSONObject(payload []byte) *DecodeError {
	trimmed := bytes.TrimLeft(payload, " \t\r\n")
	start := len(payload) - len(trimmed)
	if len(trimmed) == 0 {
		return &DecodeError{Reason: ReasonEmpty, Offset: -1, Detail: "only whitespace"}
	}
	if trimmed[0] != '{' {
		if json.Valid(payload) {
			return &DecodeError{Reason: ReasonNotObject, Offset: start}
		}
		return &DecodeError{Reason: ReasonFormat, Offset: start}
	}
	if !utf8.Valid(payload) {
		return &DecodeError{Reason: ReasonJSON, Offset: -1, Detail: "invalid UTF-8"}
	}
	if json.Valid(payload) {
		return (&jsonWalk{text: payload}).walk()
	}
	return syntaxError(payload)
}

func syntaxError(payload []byte) *DecodeError {
	d := &DecodeError{Reason: ReasonJSON, Offset: -1}
	var syntax *json.SyntaxError
	if err := json.Unmarshal(payload, new(json.RawMessage)); errors.As(err, &syntax) {
		d.Offset = int(syntax.Offset)
		// Omit the error message, because it quotes a character of the payload.
		if int(syntax.Offset) >= len(payload) {
			d.Reason = ReasonTruncated
		}
	}
	return d
}

// jsonWalk is a single-pass scanner for JSON that is known to be valid.
type jsonWalk struct {
	text  []byte
	at    int
	stack []jsonLevel
}

// jsonLevel is an open object or array.
type jsonLevel struct {
	keys map[string]struct{} // keys seen so far; nil for an array
	key  bool                // the next string is a key
}

func (w *jsonWalk) walk() *DecodeError {
	for w.at < len(w.text) {
		c := w.text[w.at]
		var err *DecodeError
		switch {
		case c == '{' || c == '[':
			err = w.open(c == '{')
		case c == '}' || c == ']':
			w.stack = w.stack[:len(w.stack)-1]
			w.at++
		case c == ',':
			w.top().key = w.top().keys != nil
			w.at++
		case c == '"':
			err = w.string()
		case c == '-' || c >= '0' && c <= '9':
			err = w.number()
		default: // white space, colons and the letters of true, false and null
			w.at++
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *jsonWalk) top() *jsonLevel { return &w.stack[len(w.stack)-1] }

func (w *jsonWalk) open(object bool) *DecodeError {
	if len(w.stack) == MaxDepth {
		return &DecodeError{Reason: ReasonTooLarge, Offset: w.at, Detail: fmt.Sprintf("nesting exceeds the maximum depth of %d", MaxDepth)}
	}
	level := jsonLevel{key: object}
	if object {
		level.keys = map[string]struct{}{}
	}
	w.stack = append(w.stack, level)
	w.at++
	return nil
}

// string skips a string, and records it if it is a key. Keys are compared after unescaping.
func (w *jsonWalk) string() *DecodeError {
	begin := w.at
	escaped := false
	for w.at++; w.text[w.at] != '"'; w.at++ {
		if w.text[w.at] == '\\' {
			escaped = true
			w.at++
		}
	}
	w.at++
	raw := w.text[begin:w.at]
	if escaped && loneSurrogate(raw) {
		return &DecodeError{Reason: ReasonJSON, Offset: begin, Detail: "unpaired surrogate"}
	}
	level := w.top()
	if !level.key {
		return nil
	}
	level.key = false
	key := string(raw[1 : len(raw)-1])
	if escaped {
		_ = json.Unmarshal(raw, &key) // already validated
	}
	if _, twice := level.keys[key]; twice {
		return &DecodeError{Reason: ReasonDuplicate, Offset: begin}
	}
	level.keys[key] = struct{}{}
	return nil
}

// loneSurrogate reports whether raw contains an unpaired surrogate escape (\ud800 to \udfff).
func loneSurrogate(raw []byte) bool {
	for i := 0; i+1 < len(raw); i++ {
		if raw[i] != '\\' {
			continue
		}
		i++
		if raw[i] != 'u' {
			continue
		}
		switch unit := escapedUnit(raw, i-1); {
		case unit >= 0xdc00 && unit < 0xe000:
			return true
		case unit >= 0xd800 && unit < 0xdc00:
			if low := escapedUnit(raw, i+5); low < 0xdc00 || low >= 0xe000 {
				return true
			}
			i += 6
		}
		i += 4
	}
	return false
}

// escapedUnit returns the value of the \uXXXX escape at the given offset, or 0 if there is none.
func escapedUnit(raw []byte, at int) uint64 {
	if at+6 > len(raw) || raw[at] != '\\' || raw[at+1] != 'u' {
		return 0
	}
	unit, _ := strconv.ParseUint(string(raw[at+2:at+6]), 16, 16)
	return unit
}

func (w *jsonWalk) number() *DecodeError {
	begin := w.at
	exponent := -1
	for ; w.at < len(w.text) && strings.IndexByte("+-.eE0123456789", w.text[w.at]) >= 0; w.at++ {
		if w.text[w.at]|0x20 == 'e' {
			exponent = w.at + 1
		}
	}
	if w.at-begin > MaxNumber {
		return &DecodeError{Reason: ReasonTooLarge, Offset: begin, Detail: fmt.Sprintf("number exceeds %d characters", MaxNumber)}
	}
	if exponent < 0 {
		return nil
	}
	if !exponentInRange(w.text[exponent:w.at]) {
		return &DecodeError{
			Reason: ReasonTooLarge, Offset: begin, Detail: fmt.Sprintf("exponent must be between -%d and %d", MaxExponent, MaxExponent),
		}
	}
	return nil
}

func exponentInRange(text []byte) bool {
	e, err := strconv.Atoi(string(text))
	return err == nil && e >= -MaxExponent && e <= MaxExponent
}
