package config

import (
	"fmt"
	"mime"
	"slices"
	"strings"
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

func validHeaderName(name string) bool {
	for _, c := range []byte(name) {
		alnum := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !alnum && strings.IndexByte("!#$%&'*+-.^_`|~", c) < 0 {
			return false
		}
	}
	return name != ""
}

// headers parses a header mapping and merges it over common.
func (p *fileParser) headers(n *node, common []Header, in scope) []Header {
	out := slices.Clone(common)
	if n == nil {
		return out
	}
	keyPath := in.keyPath
	if n.kind != kindMap {
		p.add(n.pos, fmt.Sprintf("%s must be a mapping, not %s", keyPath, n.kind), "example: X-Name: value")
		return out
	}
	var own []string
	for _, pair := range n.pairs {
		lower := strings.ToLower(pair.key)
		if slices.Contains(own, lower) {
			p.add(pair.pos, fmt.Sprintf("duplicate header %q in %s", truncate(pair.key), keyPath), "header names are case-insensitive")
			continue
		}
		own = append(own, lower)
		if !p.headerName(pair, keyPath) {
			continue
		}
		in.keyPath = keyPath + "." + pair.key
		value, ok := p.headerValue(pair.val, in)
		if !ok {
			continue
		}
		out = slices.DeleteFunc(out, func(h Header) bool { return strings.EqualFold(h.Name, pair.key) })
		out = append(out, Header{Name: pair.key, Value: value})
	}
	return out
}

// contentType parses the body's media type.
func (p *fileParser) contentType(n *node, headers []Header, keyPath string) string {
	if n == nil {
		return ""
	}
	text, ok := p.text(n, keyPath)
	if !ok {
		return ""
	}
	media, _, err := mime.ParseMediaType(text)
	if err != nil || !strings.Contains(media, "/") || strings.ContainsFunc(text, isControl) {
		p.add(n.pos, fmt.Sprintf("%s %q is not a media type", keyPath, truncate(text)), "example: application/json")
		return ""
	}
	for _, h := range headers {
		if strings.EqualFold(h.Name, "Content-Type") {
			p.add(n.pos, keyPath+" conflicts with the Content-Type header", "remove one of them")
		}
	}
	return text
}

func (p *fileParser) headerName(pair pair, keyPath string) bool {
	lower := strings.ToLower(pair.key)
	switch {
	case !validHeaderName(pair.key):
		p.add(pair.pos, fmt.Sprintf("invalid header name %q in %s", truncate(pair.key), keyPath), "use letters, digits and -, as in X-Tenant")
	case slices.Contains(standardHeaders, lower):
		p.add(pair.pos, fmt.Sprintf("header %s in %s is set by Ebb", pair.key, keyPath), "remove it")
	case slices.Contains(credentialHeaders, lower):
		p.add(pair.pos, fmt.Sprintf("header %s in %s would store a credential in the database", pair.key, keyPath), "use auth with ${env:NAME}")
	case p.spec.Auth.setsHeader(pair.key):
		p.add(pair.pos, fmt.Sprintf("header %s in %s is set by auth", pair.key, keyPath), "remove it")
	default:
		return true
	}
	return false
}

func (p *fileParser) headerValue(n *node, in scope) (Template, bool) {
	switch n.kind {
	case kindNumber, kindBool:
		return Template{Parts: []Part{{Literal: n.text}}}, true
	}
	if _, ok := p.text(n, in.keyPath); !ok {
		return Template{}, false
	}
	t := p.template(n, in, false)
	if strings.ContainsFunc(sample(t), isControl) {
		p.add(n.pos, in.keyPath+" contains a control character", "use a single line of text")
		return Template{}, false
	}
	return t, true
}

func isControl(c rune) bool { return c < 0x20 || c >= 0x7f && c <= 0x9f }
