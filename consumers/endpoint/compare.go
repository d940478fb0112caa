package endpoint

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/classify"
	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Difference describes how the spec now would handle a step differently from the spec was, such as
// "different body", or returns "" if they agree. responses holds each destination's latest
// response. Both specs read the same stored responses, so masked fields do not show up as
// differences.
func Difference(oldSpec, newSpec *config.Spec, c sagastore.Claimed, responses map[string]sagastore.Response) string {
	in := inputWith(c, responses)
	return difference(oldSpec, newSpec, render.Do(oldSpec, in), render.Do(newSpec, in), responses)
}

// MaskedDifference is Difference for a step whose event the caller may not read. It uses the masked
// request instead of c.EventBody; see render.DoMasked. sent is nil if that request is unavailable.
func MaskedDifference(
	oldSpec, newSpec *config.Spec, c sagastore.Claimed, sent *render.Request, responses map[string]sagastore.Response,
) string {
	if sent == nil {
		return "not compared: the stored request cannot be masked"
	}
	in := inputWith(c, responses)
	before, _ := render.DoMasked(oldSpec, oldSpec, *sent, in)
	after, hidden := render.DoMasked(newSpec, oldSpec, *sent, in)
	switch {
	case before.Outcome != 0:
		return "not compared: " + before.Reason
	case hidden != "":
		return "not compared: a condition reads " + hidden + ", which is not visible in the masked request"
	}
	return difference(oldSpec, newSpec, before, after, responses)
}

func inputWith(c sagastore.Claimed, responses map[string]sagastore.Response) render.Input {
	in := input(c)
	in.Responses = make(map[string]render.Response, len(responses))
	for name, r := range responses {
		in.Responses[name] = render.StoredResponse(r.Status, nil, r.Body, false)
	}
	return in
}

func difference(oldSpec, newSpec *config.Spec, before, after render.Rendered, responses map[string]sagastore.Response) string {
	switch {
	case after.Outcome != 0 && after.Outcome != before.Outcome:
		return "no call: " + after.Reason
	case before.Outcome != 0 && after.Outcome == 0:
		return "new call"
	case after.Outcome != 0:
		return ""
	}
	var other []string
	for _, part := range []struct {
		name string
		same bool
	}{
		{"method", before.Request.Method == after.Request.Method},
		{"address", before.Request.Base+before.Request.URL == after.Request.Base+after.Request.URL},
		{"header", slices.Equal(before.Request.Header, after.Request.Header)},
		{"body", bytes.Equal(before.Request.Body, after.Request.Body) && before.Request.Encoding == after.Request.Encoding},
	} {
		if !part.same {
			other = append(other, part.name)
		}
	}
	if len(other) > 0 {
		return "different " + strings.Join(other, " and ")
	}
	response, ok := responses[oldSpec.Name]
	if !ok {
		return ""
	}
	read := func(s *config.Spec, r render.Request) saga.Outcome {
		scope := render.Scope{Request: r, Response: render.NewResponse(response.Status, nil, response.Body)}
		return classify.Response(&s.Routes[r.Route].Call, classify.Attempt{}, scope).Outcome
	}
	if a, b := read(oldSpec, before.Request), read(newSpec, after.Request); a != b {
		return fmt.Sprintf("status %d is classified as %s instead of %s", response.Status, b, a)
	}
	return ""
}
