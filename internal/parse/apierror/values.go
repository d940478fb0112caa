package apierror

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode"
)

// minValueSize is the size in bytes below which a value, such as the country code NO, matches words by chance.
const minValueSize = 3

// orderValues holds the strings and numbers in the data of an order.
type orderValues []string

// valuesOf returns the values in JSON documents. Any other document is one value.
func valuesOf(documents [][]byte) orderValues {
	var values orderValues
	for _, text := range documents {
		document := decodeJSON(text)
		if document == nil {
			document = string(text)
		}
		values.add(document)
	}
	return values
}

func (values *orderValues) add(document any) {
	switch v := document.(type) {
	case string:
		*values = append(*values, v)
	case json.Number:
		*values = append(*values, v.String())
	case []any:
		for _, item := range v {
			values.add(item)
		}
	case map[string]any:
		for _, field := range v {
			values.add(field)
		}
	}
}

// unlessQuoted returns name, or "" if it quotes one of the values. It does if it contains the whole value, or one
// of its capitalized words, such as a surname. Case is otherwise ignored.
func (values orderValues) unlessQuoted(name string) string {
	if name == "" {
		return ""
	}
	text := strings.ToLower(name)
	words := capitalizedWords(name)
	inName := func(word string) bool { return slices.Contains(words, word) }
	for _, value := range values {
		if containsPhrase(text, strings.ToLower(strings.TrimSpace(value))) || slices.ContainsFunc(capitalizedWords(value), inName) {
			return ""
		}
	}
	return name
}

// capitalizedWords returns, in lowercase, the words of text that have a capital letter.
func capitalizedWords(text string) []string {
	var words []string
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return !unicode.IsLetter(r) && r != '_' }) {
		lower := strings.ToLower(word)
		if lower != word && len(word) >= minValueSize {
			words = append(words, lower)
		}
	}
	return words
}

// containsPhrase reports whether text contains phrase other than within a word, as card_declined contains card.
func containsPhrase(text, phrase string) bool {
	if len(phrase) < minValueSize {
		return false
	}
	for start := 0; start+len(phrase) <= len(text); start++ {
		if strings.HasPrefix(text[start:], phrase) && !isWordByte(text, start-1) && !isWordByte(text, start+len(phrase)) {
			return true
		}
	}
	return false
}

// isWordByte reports whether lowercase text has an ASCII letter, a digit or an underscore at an index. Other letters
// do not count, because some scripts have no spaces between words.
func isWordByte(text string, index int) bool {
	if index < 0 || index >= len(text) {
		return false
	}
	b := text[index]
	return b == '_' || 'a' <= b && b <= 'z' || '0' <= b && b <= '9'
}
