package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/wording"
)

// Term is a field of a Filter, with what is needed to validate and describe it.
type Term struct {
	// Name is that of the query parameter and of the SQL argument, such as "rejectedSince". The flag is --rejected-since.
	Name string
	// Value is a string, a bool or a time.Time. It is zero if the field is not set.
	Value any
	// Choices lists the valid values. It is nil if any value is valid.
	Choices []string
	// Phrase precedes the value in a description, as "in source" does in "in source booking". For a bool, it stands alone.
	Phrase string
	// Label names the field on a page. It is empty if the capitalized Name will do.
	Label string

	words func(string) string // nil if the values are plain words already
}

// TermNamed returns the term of the zero Filter that has the given name, or the zero Term if there is none.
func TermNamed(name string) Term {
	for _, t := range (Filter{}).Terms() {
		if t.Name == name {
			return t
		}
	}
	return Term{}
}

// IsTime reports whether the term's value is a time.
func (t Term) IsTime() bool {
	_, isTime := t.Value.(time.Time)
	return isTime
}

// Words returns a value of the term in plain words, such as "being undone" for the state COMPENSATING.
func (t Term) Words(value string) string {
	if t.words == nil {
		return value
	}
	return t.words(value)
}

func (t Term) validate() error {
	value, _ := t.Value.(string)
	if value == "" || t.Choices == nil || slices.Contains(t.Choices, value) {
		return nil
	}
	err := fmt.Errorf("%w: unknown %s %q; use one of %s", ErrInvalidFilter, t.Name, value, t.DescribeChoices())
	status := normalizeStatus(value)
	if slices.Contains(wording.Statuses, status) {
		err = fmt.Errorf("%w, or filter by the status %s", err, status)
	}
	return &wording.FieldError{Field: t.Name, Problem: fmt.Sprintf("%.40q is not one of the choices", value), Err: err}
}

// DescribeChoices lists the valid values, each with the words that people see for it unless those are
// obvious. An example is "COMPLETED, COMPENSATED (undone)".
func (t Term) DescribeChoices() string {
	var choices []string
	for _, value := range t.Choices {
		words := t.Words(value)
		if wording.Noun(words) != wording.Noun(value) {
			value += " (" + words + ")"
		}
		choices = append(choices, value)
	}
	return strings.Join(choices, ", ")
}

// normalizeStatus returns the status for its value or its title, such as "Needs action".
func normalizeStatus(text string) wording.Status {
	return wording.Status(strings.ReplaceAll(strings.ToLower(text), " ", "-"))
}

// Describe returns the fields that are set as words that follow a noun, such as " in source booking at billing".
func (f Filter) Describe() string {
	var text string
	for _, t := range f.Terms() {
		switch value := t.Value.(type) {
		case bool:
			if value {
				text += " " + t.Phrase
			}
		case string:
			if value != "" {
				text += " " + t.Phrase + " " + t.Words(value)
			}
		case time.Time:
			if !value.IsZero() {
				text += " " + t.Phrase + " " + value.UTC().Format(time.RFC3339)
			}
		}
	}
	return text
}

func texts[T ~string](values []T) []string {
	list := make([]string, len(values))
	for i, value := range values {
		list[i] = string(value)
	}
	return list
}

func statusWords(value string) string { return wording.Status(value).Title() }
