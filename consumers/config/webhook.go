package config

import (
	"net/http"
	"time"
)

// Webhook is the validated outcomes section of a source file.
type Webhook struct {
	// Spec holds the address, the credentials and the timeout. It has no routes.
	Spec *Spec
	// URL is the encoded path with the query, to be appended to the base URL.
	URL string
	// Header holds the configured headers and Content-Type.
	Header http.Header
}

var webhookKeys = []string{"base_url", "url", "auth", "tls", "proxy", "headers", "timeout"}

// ParseWebhook parses the outcomes section of a source file, using name in messages. It returns nil
// if there is none. The error is a *Problems.
func ParseWebhook(name string, data []byte) (*Webhook, error) {
	const key = "outcomes"
	p := &fileParser{reader: &reader{file: name}, spec: &Spec{Name: key, File: name}}
	root := p.tree(data)
	section := root.get(key)
	m := p.fields(section, key, webhookKeys...)
	if section == nil || section.kind != kindMap {
		return nil, asError(p.problems)
	}
	p.connection(m)
	p.spec.Timeout = p.duration(m.get("timeout"), key+".timeout", 10*time.Second, 10*time.Millisecond, time.Minute)
	p.spec.RetryAfter = RetryAfter{Header: "Retry-After", Format: WaitAuto, Cap: 10 * time.Minute}
	w := &Webhook{Spec: p.spec, Header: http.Header{"Content-Type": {"application/json"}}}
	p.requireKeys(m, keyPos(root, key), key, "url")
	if n := m.get("url"); n != nil {
		u := p.url(n, scope{keyPath: key + ".url", variables: commonVariables})
		if w.URL = p.constant(u.Path, n.pos, key+".url"); u.HasQuery {
			w.URL += "?" + p.constant(u.Query, n.pos, key+".url")
		}
	}
	for _, h := range p.headers(m.get("headers"), nil, scope{keyPath: key + ".headers", variables: commonVariables}) {
		w.Header.Set(h.Name, p.constant(h.Value, keyPos(m.get("headers"), h.Name), key+".headers."+h.Name))
	}
	if err := asError(p.problems); err != nil {
		return nil, err
	}
	return w, nil
}

// constant returns the text of a template that must not have placeholders.
func (p *fileParser) constant(t Template, pos Pos, keyPath string) string {
	for _, part := range t.Parts {
		if part.Expr != nil {
			p.add(pos, keyPath+" cannot contain placeholders", "the request body identifies the aggregate and the event")
		}
	}
	return sample(t)
}
