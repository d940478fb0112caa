package flow

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// Project holds files that are valid together.
type Project struct {
	Sources      sources.Set
	Destinations []*Destination
	// Flows holds all flows of the project. Each must have passed [Project.Validate].
	Flows []*config.Flow
}

// destination returns the destination with a name, or nil.
func (p Project) destination(name string) *Destination {
	for _, d := range p.Destinations {
		if d.Name == name {
			return d
		}
	}
	return nil
}

// sourceOf returns the source of a flow's events, or nil if there is no such source.
func (p Project) sourceOf(f *config.Flow) *sources.Spec {
	for _, source := range p.Sources {
		if source.Aggregate == f.Aggregate || f.Aggregate == "" && len(p.Sources) == 1 {
			return source.Spec
		}
	}
	return nil
}

// unsentResults are the results that a request can have without being sent.
var unsentResults = []string{"skipped", "parked", "rejected"}

// Validate returns the problems that a flow has with the project's other files. It needs no database.
func (p Project) Validate(f *config.Flow) []yamlfile.Problem {
	v := &validator{Reader: yamlfile.Reader{File: f.File}, project: p, flow: f, source: p.sourceOf(f)}
	switch {
	case v.source == nil && f.Aggregate != "":
		v.Add(f.AggregatePos, fmt.Sprintf("unknown aggregate %q", f.Aggregate), yamlfile.DidYouMean(f.Aggregate, p.Sources.Names()))
	case len(p.Sources) == 0:
		v.Add(f.AggregatePos, "a flow needs a source file, and the project has none", "run `ebb source add`")
	case v.source == nil:
		v.Add(f.AggregatePos, "aggregate is required, because the project has several sources",
			"add one of "+strings.Join(p.Sources.Names(), ", "))
	default:
		for _, name := range f.Only {
			v.requireDestination(f.OnlyPos, name)
		}
		for _, step := range f.Steps {
			v.checkStep(step)
		}
	}
	return v.Problems
}

// validator collects the problems of a flow.
type validator struct {
	yamlfile.Reader
	project Project
	flow    *config.Flow
	source  *sources.Spec
}

// destinations returns the destinations that receive the source's events.
func (v *validator) destinations() []*Destination {
	return slices.DeleteFunc(slices.Clone(v.project.Destinations), func(d *Destination) bool { return d.Aggregate != v.source.Aggregate })
}

func (v *validator) checkStep(step config.FlowStep) {
	if step.Event != "" {
		v.checkEvent(step)
	}
	if step.Callback != nil {
		v.checkCall(*step.Callback)
	}
	for _, call := range step.Calls {
		v.checkCall(call)
	}
}

func (v *validator) checkEvent(step config.FlowStep) {
	known := slices.Concat(v.source.CreatedBy, v.source.CanceledBy)
	for _, d := range v.destinations() {
		known = append(known, d.EventTypes...)
	}
	slices.Sort(known)
	if !slices.Contains(known, step.Event) && !v.source.Ignores(step.Event) {
		v.Add(step.Pos, fmt.Sprintf("no file mentions the event %q", step.Event), yamlfile.DidYouMean(step.Event, slices.Compact(known)))
	}
}

// requireDestination reports whether the source has a destination, and adds a problem if not.
func (v *validator) requireDestination(pos yamlfile.Pos, name string) (exists bool) {
	var names []string
	for _, d := range v.destinations() {
		names = append(names, d.Name)
	}
	if !slices.Contains(names, name) {
		v.Add(pos, fmt.Sprintf("source %s has no destination %q", v.source.Aggregate, name), yamlfile.DidYouMean(name, names))
		return false
	}
	return true
}

