package render

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"github.com/ebbline/ebb/consumers/config"
)

// Names of the headers that every call carries. Idempotency-Key and traceparent
// are added at send time, because a retry keeps them but an edited request does not.
const (
	HeaderEventID         = "X-Event-Id"
	HeaderEventType       = "X-Event-Type"
	HeaderAggregateID     = "X-Aggregate-Id"
	HeaderDestination     = "X-Destination"
	HeaderCreatedAt       = "X-Created-At"
	HeaderUndoAggregateID = "X-Undo-Aggregate-Id"
	HeaderUndoEventType   = "X-Undo-Event-Type"
	HeaderUndoDestination = "X-Undo-Destination"
	headerContentType     = "Content-Type"
)

// maxHeaderValue is below the header size limit of common servers.
const maxHeaderValue = 4096

func (s *sources) headers(call *config.Call, hasBody bool) ([]Header, *renderError) {
	out := make([]Header, 0, 10+len(call.Headers))
	if hasBody && !declares(call, headerContentType) {
		out = append(out, Header{headerContentType, cmp.Or(call.ContentType, "application/json")})
	}
	out = append(out,
		Header{HeaderEventID, s.in.EventID},
		Header{HeaderEventType, s.in.EventType},
		Header{HeaderAggregateID, s.in.AggregateID},
		Header{HeaderDestination, s.destination},
		Header{HeaderCreatedAt, s.createdAt()})
	if s.undo {
		out = append(out,
			Header{HeaderUndoAggregateID, s.in.AggregateID},
			Header{HeaderUndoEventType, s.in.EventType},
			Header{HeaderUndoDestination, s.destination})
	}
	for _, h := range call.Headers {
		value, reason := s.expandHeader(h.Value)
		if reason != "" {
			return nil, &renderError{"header " + h.Name, reason}
		}
		out = append(out, Header{h.Name, value})
	}
	for _, h := range out {
		if reason := headerProblem(h.Value); reason != "" {
			return nil, &renderError{"header " + h.Name, reason}
		}
	}
	return out, nil
}

func declares(call *config.Call, name string) bool {
	for _, h := range call.Headers {
		if strings.EqualFold(h.Name, name) {
			return true
		}
	}
	return false
}

// expandHeader is like expand, but rejects blank placeholder values.
func (s *sources) expandHeader(t config.Template) (text, reason string) {
	for _, part := range t.Parts {
		if part.Ref == nil {
			continue
		}
		value, reason := s.text(part.Ref)
		if reason == "" && strings.TrimSpace(value) == "" {
			reason = fmt.Sprintf("placeholder {%s}: value is blank", part.Ref.Name)
		}
		if reason != "" {
			return "", reason
		}
	}
	return s.expand(t)
}

func headerProblem(value string) string {
	switch {
	case strings.ContainsFunc(value, unicode.IsControl):
		return "value has a control character"
	case len(value) > maxHeaderValue:
		return fmt.Sprintf("value is longer than %d bytes", maxHeaderValue)
	}
	return ""
}
