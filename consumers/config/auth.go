package config

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/url"
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
)

// AuthKind is an authentication method.
type AuthKind string

// Authentication methods.
const (
	AuthNone   AuthKind = ""
	AuthBearer AuthKind = "bearer"
	AuthBasic  AuthKind = "basic"
	AuthHeader AuthKind = "header"
	AuthOAuth2 AuthKind = "oauth2"
)

// Auth configures how Ebb authenticates to a destination.
type Auth struct {
	Kind AuthKind
	// Header is the header name for AuthHeader.
	Header string
	// User is the username for AuthBasic or the client ID for AuthOAuth2.
	User Secret
	// Value is the token, password, header value or client secret.
	Value Secret
	// OAuth2 holds the remaining parameters for AuthOAuth2.
	OAuth2 OAuth2
	// TLS is an optional client certificate. It can be combined with any Kind.
	TLS *ClientTLS
}

// OAuth2 configures the client credentials grant (RFC 6749, section 4.4).
type OAuth2 struct {
	TokenURL Secret
	Scopes   []string
	Audience string // omitted if empty
	// InBody sends the client ID and secret in the form body instead of using basic authentication.
	InBody bool
}

// ClientTLS holds a client certificate, its key, and optional CA certificates for verifying the
// destination.
type ClientTLS struct{ Cert, Key, CA Secret }

// Connection holds the resolved values of a Spec's references. It prints as "[redacted]".
type Connection struct {
	BaseURL *url.URL
	// Header and Value form the authentication header. They are empty for AuthNone and AuthOAuth2.
	Header, Value string
	// OAuth2 fetches access tokens. It is nil unless the destination uses OAuth2.
	OAuth2 *clientcredentials.Config
	// TLS is the client certificate, or the zero value if there is none.
	TLS Certificates
	// Secrets lists the credentials to remove from a response before it is stored.
	Secrets []string
}

// Certificates holds the PEM data of a resolved ClientTLS. An empty CA selects the system roots.
type Certificates struct{ Cert, Key, CA string }

const redacted = "[redacted]"

// Format redacts the connection for every verb.
func (Connection) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, redacted) }

// MarshalText redacts the connection in JSON and logs.
func (Connection) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// Resolve reads the current value of every reference. Errors are of type *ResolveError.
func (s *Spec) Resolve(from Lookup) (*Connection, error) {
	if s.Handler {
		return &Connection{}, nil
	}
	r := &resolver{Lookup: from, destination: s.Name}
	a := s.Auth
	c := &Connection{BaseURL: r.address(s.BaseURL, "base_url", a.Kind != AuthNone)}
	if a.TLS != nil {
		if r.err == nil && c.BaseURL.Scheme != "https" {
			r.fail("base_url", s.BaseURL.text, "must start with https:// when auth.mtls is set")
		}
		c.TLS = Certificates{r.pem(a.TLS.Cert, "auth.mtls.cert"), r.pem(a.TLS.Key, "auth.mtls.key"), r.pem(a.TLS.CA, "auth.mtls.ca")}
	}
	switch a.Kind {
	case AuthNone:
	case AuthOAuth2:
		c.OAuth2 = r.oauth2(a)
		c.Secrets = []string{c.OAuth2.ClientSecret}
	default:
		user, value := r.text(a.User, "auth"), r.text(a.Value, "auth")
		c.authenticate(a, user, value)
	}
	if r.err != nil {
		return nil, r.err
	}
	return c, nil
}

func (c *Connection) authenticate(a Auth, user, value string) {
	c.Header, c.Secrets = "Authorization", []string{value}
	switch a.Kind {
	case AuthBearer:
		c.Value = "Bearer " + value
	case AuthBasic:
		pair := base64.StdEncoding.EncodeToString([]byte(user + ":" + value))
		c.Value, c.Secrets = "Basic "+pair, append(c.Secrets, pair)
	case AuthHeader:
		c.Header, c.Value = a.Header, value
	}
}

func (r *resolver) oauth2(a Auth) *clientcredentials.Config {
	c := &clientcredentials.Config{Scopes: a.OAuth2.Scopes, EndpointParams: url.Values{}, AuthStyle: oauth2.AuthStyleInHeader}
	if u := r.address(a.OAuth2.TokenURL, "auth.oauth2.token_url", true); u != nil {
		c.TokenURL = u.String()
	}
	c.ClientID, c.ClientSecret = r.text(a.User, "auth.oauth2.client_id"), r.text(a.Value, "auth.oauth2.client_secret")
	if a.OAuth2.Audience != "" {
		c.EndpointParams.Set("audience", a.OAuth2.Audience)
	}
	if a.OAuth2.InBody {
		c.AuthStyle = oauth2.AuthStyleInParams
	}
	return c
}

var authKinds = []string{"bearer", "basic", "header", "oauth2"}

func (p *fileParser) auth(n *node) Auth {
	if n == nil {
		return Auth{}
	}
	m := p.fields(n, "auth", append([]string{"mtls"}, authKinds...)...)
	var a Auth
	kinds := 0
	for _, kind := range authKinds {
		val := m.get(kind)
		if val == nil {
			continue
		}
		if kinds++; kinds == 1 {
			a = p.authKind(AuthKind(kind), val)
		}
	}
	if n.kind == kindMap && (kinds > 1 || len(m.pairs) == 0) {
		p.add(n.pos, fmt.Sprintf("auth must have one method, found %d", kinds), "use bearer, basic, header or oauth2, optionally with mtls")
	}
	if val := m.get("mtls"); val != nil {
		a.TLS = p.clientTLS(val)
	}
	return a
}

