package render

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"reflect"
	"slices"
	"strconv"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/saga"
)

// DoMasked is Do for an event that the caller may not read. It ignores in.Event and uses only what
// sent, the masked request that sentBy rendered, reveals about the event. Any other event value is
// rendered as a stand-in that depends on its path, so the result can be compared but not sent.
//
// hidden is the path of a value that a condition needs and that sent does not reveal. If it is not
// empty, the route is unknown.
func DoMasked(s, sentBy *config.Spec, sent Request, in Input) (out Rendered, hidden string) {
	if sent.Route >= len(sentBy.Routes) {
		return parked("the stored request has an unknown route"), ""
	}
	in.Event = nil
	src := newSources(s.Name, in)
	src.masked = &maskedEvent{known: map[string]*node{}}
	if template, body := sentBy.Routes[sent.Route].Call.Body, parseDocument(sent.Body); template != nil && body != nil {
		src.masked.learn(*template, body)
	}
	for i, route := range s.Routes {
		// The route that was taken reveals the results of the conditions up to it.
		same := slices.IndexFunc(sentBy.Routes[:sent.Route+1], func(r config.Route) bool { return reflect.DeepEqual(r.When, route.When) })
		if same == sent.Route || same < 0 && src.matches(route.When) {
			return src.request(s, &route.Call, i), src.masked.hidden
		}
	}
	if s.Single {
		return Rendered{Outcome: saga.OutcomeSkipped, Reason: "when is false"}, src.masked.hidden
	}
	return Rendered{Outcome: s.Otherwise, Reason: "no route matches"}, src.masked.hidden
}

// maskedEvent holds the values of an event that a masked request reveals.
type maskedEvent struct {
	known  map[string]*node // by stepsKey
	hidden string           // the path of an unknown value that a condition has read
}

// learn records the event values that a body template has copied unchanged to n.
func (e *maskedEvent) learn(template config.Value, n *node) {
	if ref, whole := template.Text.Whole(); whole && ref.Source == config.SourceEvent && len(ref.As) == 0 {
		if steps, simple := ref.Path.Simple(); simple {
			e.add(steps, n)
		}
	}
	for i := range min(len(template.Items), len(n.items)) {
		e.learn(template.Items[i], &n.items[i])
	}
	for i := range min(len(template.Fields), len(n.members)) {
		e.learn(template.Fields[i].Value, &n.members[i].value)
	}
}

func (e *maskedEvent) add(steps []config.Step, n *node) {
	if !bytes.Contains(n.raw, []byte(Mask)) {
		e.known[stepsKey(steps)] = n
	}
	steps = slices.Clip(steps)
	for i := range n.items {
		e.add(append(steps, config.Step{Index: i, IsIndex: true}), &n.items[i])
	}
	for i := range n.members {
		e.add(append(steps, config.Step{Name: string(n.members[i].name)}), &n.members[i].value)
	}
}

func stepsKey(steps []config.Step) string { return fmt.Sprintf("%#v", steps) }

// value returns the value at a path, or a stand-in: a number, which is valid in every placeholder.
func (e *maskedEvent) value(path config.Path) (n *node, known bool) {
	if steps, simple := path.Simple(); simple {
		if n = e.known[stepsKey(steps)]; n != nil {
			return n, true
		}
	}
	sum := fnv.New64a()
	sum.Write([]byte(path.Query().String()))
	return &node{kind: kindNumber, raw: strconv.AppendUint(nil, sum.Sum64(), 10)}, false
}

// find returns the value that a condition reads.
func (e *maskedEvent) find(path config.Path) selection {
	n, known := e.value(path)
	if !known {
		e.hidden = path.String()
	}
	return selection{1, n}
}
