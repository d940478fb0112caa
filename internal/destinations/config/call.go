package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"mime"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// Encoding says how the JSON value of a body is sent.
type Encoding string

// The encodings.
const (
	EncodingJSON       Encoding = ""
	EncodingText       Encoding = "text"        // a string is sent without quotes or escapes
	EncodingForm       Encoding = "form"        // a[b][0]=x&a[b][1]=y
	EncodingFormRepeat Encoding = "form-repeat" // a[b]=x&a[b]=y
)

// IsForm reports whether the body is sent as application/x-www-form-urlencoded.
func (e Encoding) IsForm() bool { return e == EncodingForm || e == EncodingFormRepeat }

const formMediaType = "application/x-www-form-urlencoded"

// callKeys are the keys of a mapping that describes a request.
var callKeys = []string{"method", "url", "query", "headers", "content_type", "body", "form", "form_lists"}

// call parses the callKeys of m. Except for url and headers, those that m lacks are inherited from
// base, the top-level request mapping, which may be nil. common holds the inherited headers.
func (p *fileParser) call(m, base *yamlfile.Node, defaultMethod string, common []Header, in scope) Call {
	inherit := func(key string) (*yamlfile.Node, scope) {
		if base == nil || overrides(m, key) {
			return m.Get(key), in.at(key)
		}
		return base.Get(key), scope{"request." + key, in.variables}
	}
	var c Call
	method, at := inherit("method")
	c.Method = p.method(method, at.keyPath, defaultMethod)
	if m.Get("url") == nil && method != nil && c.Method == "DELETE" {
		p.Add(m.Pos, in.keyPath+".url is required with DELETE", `set url: "" to delete base_url itself`)
	}
	c.URL = p.url(m.Get("url"), in.at("url"))
	c.URL.Params = p.query(inherit("query"))
	c.Headers = p.headers(m.Get("headers"), common, in.at("headers"))
	p.payload(&c, inherit)
	if n := m.Get("content_type"); n != nil && c.Body == nil {
		p.Add(n.Pos, in.keyPath+".content_type requires body or form", "remove it")
	}
	return c
}

// overrides reports whether the call m keeps a key from being inherited. It does if it sets that key, or describes its
// body in the other way. For example, an undo with a body does not inherit the request's form.
func overrides(m *yamlfile.Node, key string) bool {
	if m.Get(key) != nil {
		return true
	}
	switch key {
	case "form", "form_lists":
		return m.Get("body") != nil
	case "body":
		return m.Get("form") != nil
	}
	return false
}

// payload parses the keys that describe the body.
func (p *fileParser) payload(c *Call, get func(key string) (*yamlfile.Node, scope)) {
	contentType, typeAt := get("content_type")
	c.ContentType = p.contentType(contentType, c.Headers, typeAt.keyPath)
	media := c.MediaType()
	body, bodyAt := get("body")
	form, formAt := get("form")
	lists, listsAt := get("form_lists")
	repeat := yamlfile.Choice(p.Reader, lists, listsAt.keyPath, "indexed", "repeated") == "repeated"
	switch {
	case form != nil:
		if body != nil {
			p.Add(form.Pos, formAt.keyPath+" cannot be combined with body", "remove one of them")
		}
		if media != "" && media != formMediaType {
			p.Add(form.Pos, formAt.keyPath+" cannot be sent as "+yamlfile.Truncate(media), "remove the content type, or use body")
		}
		c.Body = p.body(form, c.Method, formAt)
		c.Encoding = EncodingForm
		c.ContentType = cmp.Or(c.ContentType, formMediaType)
		if repeat {
			c.Encoding = EncodingFormRepeat
		}
		p.checkForm(form, c.Body, formAt.keyPath)
		return
	case lists != nil:
		p.Add(lists.Pos, listsAt.keyPath+" requires form", "remove it")
	}
	c.Body = p.body(body, c.Method, bodyAt)
	switch {
	case c.Body == nil, media == "", media == "application/json", strings.HasSuffix(media, "+json"):
	case c.Body.Kind == ValueText:
		c.Encoding = EncodingText
	case !strings.Contains(media, "json"): // such as application/x-amz-json-1.0
		p.Add(body.Pos, fmt.Sprintf("%s must be a string to be sent as %s", bodyAt.keyPath, yamlfile.Truncate(media)),
			"write the body as text, or use form")
	}
}