func (v *validator) checkCall(call config.FlowCall) {
	exists := v.requireDestination(call.Pos, call.Destination)
	if !exists {
		return
	}
	d := v.project.destination(call.Destination)
	v.checkAfter(d, call)
	mayBeUnsent := call.Kind == "request" && slices.Contains(unsentResults, call.Result)
	switch {
	case !v.flow.Includes(d.Name):
		v.Add(call.Pos, d.Name+" is not listed under only, so it gets no calls", "add it there, or remove the call")
	case !d.has(call.Kind):
		v.Add(call.Pos, fmt.Sprintf("%s has no %s", d.Name, call.Kind), "remove the call, or add it to "+d.File)
	case d.Handler && !config.IsCallback(call.Kind):
		v.checkHandlerCall(d, call, mayBeUnsent)
	case d.Handler && call.Response == nil && d.needsResponse(call.Kind, anyRoute):
		v.Add(call.Pos, "the webhook of a Go handler has no sample", "add its payload, as in response: { body: … }")
	case config.IsCallback(call.Kind) && !d.needsResponse(call.Kind, anyRoute) && (call.Response != nil || call.Result != "succeeded"):
		v.Add(call.Pos, fmt.Sprintf("the %s of %s reads no payload; it only makes Ebb poll", call.Kind, d.Name),
			"put the response and the result in a poll under calls")
	case call.Response == nil && !mayBeUnsent && d.needsResponse(call.Kind, anyRoute) && !d.hasSample(call.Kind, call.Result, anyRoute):
		v.Add(call.Pos, "the call has no response", "add one here, or "+d.missingSample(call.Kind, call.Result))
	}
}

// checkAfter reports the destinations that a call must wait for, but does not. It reads the files instead of watching a
// run, because a call can follow another by chance.
func (v *validator) checkAfter(d *Destination, call config.FlowCall) {
	for _, name := range call.After {
		exists := v.requireDestination(call.Pos, name)
		if !exists || slices.Contains(v.project.upstreamOf(d), name) {
			continue
		}
		suggestion := fmt.Sprintf("add %s under after in %s", name, d.File)
		if slices.Contains(v.project.upstreamOf(v.project.destination(name)), d.Name) {
			suggestion = "the files have them the other way around"
		}
		v.Add(call.Pos, fmt.Sprintf("%s does not run after %s", d.Name, name), suggestion)
	}
}

// upstreamOf returns the destinations that d runs after, directly or through others. Such a chain holds only if the
// destinations in its middle receive every event that d does.
func (p Project) upstreamOf(d *Destination) []string {
	upstream := slices.Clone(d.Rules.After)
	for i := 0; i < len(upstream); i++ {
		middle := p.destination(upstream[i])
		if middle == nil {
			continue
		}
		isMissed := func(eventType string) bool { return !slices.Contains(middle.EventTypes, eventType) }
		if slices.ContainsFunc(d.EventTypes, isMissed) {
			continue
		}
		for _, name := range middle.Rules.After {
			if !slices.Contains(upstream, name) {
				upstream = append(upstream, name)
			}
		}
	}
	return upstream
}

// checkHandlerCall reports what the call of a Go handler cannot have.
func (v *validator) checkHandlerCall(d *Destination, call config.FlowCall, mayBeUnsent bool) {
	dir, _ := config.SplitCallKind(call.Kind)
	if _, ok := handlerOutcome(call.Result); !ok && !mayBeUnsent && call.Kind != "abort" {
		v.Add(call.Pos, "a Go handler cannot have the result "+call.Result, "")
	}
	if call.Result == "pending" && !d.anyCall(dir, anyRoute, (*config.Call).MayBePending) {
		v.Add(call.Pos, fmt.Sprintf("the %s of %s cannot be pending", call.Kind, d.Name),
			"add "+config.CallKind(dir, "poll")+" or "+config.CallKind(dir, "callback")+" to "+d.File)
	}
	response := call.Response
	if response == nil {
		return
	}
	hasOutput := call.Result == "succeeded" || call.Result == "pending"
	if !hasOutput || response.Status/100 != 2 || len(response.Header) > 0 {
		v.Add(call.Pos, "the response of a Go handler is the output of a success or of a pending call",
			"write response: { status: 200, body: … }, or only a result")
	}
}
