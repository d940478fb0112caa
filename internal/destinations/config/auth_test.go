package config_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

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
