package render

import (
	"fmt"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/config"
)

// sources holds the data that placeholders and conditions read.
type sources struct {
	in          Input
	destination string
	undo        bool
	event       document
	sent        document
	response    Response
	masked      *maskedEvent // replaces event in DoMasked
}

func newSources(destination string, in Input) *sources {
	return &sources{in: in, destination: destination, event: document{data: in.Event, parse: parseDocument}}
}

// upstreamResponse returns the parsed response of an upstream destination, or nil.
func (s *sources) upstreamResponse(name string) *node { return s.in.Responses[name].root() }

// missingReason returns the reason a destination's response is unavailable, or "".
func (s *sources) missingReason(name string) string {
	if _, known := s.in.Responses[name]; !known {
		return "no response from " + name + " is recorded"
	}
	if s.upstreamResponse(name) == nil {
		return "the response from " + name + " is not JSON"
	}
	return ""
}

// lookup returns the single value that a placeholder selects, or the reason there is none.
func (s *sources) lookup(ref *config.Ref) (*node, string) {
	var document *node
	absent := ""
	switch ref.Source {
	case config.SourceEvent:
		if s.masked != nil {
			n, _ := s.masked.value(ref.Path)
			return n, ""
		}
		document, absent = s.event.node(), "the event is not JSON"
	case config.SourceRequest:
		document, absent = s.sent.node(), "the request body is not JSON"
	case config.SourceResponse:
		document, absent = s.response.root(), "the response is not JSON"
	case config.SourceFrom:
		document, absent = s.upstreamResponse(ref.From), s.missingReason(ref.From)
	}
	if document == nil {
		return nil, fmt.Sprintf("placeholder {%s}: %s", ref.Name, absent)
	}
	found := document.find(ref.Path)
	if found.count != 1 {
		return nil, fmt.Sprintf("placeholder {%s}: %s", ref.Name, found)
	}
	if ref.Source == config.SourceFrom && isMask(found.one) {
		return nil, fmt.Sprintf("placeholder {%s}: %s redacts this value before it is stored", ref.Name, ref.From)
	}
	return found.one, ""
}

// value returns a placeholder's value as JSON, after applying any conversions that the
// file specifies.
func (s *sources) value(ref *config.Ref) (json []byte, reason string) {
	if len(ref.As) == 0 && ref.Header == "" && ref.Source != config.SourceMeta {
		n, reason := s.lookup(ref)
		if reason != "" {
			return nil, reason
		}
		return n.raw, ""
	}
	text, reason := s.text(ref)
	switch {
	case reason != "":
		return nil, reason
	case len(ref.As) > 0 && ref.As[len(ref.As)-1] == config.AsNumber:
		return []byte(text), ""
	}
	return AppendText(nil, text), ""
}

// text returns a placeholder's value as a string. Strings are unquoted; numbers keep every digit.
func (s *sources) text(ref *config.Ref) (text, reason string) {
	text, reason = s.plainText(ref)
	for _, form := range ref.As {
		switch {
		case reason != "":
			return "", reason
		case form == config.Basename:
			text = basename(text)
		case form == config.AsNumber && !config.IsNumber(text):
			return "", fmt.Sprintf("placeholder {%s}: value is not a number", ref.Name)
		}
	}
	return text, reason
}

// basename returns the last segment of the path of a URL, decoded.
func basename(link string) string {
	link, _, _ = strings.Cut(link, "?")
	last := path.Base(strings.TrimRight(link, "/"))
	if text, err := url.PathUnescape(last); err == nil {
		return text
	}
	return last
}

func (s *sources) plainText(ref *config.Ref) (text, reason string) {
	switch {
	case ref.Source == config.SourceMeta:
		return s.meta(ref.From), ""
	case ref.Header != "":
		if text = s.response.header.Get(ref.Header); text == "" {
			reason = fmt.Sprintf("placeholder {%s}: the response has no such header", ref.Name)
		}
		return text, reason
	}
	n, reason := s.lookup(ref)
	if reason != "" {
		return "", reason
	}
	switch n.kind {
	case kindNumber, kindBool:
		return string(n.raw), ""
	case kindText:
		text, ok := n.text()
		if !ok {
			return "", fmt.Sprintf("placeholder {%s}: value is not valid Unicode", ref.Name)
		}
		return text, ""
	}
	return "", fmt.Sprintf("placeholder {%s}: value is %s", ref.Name, n.kind)
}

func (s *sources) meta(name string) string {
	switch name {
	case config.MetaEventID:
		return s.in.EventID
	case config.MetaEventType:
		return s.in.EventType
	case config.MetaAggregateID:
		return s.in.AggregateID
	case config.MetaCreatedAt:
		return s.createdAt()
	case config.MetaIdempotencyKey:
		return s.in.Key
	}
	return s.destination
}

func (s *sources) createdAt() string { return s.in.CreatedAt.UTC().Format(time.RFC3339Nano) }
