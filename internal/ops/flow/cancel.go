package flow

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/sources"
)

// Cancel is a cancel event that variations add to a flow.
type Cancel struct {
	Event   string          `json:"event"`
	Payload json.RawMessage `json:"payload"`
	// Attempt, if not empty, is the path at which each variation replaces the payload's value with that of its latest create.
	Attempt string `json:"attempt,omitempty"`
}

// stepAfter returns the cancel as the step that follows others. If it names an attempt, it names the latest of theirs.
// A cancel of an earlier attempt would undo nothing, and hide the ending that the variation is meant to show.
func (c Cancel) stepAfter(source *sources.Spec, steps []config.FlowStep) config.FlowStep {
	step := config.FlowStep{Event: c.Event, Payload: c.Payload}
	creates := source.CreatesNamedBy(c.Event)
	for _, earlier := range slices.Backward(steps) {
		if slices.Contains(creates, earlier.Event) {
			step.Payload = withAttemptOf(c.Payload, earlier.Payload, source.UniqueBy[c.Event])
			break
		}
	}
	return step
}

// withAttemptOf returns a cancel's payload with the member of a create's payload in which rule finds the attempt. It
// returns the payload unchanged if that already names the attempt, or if either of the two names none.
func withAttemptOf(cancel, create []byte, rule sources.UniqueRule) []byte {
	// Value returns "" for a payload that names no attempt.
	named, _ := rule.Value(cancel)
	wanted, _ := rule.Value(create)
	if named == "" || wanted == "" || named == wanted {
		return cancel
	}
	for name, value := range membersOf(create) {
		members := membersOf(cancel)
		if _, shared := members[name]; !shared {
			continue
		}
		members[name] = value
		changed, _ := json.Marshal(members) // the members are valid JSON
		if got, _ := rule.Value(changed); got == wanted {
			return changed
		}
	}
	return cancel
}

// membersOf returns the members of a payload, or nil if it is not an object.
func membersOf(payload []byte) map[string]json.RawMessage {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(payload, &members); err != nil {
		return nil
	}
	return members
}

// cancelsFor returns a cancel of each type that the flow's source has. Its payload is that of the first such event in
// the flow, or else in any other flow, or else an empty object.
func (p Project) cancelsFor(f *config.Flow) []Cancel {
	source := p.sourceOf(f)
	steps := slices.Clone(f.Steps)
	for _, other := range p.Flows {
		if p.sourceOf(other) == source {
			steps = append(steps, other.Steps...)
		}
	}
	var cancels []Cancel
	for _, eventType := range source.CanceledBy {
		cancel := Cancel{Event: eventType, Payload: []byte("{}")}
		if i := slices.IndexFunc(steps, func(s config.FlowStep) bool { return s.Event == eventType }); i >= 0 {
			cancel.Payload = steps[i].Payload
		}
		for i := range f.Steps {
			if !bytes.Equal(cancel.stepAfter(source, f.Steps[:i+1]).Payload, cancel.Payload) {
				cancel.Attempt = source.UniqueBy[eventType].String()
			}
		}
		cancels = append(cancels, cancel)
	}
	return cancels
}
