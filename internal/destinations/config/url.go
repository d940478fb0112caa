package config

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// URL is a request target relative to the base URL: a path that is empty or has a leading slash, and
// an optional query. Each placeholder expands to an escaped path segment, part of a segment, or a
// query value.
type URL struct {
	Path     Template
	Query    Template
	HasQuery bool
	// Params holds the entries of "query", which follow Query. They are not yet escaped.
	Params []Header
}

func (p *fileParser) url(n *yamlfile.Node, in scope) URL {
	if n == nil || n.Kind == yamlfile.String && n.Text == "" {
		return URL{}
	}
	text, ok := p.Text(n, in.keyPath)
	if !ok {
		return URL{}
	}
	if !strings.HasPrefix(text, "/") || strings.HasPrefix(text, "//") {
		p.Add(n.Pos, in.keyPath+" must start with a single slash", "put the scheme, host and path prefix in base_url")
		return URL{}
	}
	t := p.template(n, in, false)
	u, reason := splitURL(t)
	if reason != "" {
		p.Add(n.Pos, in.keyPath+" "+reason, "percent-encode special characters, and use placeholders only in path segments and query values")
	}
	return u
}

// query parses a mapping of query parameters.
func (p *fileParser) query(n *yamlfile.Node, in scope) []Header {
	if n == nil {
		return nil
	}
	if n.Kind != yamlfile.Map || len(n.Pairs) == 0 {
		p.Add(n.Pos, fmt.Sprintf("%s must be a mapping, not %s", in.keyPath, n.Kind), `example: name: "{{ event.id }}"`)
		return nil
	}
	var params []Header
	for _, pair := range n.Pairs {
		if pair.Key == "" || strings.Contains(pair.Key, "{{") {
			p.Add(pair.Pos, fmt.Sprintf("key %q in %s is empty or has a placeholder", yamlfile.Truncate(pair.Key), in.keyPath),
				"placeholders are allowed in values only")
		} else if value, ok := p.headerValue(pair.Value, in.at(pair.Key)); ok {
			params = append(params, Header{Name: pair.Key, Value: value})
		}
	}
	return params
}

// EscapeURL percent-encodes everything except the unreserved characters of RFC 3986. Unlike
// url.QueryEscape, it encodes a space as %20, because some servers treat "+" literally.
func EscapeURL(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// splitURL splits a template at its first literal question mark. bad describes any validation
// failure.
func splitURL(t Template) (u URL, reason string) {
	for _, part := range t.Parts {
		target := &u.Path
		if u.HasQuery {
			target = &u.Query
		}
		if part.Expr != nil {
			if u.HasQuery && !inQueryValue(u.Query) {
				return u, "has a placeholder in a query parameter name"
			}
			target.Parts = append(target.Parts, part)
			continue
		}
		if c := strings.IndexFunc(part.Literal, invalidURLRune); c >= 0 {
			return u, fmt.Sprintf("contains invalid character %q", []rune(part.Literal[c:])[0])
		}
		path := part.Literal
		var query string
		var cut bool
		if !u.HasQuery {
			path, query, cut = strings.Cut(part.Literal, "?")
		}
		if path != "" {
			target.Parts = append(target.Parts, Part{Literal: path})
		}
		if cut {
			u.HasQuery = true
			if query != "" {
				u.Query.Parts = append(u.Query.Parts, Part{Literal: query})
			}
		}
	}
	return u, checkSegments(u)
}

// checkSegments validates u with "x" substituted for each placeholder.
func checkSegments(u URL) string {
	path := sample(u.Path)
	query := sample(u.Query)
	decoded, err := url.PathUnescape(path)
	if err != nil {
		return "has invalid percent-encoding"
	}
	if _, err := url.QueryUnescape(query); err != nil {
		return "has invalid percent-encoding in its query"
	}
	if hasDotSegment(decoded) || strings.Contains(decoded, `\`) {
		return "has a . or .. segment or a backslash"
	}
	return ""
}

func sample(t Template) string {
	var b strings.Builder
	for _, part := range t.Parts {
		if part.Expr != nil {
			b.WriteByte('x')
		} else {
			b.WriteString(part.Literal)
		}
	}
	return b.String()
}

func inQueryValue(query Template) bool {
	text := sample(query)
	return strings.Contains(text[strings.LastIndexByte(text, '&')+1:], "=")
}

// invalidURLRune reports whether c is invalid in an RFC 3986 path or query.
func invalidURLRune(c rune) bool {
	switch {
	case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9':
		return false
	}
	return !strings.ContainsRune("-._~!$&'()*+,;=:@%/?", c)
}