// MediaType returns the configured media type without parameters, or "".
func (c *Call) MediaType() string {
	text := c.ContentType
	for _, h := range c.Headers {
		if strings.EqualFold(h.Name, "Content-Type") {
			text, _ = h.Value.Literal()
		}
	}
	media, _, _ := mime.ParseMediaType(text)
	return media
}

func (p *fileParser) checkForm(n *yamlfile.Node, v *Value, keyPath string) {
	if v != nil && v.Kind != ValueObject && v.Text.Whole() == nil && (n.Kind != yamlfile.String || len(v.Text.Parts) > 0) {
		p.Add(n.Pos, fmt.Sprintf("%s must be a mapping, not %s", keyPath, n.Kind), "example: name: value")
	}
	var check func(n *yamlfile.Node)
	check = func(n *yamlfile.Node) {
		if n.Kind == yamlfile.Null {
			p.Add(n.Pos, keyPath+" cannot contain null", `write "" for an empty value`)
		}
		for _, item := range n.Items {
			check(item)
		}
		for _, pair := range n.Pairs {
			check(pair.Value)
		}
	}
	if v != nil {
		check(n)
	}
}

// SameRequest reports whether two calls have the same templates for method, URL, headers and body.
func (c *Call) SameRequest(other *Call) bool {
	return c == other || bytes.Equal(c.requestTemplate(), other.requestTemplate())
}

// SameEndpoint reports whether two calls have the same method and, apart from expressions, path.
func (c *Call) SameEndpoint(other *Call) bool {
	return c.Method == other.Method && sample(c.URL.Path) == sample(other.URL.Path)
}

// requestTemplate encodes the request, with each expression as its source.
func (c *Call) requestTemplate() []byte {
	text, _ := json.Marshal([]any{c.Method, c.URL, c.Headers, c.Body, c.ContentType, c.Encoding}) // every part can be encoded
	return text
}

// expressions lists the expressions of the request.
func (c *Call) expressions() []*expr.Expr {
	out := c.URL.Query.appendExpressions(c.URL.Path.appendExpressions(nil))
	for _, param := range slices.Concat(c.URL.Params, c.Headers) {
		out = param.Value.appendExpressions(out)
	}
	if c.Body != nil {
		out = c.Body.appendExpressions(out)
	}
	return out
}

// Reads reports whether the request reads a variable.
func (c *Call) Reads(variable string) bool {
	return slices.ContainsFunc(c.expressions(), func(e *expr.Expr) bool { return e.Reads(variable) })
}

var methods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"}

func (p *fileParser) method(n *yamlfile.Node, keyPath, fallback string) string {
	text, ok := p.Text(n, keyPath)
	if !ok {
		return fallback
	}
	if upper := strings.ToUpper(text); slices.Contains(methods, upper) {
		return upper
	}
	p.Add(n.Pos, fmt.Sprintf("%s cannot be %q", keyPath, yamlfile.Truncate(text)), yamlfile.DidYouMean(text, methods))
	return fallback
}

func (p *fileParser) body(n *yamlfile.Node, method string, in scope) *Value {
	switch {
	case n == nil:
		return nil
	case n.Kind == yamlfile.Null:
		p.Add(n.Pos, in.keyPath+" is empty", "remove the key to send no body")
		return nil
	case method == "GET" || method == "HEAD":
		p.Add(n.Pos, fmt.Sprintf("%s is not allowed with %s", in.keyPath, method), "use query parameters instead")
		return nil
	}
	v := p.value(n, in)
	return &v
}
