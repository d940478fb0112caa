package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"
	"golang.org/x/oauth2"

	"github.com/ebbline/ebb/internal/parse/address"
	"github.com/ebbline/ebb/internal/parse/secretfile"
)

// Maximum ages of cookies. When a session expires, the browser is sent to the identity provider,
// which does not prompt if the user is still signed in there.
const (
	sessionTTL = time.Hour
	signInTTL  = 10 * time.Minute
)

// signInCookie is suffixed with the state parameter so that several pages can sign in concurrently.
const signInCookie = "ebb-signin-"

// openID authenticates users with OpenID Connect. Sessions are signed cookies, so only revocations
// are stored.
type openID struct {
	Issuer     string `yaml:"issuer"`
	Client     string `yaml:"client"`
	SecretFile string `yaml:"secret_file"`
	URL        string `yaml:"url"`
	// SessionKeyFile holds the random key that signs cookies. All replicas must have the same key.
	SessionKeyFile string `yaml:"session_key_file"`
	// Claim is the claim that holds the user name. It defaults to "email".
	Claim string `yaml:"claim"`
	// Scopes lists the scopes to request in addition to "openid". It defaults to "email" and
	// "profile".
	Scopes []string `yaml:"scopes"`

	secret string
	key    []byte // signs the cookies

	mu       sync.Mutex
	provider *oidc.Provider // nil until discovery succeeds
}

func (o *openID) parse() error {
	o.Claim = cmp.Or(o.Claim, "email")
	if o.Scopes == nil {
		o.Scopes = []string{"email", "profile"}
	}
	at, err := url.Parse(o.URL)
	issuerErr := address.CheckBaseURL(o.Issuer)
	problems := errors.Join(
		check(o.Issuer != "", "openid.issuer is required; set it to the identity provider's URL"),
		check(o.Issuer == "" || issuerErr == nil, "openid.issuer %v", issuerErr),
		check(o.Client != "", "openid.client is required; set it to the OAuth client ID"),
		check(o.SecretFile != "", "openid.secret_file is required; set it to the path of the client secret file"),
		check(o.SessionKeyFile != "", "openid.session_key_file is required; set it to a file with the output of `%s`", generateSecret),
		check(err == nil && at.Host != "" && strings.Trim(at.Path, "/") == "" && !address.HasCredentials(o.URL),
			"openid.url: invalid URL; use Ebb's public URL, such as https://ebb.example.com"),
	)
	if problems != nil {
		return problems
	}
	return o.loadSecrets()
}

// loadSecrets reads the client secret and the session key. The two must be unrelated: the identity
// provider and its administrators know the client secret, and the session key can sign in anyone.
func (o *openID) loadSecrets() error {
	secret, err := readSecret(o.SecretFile)
	if err != nil {
		return fmt.Errorf("openid.secret_file: %w", err)
	}
	key, err := readSecret(o.SessionKeyFile)
	if err != nil {
		return fmt.Errorf("openid.session_key_file: %w", err)
	}
	if len(key) < minSecretLength {
		return fmt.Errorf("openid.session_key_file: the key has fewer than %d characters; generate one with `%s`",
			minSecretLength, generateSecret)
	}
	if strings.Contains(key, secret) || strings.Contains(secret, key) {
		return fmt.Errorf("openid.session_key_file: the key repeats the client secret; generate one with `%s`", generateSecret)
	}
	o.secret = secret
	o.key = []byte(key)
	return nil
}

// readSecret returns a file's text without surrounding white space. An empty file is an error.
func readSecret(path string) (string, error) {
	secretfile.Reserve(path) // `ebb run all` also calls destinations
	text, err := secretfile.Read(path)
	if err != nil {
		return "", err
	}
	secret := strings.TrimSpace(string(text))
	if secret == "" {
		return "", errors.New("file is empty")
	}
	return secret, nil
}

// flow is the content of the sign-in cookie.
type flow struct {
	Nonce    string `json:"nonce"`
	Verifier string `json:"verifier"` // PKCE code verifier
	To       string `json:"to"`       // originally requested page
}

// session is the content of the session cookie. Its subject is the user name.
type session struct {
	jwt.Claims
	Groups []string `json:"groups,omitempty"` // only groups listed in the users file
}

// start sets the sign-in cookie that finish requires and returns the identity provider's
// authorization URL.
func (o *openID) start(w http.ResponseWriter, r *http.Request) (string, error) {
	_, config, err := o.discover()
	if err != nil {
		return "", err
	}
	f := flow{Nonce: rand.Text(), Verifier: oauth2.GenerateVerifier(), To: localPath(r.URL.RequestURI())}
	state := rand.Text()
	err = o.setSignedCookie(w, signInCookie+state, signInTTL, f)
	return config.AuthCodeURL(state, oidc.Nonce(f.Nonce), oauth2.S256ChallengeOption(f.Verifier)), err
}

