package catalog

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// createEvent stands for the source's create event in a template.
const createEvent = "OrderCreated"

// substitutes maps a dependency to a destination that returns the same response. If a project has only
// the substitute, a template depends on that instead.
var substitutes = map[string]string{"stripe-capture": "stripe"}

// Options adapts a template. Zero values keep the template's own.
type Options struct {
	// Name is the name of the destination and its files. It does not apply to dependencies.
	Name      string
	Aggregate string
	// EventTypes defaults to those of the template's dependency, or else to CreatedBy. It does not apply
	// to dependencies.
	EventTypes []string
	// CreatedBy lists the source's create events. It is empty if they are unknown.
	CreatedBy []string
	// Existing lists the destinations that are already defined.
	Existing []*config.Spec
}

// existing returns the destination with the given name, or nil.
func (o Options) existing(name string) *config.Spec {
	i := slices.IndexFunc(o.Existing, func(s *config.Spec) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return o.Existing[i]
}

// ErrUnknown indicates that there is no template with the given name.
var ErrUnknown = errors.New("unknown template")

// EventRequiredError indicates that only the user can know which event a template runs on.
type EventRequiredError struct {
	// Template is the selected template, or a dependency that must be added before it.
	Template string
}

func (e *EventRequiredError) Error() string { return e.Template + " needs an event type" }

// Select returns the named template, preceded by the templates of its dependencies that do not exist
// yet. Those dependencies run on the create event. The error is an [*EventRequiredError] if an event
// type cannot be inferred.
func (c Catalog) Select(name string, o Options) ([]Template, error) {
	i := slices.IndexFunc(c, func(t Template) bool { return t.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("%w %q", ErrUnknown, name)
	}
	t := c[i]
	if len(o.EventTypes) == 0 && !t.defaultsToCreate() {
		return nil, &EventRequiredError{Template: name}
	}
	given := o
	o.Existing = slices.Clone(o.Existing)
	var out []Template
	for _, upstream := range t.Spec.Rules.After {
		if c.dependency(upstream, o) != nil {
			continue
		}
		createIsUnknown := len(o.EventTypes) > 0 && len(o.CreatedBy) == 0
		if createIsUnknown || !t.defaultsToCreate() {
			return nil, &EventRequiredError{Template: upstream}
		}
		more, err := c.Select(upstream, Options{Aggregate: o.Aggregate, CreatedBy: o.CreatedBy, Existing: o.Existing})
		if err != nil {
			return nil, err
		}
		if other := given.sameAPI(more[len(more)-1]); other != nil {
			return nil, fmt.Errorf("%s needs %s, which could repeat the call that %s makes; if you need both, add %[2]s first",
				name, upstream, other.Name)
		}
		for _, added := range more {
			out = append(out, added)
			o.Existing = append(o.Existing, added.Spec)
		}
	}
	t, err := c.adapt(t, o)
	if err != nil {
		return nil, err
	}
	if o.existing(t.Spec.Name) != nil {
		return nil, fmt.Errorf("destination %s already exists", t.Spec.Name)
	}
	return append(out, t), nil
}

func (t Template) defaultsToCreate() bool { return slices.Contains(t.Spec.EventTypes, createEvent) }

// dependency returns the existing destination that stands for the named template or else its substitute, or nil.
func (c Catalog) dependency(name string, o Options) *config.Spec {
	return cmp.Or(c.instance(name, o), c.instance(substitutes[name], o))
}

// instance returns the existing destination that has a template's name, or was added from it under another name.
func (c Catalog) instance(name string, o Options) *config.Spec {
	if named := o.existing(name); named != nil {
		return named
	}
	i := slices.IndexFunc(c, func(t Template) bool { return t.Name == name })
	if i < 0 {
		return nil
	}
	summary := []byte("# " + c[i].Summary + "\n")
	for _, s := range o.Existing {
		if s.Aggregate == o.Aggregate && bytes.Contains(s.Source, summary) {
			return s
		}
	}
	return nil
}

// sameAPI returns an existing destination that has the base URL and one of the events of t, or nil.
func (o Options) sameAPI(t Template) *config.Spec {
	for _, s := range o.Existing {
		sameEvent := slices.ContainsFunc(s.EventTypes, func(eventType string) bool { return slices.Contains(t.Spec.EventTypes, eventType) })
		if sameEvent && s.BaseURL.String() == t.Spec.BaseURL.String() {
			return s
		}
	}
	return nil
}

// adapt edits the template's text, which preserves its comments. Its dependencies must exist.
func (c Catalog) adapt(t Template, o Options) (_ Template, err error) {
	summary, text, _ := strings.Cut(string(t.Spec.Source), "\n") // it identifies the template, so it stays as it is
	text = "\n" + text
	on := o.EventTypes
	if len(on) == 0 {
		on = o.CreatedBy
	}
	for _, name := range t.Spec.Rules.After {
		upstream := c.dependency(name, o)
		text = strings.ReplaceAll(text, name, upstream.Name)
		t.Tests = []byte(strings.ReplaceAll(string(t.Tests), name, upstream.Name))
		if len(o.EventTypes) == 0 {
			on = upstream.EventTypes
		}
		runsLater := slices.ContainsFunc(on, func(eventType string) bool { return !slices.Contains(upstream.EventTypes, eventType) })
		if runsLater {
			text = strings.Replace(text, "\npivot: false\non_rejected: compensate\n", "\npivot: event\non_rejected: park\n", 1)
		}
	}
	if len(on) > 0 {
		text = setKey(text, "on", "["+strings.Join(quote(on...), ", ")+"]")
	}
	if o.Aggregate != "" {
		text = setKey(text, "aggregate", quote(o.Aggregate)[0])
	}
	if o.Name != "" {
		t.Name = o.Name
		text = setKey(text, "destination", quote(o.Name)[0])
	}
	t.Spec, err = config.Parse(t.Name+".yaml", []byte(summary+text))
	return t, err
}

// setKey replaces the line of a top-level key, or inserts one before "on".
func setKey(text, key, value string) string {
	line := key + ": " + value
	if old := regexp.MustCompile(`(?m)^` + key + `:.*$`); old.MatchString(text) {
		return old.ReplaceAllLiteralString(text, line)
	}
	return strings.Replace(text, "\non:", "\n"+line+"\non:", 1)
}

func quote(values ...string) []string {
	out := make([]string, len(values))
	for i, v := range values {
		text, _ := json.Marshal(v) // a string always encodes
		out[i] = string(text)
	}
	return out
}
