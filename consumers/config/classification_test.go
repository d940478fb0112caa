package config_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/saga"
)

// Route-level keys override file-level keys, and an undo inherits neither.
func TestParse_ResponseClassification(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("t.yaml", []byte(`destination: billing
on: OrderCreated
base_url: https://api.example.com
idempotent: true
success_when: { path: $.ok, op: eq, value: true }
failure_when: { path: $.error, op: exists }
classify: [ { status: [409, 5xx, "418-420"], when: { path: $.code, op: eq, value: busy }, as: retry } ]
routes:
  - when: { path: $.a, op: exists }
    url: /a
    undo: { method: POST, url: /a/undo, classify: [ { status: 410, as: succeeded } ] }
  - url: /b
    success_when: { path: $.state, op: eq, value: done }
    classify: [ { status: 409, as: unknown } ]
    undo: none
`))
	require.NoError(t, err)
	a, b := s.Routes[0].Call.Classification, s.Routes[1].Call.Classification
	require.Equal(t, "response $.ok eq true", a.SuccessWhen.String())
	require.Equal(t, `response $.state eq "done"`, b.SuccessWhen.String())
	require.Equal(t, a.FailureWhen, b.FailureWhen, "a route inherits the top-level rules")
	require.Equal(t, saga.OutcomeUnknown, b.Classify[0].As)
	for status, want := range map[int]bool{409: true, 500: true, 599: true, 418: true, 420: true, 421: false, 408: false, 200: false} {
		require.Equal(t, want, a.Classify[0].MatchesStatus(status), status)
	}
	undo := s.Routes[0].Undo.Classification
	require.Nil(t, undo.SuccessWhen, "an undo does not inherit the forward call's rules")
	require.Len(t, undo.Classify, 1)
	require.Empty(t, s.Warnings)
}

func TestParse_Auth(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("t.yaml", []byte(valid+`auth:
  oauth2: { token_url: "${env:TOKEN_URL}", client_id: ebb, client_secret: "${file:/run/secret}", scope: [ "a:write", b ], audience: x, send: body }
tls: { cert: /etc/tls.crt, key: "${env:KEY_PEM}" }
`))
	require.NoError(t, err)
	require.Equal(t, config.AuthOAuth2, s.Auth.Kind)
	require.Equal(t, []string{"a:write", "b"}, s.Auth.OAuth2.Scopes)
	require.True(t, s.Auth.OAuth2.InBody)
	require.Equal(t, "/etc/tls.crt", s.TLS.Cert.String())

	env := map[string]string{"STOCK_URL": "https://h", "TOKEN_URL": "https://login/token", "KEY_PEM": "-----BEGIN\ncanary\n-----END\n"}
	live, err := s.Resolve(config.Lookup{
		Env: func(name string) (string, bool) { v, ok := env[name]; return v, ok },
		File: func(path string) ([]byte, error) {
			return []byte(map[string]string{"/run/secret": "canary-secret\n", "/etc/tls.crt": "PEM\nPEM\n"}[path]), nil
		},
	})
	require.NoError(t, err)
	require.Equal(t, "canary-secret", live.OAuth2.ClientSecret)
	require.Equal(t, "PEM\nPEM\n", live.TLS.Cert, "PEM data may span lines")
	require.Equal(t, []string{"canary-secret"}, live.Secrets)
	requireRedacted(t, live)

	env["TOKEN_URL"] = "https://login/token?x=canary"
	_, err = s.Resolve(config.Lookup{Env: func(name string) (string, bool) {
		v, ok := env[name]
		return v, ok
	}, File: func(string) ([]byte, error) { return []byte("x"), nil }})
	require.EqualError(t, err,
		"destination stock: auth.oauth2.token_url ${env:TOKEN_URL} has a query or fragment; only scheme, host and path are allowed")
}

func requireRedacted(t *testing.T, values ...any) {
	t.Helper()
	for _, v := range values {
		for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
			require.NotContains(t, fmt.Sprintf(verb, v), "canary", "%s of %T", verb, v)
			require.NotContains(t, fmt.Sprintf(verb, struct{ In any }{v}), "canary", "%s of %T", verb, v)
		}
	}
}