// finish handles the identity provider's callback. It starts the session and redirects to the
// originally requested page.
func (o *openID) finish(w http.ResponseWriter, r *http.Request, u *users) error {
	q := r.URL.Query()
	cookie := signInCookie + q.Get("state")
	var f flow
	if !o.readSignedCookie(r, cookie, signInTTL, &f) {
		return errors.New("the request has expired or was started in another browser")
	}
	o.setCookie(w, cookie, "", -1) // state is single-use
	if problem := q.Get("error"); problem != "" {
		return fmt.Errorf("the identity provider returned %.200q", cmp.Or(q.Get("error_description"), problem))
	}
	provider, config, err := o.discover()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(oidc.ClientContext(r.Context(), client), client.Timeout)
	defer cancel()
	tokens, err := config.Exchange(ctx, q.Get("code"), oauth2.VerifierOption(f.Verifier))
	if rejected, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may echo the code or the client secret
		err = fmt.Errorf("status %d, error code %q", rejected.Response.StatusCode, rejected.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("failed to exchange the authorization code: %w", err)
	}
	text, _ := tokens.Extra("id_token").(string)
	id, err := provider.Verifier(&oidc.Config{ClientID: o.Client}).Verify(ctx, text)
	if err != nil {
		return err
	}
	if id.Nonce != f.Nonce {
		return errors.New("the ID token nonce does not match")
	}
	s, err := o.sessionOf(id, u)
	if err != nil {
		return err
	}
	if err := o.setSignedCookie(w, sessionCookie, sessionTTL, s); err != nil {
		return err
	}
	http.Redirect(w, r, f.To, http.StatusSeeOther)
	return nil
}

// claimRemedy ends the errors about a token that has no usable user name.
const claimRemedy = "an administrator can set openid.claim in the users file to a claim with the user's ID, such as oid for Microsoft Entra"

// userName returns the value of the claim that identifies the user. An email address must be the
// one that the provider has verified, because any other could belong to anyone. The provider itself
// assigns the claim sub, which may contain an address.
func (o *openID) userName(claims map[string]any) (string, error) {
	name, _ := claims[o.Claim].(string)
	if name == "" {
		return "", fmt.Errorf("the ID token has no %s claim; %s", o.Claim, claimRemedy)
	}
	isAddress := o.Claim == "email" || o.Claim != "sub" && strings.Contains(name, "@")
	if isAddress && lowerASCII(name) != lowerASCII(verifiedAddress(claims)) {
		return "", fmt.Errorf("the identity provider has not verified the address in the %s claim; if it never does, %s", o.Claim, claimRemedy)
	}
	return name, nil
}

// verifiedAddress returns the email address that the provider has verified, or "" if there is none.
func verifiedAddress(claims map[string]any) string {
	if verified := claims["email_verified"]; verified != true && verified != "true" {
		return ""
	}
	email, _ := claims["email"].(string)
	return email
}

// sessionOf builds a session from an ID token.
func (o *openID) sessionOf(id *oidc.IDToken, u *users) (s session, err error) {
	var claims map[string]any
	if err := id.Claims(&claims); err != nil {
		return s, err
	}
	s.ID = rand.Text()
	s.Subject, err = o.userName(claims)
	if err != nil {
		return s, err
	}
	groups, _ := claims["groups"].([]any)
	for _, e := range u.Users { // the full group list may not fit in a cookie
		if e.Group != "" && slices.Contains(groups, any(e.Group)) {
			s.Groups = append(s.Groups, e.Group)
		}
	}
	return s, nil
}

// session returns the session of a request.
func (o *openID) session(r *http.Request) (s session, ok bool) {
	ok = o.readSignedCookie(r, sessionCookie, sessionTTL, &s)
	return s, ok && s.ID != ""
}

// client is the HTTP client for the identity provider.
var client = &http.Client{Timeout: 10 * time.Second}

// discover fetches the identity provider's endpoints and caches the first successful result.
func (o *openID) discover() (*oidc.Provider, *oauth2.Config, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.provider == nil {
		var err error
		o.provider, err = oidc.NewProvider(oidc.ClientContext(context.Background(), client), o.Issuer)
		if err != nil {
			return nil, nil, err
		}
	}
	return o.provider, &oauth2.Config{
		ClientID: o.Client, ClientSecret: o.secret, Endpoint: o.provider.Endpoint(), RedirectURL: strings.TrimRight(o.URL, "/") + "/signin",
		Scopes: append([]string{oidc.ScopeOpenID}, o.Scopes...),
	}, nil
}

// setSignedCookie stores content in a signed cookie.
func (o *openID) setSignedCookie(w http.ResponseWriter, name string, ttl time.Duration, content any) error {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: o.key}, nil)
	if err != nil {
		return err
	}
	claims := jwt.Claims{Audience: jwt.Audience{name}, IssuedAt: jwt.NewNumericDate(time.Now())}
	text, err := jwt.Signed(signer).Claims(content).Claims(claims).Serialize()
	if err == nil {
		o.setCookie(w, name, text, int(ttl.Seconds()))
	}
	return err
}

// readSignedCookie reads the content of a signed cookie, and reports whether it is valid and no
// older than ttl.
func (o *openID) readSignedCookie(r *http.Request, name string, ttl time.Duration, content any) bool {
	cookie, err := r.Cookie(name)
	if err != nil {
		return false
	}
	token, err := jwt.ParseSigned(cookie.Value, []jose.SignatureAlgorithm{jose.HS256})
	if err != nil {
		return false
	}
	var claims jwt.Claims
	if err := token.Claims(o.key, &claims, content); err != nil {
		return false
	}
	return claims.Audience.Contains(name) && isFresh(claims.IssuedAt, ttl)
}

func (o *openID) setCookie(w http.ResponseWriter, name, value string, seconds int) {
	setCookie(w, name, value, seconds, strings.HasPrefix(o.URL, "https:"))
}