func (p *fileParser) authKind(kind AuthKind, val *node) Auth {
	switch kind {
	case AuthBearer:
		return Auth{Kind: AuthBearer, Value: p.credential(val, "auth.bearer")}
	case AuthBasic:
		b := p.fields(val, "auth.basic", "user", "password")
		p.requireKeys(b, val.pos, "auth.basic", "user", "password")
		return Auth{
			Kind: AuthBasic, User: p.secret(b.get("user"), "auth.basic.user"), Value: p.credential(b.get("password"), "auth.basic.password"),
		}
	case AuthHeader:
		h := p.fields(val, "auth.header", "name", "value")
		p.requireKeys(h, val.pos, "auth.header", "name", "value")
		name, _ := p.text(h.get("name"), "auth.header.name")
		if name != "" && (!validHeaderName(name) || isStandardHeader(name)) {
			p.add(h.get("name").pos, fmt.Sprintf("auth.header.name cannot be %q", truncate(name)),
				"use the header that the API expects, such as X-Api-Key")
		}
		return Auth{Kind: AuthHeader, Header: name, Value: p.credential(h.get("value"), "auth.header.value")}
	}
	return p.oauth2(val)
}

func (p *fileParser) oauth2(n *node) Auth {
	const keyPath = "auth.oauth2"
	m := p.fields(n, keyPath, "token_url", "client_id", "client_secret", "scope", "audience", "send")
	p.requireKeys(m, n.pos, keyPath, "token_url", "client_id", "client_secret")
	a := Auth{
		Kind: AuthOAuth2, User: p.secret(m.get("client_id"), keyPath+".client_id"),
		Value: p.credential(m.get("client_secret"), keyPath+".client_secret"),
	}
	a.OAuth2.TokenURL = p.address(m.get("token_url"), keyPath+".token_url", "https://login.example.com/oauth2/token")
	a.OAuth2.InBody = choice(p.reader, m.get("send"), keyPath+".send", "header", "body") == "body"
	for _, s := range p.names(m.get("scope"), keyPath+".scope", nameRule{validScope, "use printable ASCII characters, as in orders:write"}) {
		a.OAuth2.Scopes = append(a.OAuth2.Scopes, s.name)
	}
	a.OAuth2.Audience, _ = p.text(m.get("audience"), keyPath+".audience")
	return a
}

// validScope reports whether text is a space-separated list of RFC 6749 scope tokens.
func validScope(text string) bool {
	for _, c := range []byte(text) {
		if c < 0x20 || c > 0x7e || c == '"' || c == '\\' {
			return false
		}
	}
	return strings.TrimSpace(text) == text
}

func (p *fileParser) clientTLS(n *node) *ClientTLS {
	m := p.fields(n, "auth.mtls", "cert", "key", "ca")
	p.requireKeys(m, n.pos, "auth.mtls", "cert", "key")
	return &ClientTLS{
		Cert: p.pem(m.get("cert"), "auth.mtls.cert"), Key: p.pem(m.get("key"), "auth.mtls.key"), CA: p.pem(m.get("ca"), "auth.mtls.ca"),
	}
}

// pem parses the location of PEM data, given as a file path or a reference.
func (p *fileParser) pem(n *node, keyPath string) Secret {
	s := p.secret(n, keyPath)
	switch {
	case s.text == "" || s.hasReference():
	case strings.Contains(s.text, "-----BEGIN"):
		p.add(n.pos, keyPath+" must not contain inline PEM data", "use a file path, ${file:PATH} or ${env:NAME}")
	default:
		s.parts = []secretPart{{source: "file", name: s.text}}
	}
	return s
}

// credential parses a secret that must be a reference. Error messages omit the text because it may
// be the credential itself.
func (p *fileParser) credential(n *node, keyPath string) Secret {
	s := p.secret(n, keyPath)
	if n != nil && n.kind == kindString && n.text != "" && !s.hasReference() {
		p.add(n.pos, keyPath+" must not be a hardcoded secret", "use ${env:NAME} or ${file:PATH}")
	}
	return s
}

func (p *fileParser) secret(n *node, keyPath string) Secret {
	if n == nil {
		return Secret{}
	}
	if n.kind != kindString || n.text == "" {
		p.add(n.pos, fmt.Sprintf("%s must be a string, not %s", keyPath, describeSecret(n)), "use ${env:NAME} or ${file:PATH}")
		return Secret{}
	}
	s, message := parseSecret(n.text)
	if message != "" {
		p.add(n.pos, keyPath+" "+message, "use ${env:NAME} or ${file:PATH}")
		return Secret{}
	}
	return s
}

func describeSecret(n *node) string {
	if n.kind == kindString {
		return "empty"
	}
	return n.kind.String()
}

func (p *fileParser) requireKeys(m *node, pos Pos, keyPath string, keys ...string) {
	for _, key := range keys {
		if m.get(key) == nil {
			p.add(pos, fmt.Sprintf("%s.%s is required", keyPath, key), "add the "+key+" key")
		}
	}
}

func (p *fileParser) baseURL(root *node) Secret {
	n := root.get("base_url")
	if n == nil {
		p.add(root.pos, "base_url is required", `example: base_url: "${env:`+strings.ToUpper(envName(p.spec.Name))+`_URL}"`)
		return Secret{}
	}
	return p.address(n, "base_url", "https://api.example.com/v1")
}

// address parses a URL, and validates it immediately if it has no references.
func (p *fileParser) address(n *node, keyPath, example string) Secret {
	s := p.secret(n, keyPath)
	if s.text != "" && !s.hasReference() {
		if _, reason := checkBaseURL(s.text); reason != "" {
			p.add(n.pos, keyPath+" "+reason, "example: "+example)
		}
	}
	return s
}

func envName(name string) string {
	if name == "" {
		return "NAME"
	}
	return strings.ReplaceAll(name, "-", "_")
}
