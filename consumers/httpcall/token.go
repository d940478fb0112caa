package httpcall

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"
	"golang.org/x/sync/singleflight"
)

// tokens fetches access tokens with the client credentials grant (RFC 6749, section 4.4) and caches
// one until shortly before it expires.
type tokens struct {
	client  *http.Client
	timeout time.Duration
	flight  singleflight.Group

	mu    sync.Mutex
	of    string // credentials that token was issued for
	token *oauth2.Token
}

func newTokens(transport *http.Transport, timeout time.Duration) *tokens {
	return &tokens{timeout: timeout, client: &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// get returns a token for the credentials. Concurrent callers share one request.
func (t *tokens) get(ctx context.Context, c *clientcredentials.Config) (string, *Error) {
	of := fmt.Sprintf("%q", []any{c.TokenURL, c.ClientID, c.ClientSecret, c.Scopes, c.EndpointParams})
	if token := t.known(of); token != "" {
		return token, nil
	}
	// The request outlives this caller's context because other callers may be waiting for it.
	fetched := t.flight.DoChan(of, func() (any, error) {
		if token := t.known(of); token != "" { // just fetched; refetching may invalidate it
			return token, nil
		}
		ctx, cancel := context.WithTimeoutCause(context.WithoutCancel(ctx), t.timeout, errAttemptTimeout)
		defer cancel()
		token, failure := t.fetch(ctx, c)
		if failure != nil {
			return nil, failure
		}
		t.mu.Lock()
		defer t.mu.Unlock()
		t.of, t.token = of, token
		return token.AccessToken, nil
	})
	select {
	case got := <-fetched:
		if failure, failed := errors.AsType[*Error](got.Err); failed {
			own := *failure // copy, because each caller modifies it
			return "", &own
		}
		return got.Val.(string), nil //nolint:forcetypeassert // see above
	case <-ctx.Done():
		failure := diagnose(ctx, host(c), ctx.Err())
		failure.Detail = "waiting for an access token"
		return "", failure
	}
}

// known returns the cached token for the credentials, or "" if there is no valid one.
func (t *tokens) known(of string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.of != of || !t.token.Valid() {
		return ""
	}
	return t.token.AccessToken
}

// drop evicts a token that the destination rejected.
func (t *tokens) drop(value string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.token != nil && t.token.AccessToken == value {
		t.token = nil
	}
}

// fetch requests a token. An unavailable endpoint is reported as an outage, and a rejection as a
// configuration error.
func (t *tokens) fetch(ctx context.Context, c *clientcredentials.Config) (*oauth2.Token, *Error) {
	if strings.HasPrefix(c.TokenURL, "http://") {
		ctx = context.WithValue(ctx, inClear{}, true)
	}
	token, err := c.Token(context.WithValue(ctx, oauth2.HTTPClient, t.client))
	ours := &Error{Host: host(c), Detail: "failed to get an access token; check auth.oauth2: "}
	rejected, isResponse := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case isResponse:
		status := rejected.Response.StatusCode
		text := fmt.Sprintf("status %d%s", status, errorCode(rejected))
		if status >= 500 || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout {
			return nil, &Error{Kind: KindToken, Host: host(c), Detail: text}
		}
		ours.Detail += text
	case is[*url.Error](err):
		failure := diagnose(ctx, host(c), err)
		failure.Detail = strings.TrimPrefix(failure.Detail+"; failed to get an access token", "; ")
		return nil, failure
	case err != nil || !printable(token.AccessToken):
		ours.Detail += "the response has no usable access_token"
	case token.Type() != "Bearer":
		ours.Detail += "the token is not a bearer token"
	default:
		return token, nil
	}
	return nil, ours
}

func host(c *clientcredentials.Config) string {
	u, err := url.Parse(c.TokenURL)
	if err != nil {
		return ""
	}
	return u.Host
}

// errorCode returns the response's error code if RFC 6749 defines it. No other response text is
// included in errors.
func errorCode(e *oauth2.RetrieveError) string {
	switch e.ErrorCode {
	case "invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type", "invalid_scope":
		return " " + e.ErrorCode
	}
	return ""
}
