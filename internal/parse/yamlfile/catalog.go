package yamlfile

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Catalog records the keys of each mapping, and the type, default and range of each scalar, as the
// parser visits them. Tests check the reference against it and generate the JSON Schemas from it.
// A nil catalog records nothing.
type Catalog struct {
	Keys     map[string][]string // by the mapping's key path
	Required map[string][]string // by the mapping's key path
	Values   map[string]string   // by key path
}

// Require records the keys that a mapping must have.
func (c *Catalog) Require(keyPath string, keys []string) {
	if c != nil && c.Required != nil {
		c.Required[keyPath] = keys
	}
}

func (c *Catalog) mapping(keyPath string, known []string) {
	if c != nil {
		c.Keys[keyPath] = slices.Clone(known)
	}
}

// choice records the allowed values of a key. A key with only one value has no default.
func (c *Catalog) choice(keyPath string, words []string) {
	if c != nil && len(words) > 1 {
		c.value(keyPath, "One of `"+words[0]+"` (default), `"+strings.Join(words[1:], "`, `")+"`")
	}
}

func (c *Catalog) value(keyPath, text string) {
	if c != nil {
		c.Values[keyPath] = text
	}
}

// alternative records a word that a key accepts in place of its value.
func (c *Catalog) alternative(keyPath, word string) {
	if c != nil {
		c.Values[keyPath] += ", or `" + word + "`"
	}
}

func (c *Catalog) duration(keyPath string, fallback, low, high time.Duration) {
	if c != nil {
		text := fmt.Sprintf("Duration from %s to %s", FormatDuration(low), FormatDuration(high))
		if fallback >= low { // otherwise the default means "unset" and cannot be written
			text += ", default " + FormatDuration(fallback)
		}
		c.value(keyPath, text)
	}
}

// FormatDuration formats a duration without trailing zero units: 5m instead of 5m0s.
func FormatDuration(d time.Duration) string {
	text := d.String()
	if d >= time.Minute {
		text = strings.TrimSuffix(text, "0s")
	}
	if d >= time.Hour {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
