package flow

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

// Destination is a destination file with the samples of its test file.
type Destination struct {
	*config.Spec
	// TestFile is the path of the test file, which need not exist.
	TestFile string
	Samples  []dryrun.Sample
}

// anyRoute stands for a route that is not known, because the call has not been made yet.
const anyRoute = -1

// sample returns the response of the first sample with a kind and a result, or nil. It prefers the samples of the
// given route, because each route can have its own rules.
func (d *Destination) sample(kind, result string, route int) *config.SampleResponse {
	var ofOtherRoute *config.SampleResponse
	for _, s := range d.Samples {
		if s.Kind != kind || s.Result != result {
			continue
		}
		if s.Route == route {
			return &s.Response
		}
		ofOtherRoute = cmp.Or(ofOtherRoute, &s.Response)
	}
	return ofOtherRoute
}

// hasSample reports whether there is a sample for a call that the route can have. A Go handler needs none, except
// for a webhook.
func (d *Destination) hasSample(kind, result string, route int) bool {
	dir, _ := config.SplitCallKind(kind)
	if d.Handler && !config.IsCallback(kind) {
		// Find can report a pending call too, but most handlers that have only Find never do.
		return result != "pending" || d.anyCall(dir, route, func(c *config.Call) bool { return c.Poll != nil || c.Callback != nil })
	}
	if result == "pending" && !d.anyCall(dir, route, (*config.Call).MayBePending) {
		return false
	}
	return d.sample(kind, result, route) != nil
}

// missingSample says what to add to the test file so that it has a sample.
func (d *Destination) missingSample(kind, result string) string {
	response := "{ status: …, body: … }"
	if config.IsCallback(kind) {
		response = "{ body: … }"
	}
	return fmt.Sprintf("%s needs a case with { call: %s, response: %s, result: %s }", d.TestFile, kind, response, result)
}

// idReplacer returns a replacer that makes samples refer to the record in a flow's own response to a request.
//
// For example, the samples are about pay_1, and a flow answers a second authorization with pay_2. The poll or the abort of
// that authorization must then be about pay_2 too, or the list would seem to show a call for the first one.
func (d *Destination) idReplacer(own config.SampleResponse, route int) *strings.Replacer {
	valueIn := func(r config.SampleResponse, id *config.Ref) string {
		return render.NewResponse(r.Status, r.Header, r.Body).Value(id)
	}
	var pairs []string
	for _, id := range d.recordIDs(route) {
		ownID := valueIn(own, id)
		for _, s := range d.Samples {
			sampleID := valueIn(s.Response, id)
			if s.Kind != "request" || sampleID == "" || ownID == "" {
				continue
			}
			pairs = append(pairs, strconv.Quote(sampleID), strconv.Quote(ownID))
			// A number could also be an amount, so it is replaced only under the ID's own key.
			key := strconv.Quote(id.Name[strings.LastIndex(id.Name, ".")+1:]) + ":"
			pairs = append(pairs, key+sampleID+",", key+ownID+",", key+sampleID+"}", key+ownID+"}")
		}
	}
	return strings.NewReplacer(pairs...)
}

// recordIDs returns the values of a response that may identify its record: the field id, and those that the undo reads.
func (d *Destination) recordIDs(route int) []*config.Ref {
	ids := []*config.Ref{config.RecordID}
	for i := range d.Routes {
		if undo := d.Undo(i); undo != nil && (route == anyRoute || route == i) {
			ids = append(ids, undo.ReadsResponse...)
		}
	}
	return ids
}

// anyCall reports whether the request or the undo of a route matches.
func (d *Destination) anyCall(dir saga.Direction, route int, match func(*config.Call) bool) bool {
	for i := range d.Routes {
		call := d.Call(dir, i)
		if (route == anyRoute || route == i) && call != nil && match(call) {
			return true
		}
	}
	return false
}

// has reports whether the file describes a call of the given kind.
func (d *Destination) has(kind string) bool {
	dir, purpose := config.SplitCallKind(kind)
	return d.anyCall(dir, anyRoute, func(c *config.Call) bool {
		return map[string]bool{
			"request": true, "poll": c.Poll != nil, "lookup": c.Lookup != nil, "callback": c.Callback != nil,
			"abort": c.Abort.Mode() == saga.AbortDue,
		}[purpose]
	})
}

// needsResponse reports whether a call takes its result from a response. A callback without a result of its own only causes a poll.
func (d *Destination) needsResponse(kind string, route int) bool {
	if config.IsCallback(kind) {
		dir, _ := config.SplitCallKind(kind)
		return d.anyCall(dir, route, func(c *config.Call) bool { return c.Callback.HasResult() })
	}
	return !d.Handler && kind != "abort"
}
