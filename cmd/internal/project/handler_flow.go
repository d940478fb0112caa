package project

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"

	"github.com/theory/jsonpath/spec"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording"
)

// FlowPath returns the path of the handler's first flow, relative to the project.
func (h Handler) FlowPath() string { return path.Join(apply.FlowDir, h.Name+"-handler.yaml") }

// flow returns a flow that calls the handler. It leaves out the other destinations, whose payloads and responses are unknown.
func (h Handler) flow() []byte {
	text := fmt.Appendf(nil, `# "go test" in %s runs this order through the handler.
# Add the fields that the handler reads to the payload. To include the other destinations, remove "only" and list their calls.
aggregate: %q
only: [%q]
steps:
`, h.Dir(), h.Aggregate, h.Name)
	event := h.EventTypes[0]
	if i := slices.IndexFunc(h.Source.CreatedBy, h.receives); i >= 0 {
		event = h.Source.CreatedBy[i]
	}
	if len(h.Source.CreatedBy) > 0 && !slices.Contains(h.Source.CreatedBy, event) {
		text = h.appendStep(text, h.Source.CreatedBy[0])
	}
	text = h.appendStep(text, event)
	status := wording.Completed
	if slices.Contains(h.Source.CanceledBy, event) {
		status = wording.Undone
	}
	return fmt.Appendf(text, "status: %s\n", status.Title())
}

func (h Handler) receives(event string) bool { return slices.Contains(h.EventTypes, event) }

func (h Handler) appendStep(text []byte, event string) []byte {
	text = fmt.Appendf(text, "  - event: %q\n    payload: %s\n", event, samplePayload(h.Source, event))
	if h.receives(event) {
		text = fmt.Appendf(text, "    calls: [%q]\n", h.Name)
	}
	return text
}

// samplePayload returns a payload with the values that a source file reads from an event.
func samplePayload(source *sources.Spec, event string) []byte {
	var payload any = map[string]any{}
	add := func(field sources.Field, value any) {
		if field.Path != nil && len(field.Path.Query().Segments()) > 0 {
			payload = withValue(payload, field.Path.Query().Segments(), value)
		}
	}
	add(source.UniqueBy[event].Path, "1")
	add(source.Amount, 100)
	add(source.Currency, "EUR")
	add(source.Customer, "ada")
	text, _ := json.Marshal(payload) // only maps, lists, strings and integers
	return text
}

// withValue returns a JSON value that has value at a path. It may change parent.
func withValue(parent any, segments []*spec.Segment, value any) any {
	if len(segments) == 0 {
		return value
	}
	switch selector := segments[0].Selectors()[0].(type) {
	case spec.Index:
		return slices.Repeat([]any{withValue(nil, segments[1:], value)}, max(int(selector)+1, -int(selector)))
	case spec.Name:
		object, isObject := parent.(map[string]any)
		if !isObject {
			object = map[string]any{}
		}
		object[string(selector)] = withValue(object[string(selector)], segments[1:], value)
		return object
	}
	return parent
}
