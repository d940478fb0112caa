package config

import (
	"fmt"
	"mime"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// standardHeaders are set by Ebb or by the HTTP transport.
var standardHeaders = []string{
	"idempotency-key", "x-event-id", "x-event-type", "x-aggregate-id", "x-destination",
	"x-created-at", "traceparent", "x-undo-aggregate-id", "x-undo-event-type",
	"x-undo-destination", "host", "content-length", "transfer-encoding", "connection",
	"te", "trailer", "upgrade", "keep-alive", "proxy-connection", "expect", "accept-encoding",
}

// credentialHeaders carry secrets, which must not be stored with a request.
var credentialHeaders = []string{
	"authorization", "proxy-authorization", "cookie", "x-api-key", "api-key", "x-auth-token",
}

func isStandardHeader(name string) bool {
	return slices.Contains(standardHeaders, strings.ToLower(name))
}

// validHeaderName reports whether a name is an RFC 9110 token.
var validHeaderName = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$").MatchString

// headers parses a header mapping and merges it over common.
func (p *fileParser) headers(n *yamlfile.Node, common []Header, in scope) []Header {
	out := slices.Clone(common)
	if n == nil {
		return out
	}
	keyPath := in.keyPath
	if n.Kind != yamlfile.Map {
		p.Add(n.Pos, fmt.Sprintf("%s must be a mapping, not %s", keyPath, n.Kind), "example: X-Name: value")
		return out
	}
	var own []string
	for _, pair := range n.Pairs {
		lower := strings.ToLower(pair.Key)
		if slices.Contains(own, lower) {
			p.Add(pair.Pos, fmt.Sprintf("duplicate header %q in %s", yamlfile.Truncate(pair.Key), keyPath), "header names are case-insensitive")
			continue
		}
		own = append(own, lower)
		if !p.headerName(pair, keyPath) {
			continue
		}
		in.keyPath = keyPath + "." + pair.Key
		value, ok := p.headerValue(pair.Value, in)
		if !ok {
			continue
		}
		out = slices.DeleteFunc(out, func(h Header) bool { return strings.EqualFold(h.Name, pair.Key) })
		out = append(out, Header{Name: pair.Key, Value: value})
	}
	return out
}

// usingOwnKey returns a copy of the headers for a poll, lookup or abort, in which key is that request's own.
// Given the call's key in a header such as PayPal-Request-Id, an API would only repeat its response to the call.
func usingOwnKey(headers []Header) []Header {
	out := slices.Clone(headers)
	for i := range out {
		out[i].UsesOwnKey = true
	}
	return out
}

// contentType parses the body's media type.
func (p *fileParser) contentType(n *yamlfile.Node, headers []Header, keyPath string) string {
	text, ok := p.Text(n, keyPath)
	if !ok {
		return ""
	}
	if !isMediaType(text) {
		p.Add(n.Pos, fmt.Sprintf("%s %q is not a media type", keyPath, yamlfile.Truncate(text)), "example: application/json")
		return ""
	}
	for _, h := range headers {
		if strings.EqualFold(h.Name, "Content-Type") {
			p.Add(n.Pos, keyPath+" conflicts with the Content-Type header", "remove one of them")
		}
	}
	return text
}

func isMediaType(text string) bool {
	media, _, err := mime.ParseMediaType(text)
	return err == nil && strings.Contains(media, "/") && !strings.ContainsFunc(text, isControl)
}

func (p *fileParser) headerName(pair yamlfile.Pair, keyPath string) bool {
	lower := strings.ToLower(pair.Key)
	switch {
	case !validHeaderName(pair.Key):
		p.Add(pair.Pos, fmt.Sprintf("invalid header name %q in %s", yamlfile.Truncate(pair.Key), keyPath),
			"use letters, digits and -, as in X-Tenant")
	case slices.Contains(standardHeaders, lower):
		p.Add(pair.Pos, fmt.Sprintf("header %s in %s is set by Ebb", pair.Key, keyPath), "remove it")
	case slices.Contains(credentialHeaders, lower):
		p.Add(pair.Pos, fmt.Sprintf("header %s in %s would store a credential in the database", pair.Key, keyPath), "use auth with ${env:NAME}")
	case p.spec.Auth.setsHeader(pair.Key):
		p.Add(pair.Pos, fmt.Sprintf("header %s in %s is set by auth", pair.Key, keyPath), "remove it")
	default:
		return true
	}
	return false
}

func (p *fileParser) headerValue(n *yamlfile.Node, in scope) (Template, bool) {
	switch n.Kind {
	case yamlfile.Number, yamlfile.Bool:
		return Template{Parts: []Part{{Literal: n.Text}}}, true
	}
	if _, ok := p.Text(n, in.keyPath); !ok {
		return Template{}, false
	}
	t := p.template(n, in, false)
	if strings.ContainsFunc(sample(t), isControl) {
		p.Add(n.Pos, in.keyPath+" contains a control character", "use a single line of text")
		return Template{}, false
	}
	return t, true
}

func isControl(c rune) bool { return c < 0x20 || c >= 0x7f && c <= 0x9f }
