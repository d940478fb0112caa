package config_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// The outcomes section shares these keys and their parser with destination files.
func TestParse_TransportSettings(t *testing.T) {
	t.Parallel()
	const aws = "auth: { aws: { region: eu-west-1, service: sqs"
	for settings, want := range map[string]string{
		aws + " } }": "",
		aws + ", access_key_id: A, secret_access_key: canary } }": "auth.aws.secret_access_key must not be a hardcoded secret",
		aws + ", access_key_id: A } }":                            "auth.aws.secret_access_key is required",
		aws + `, session_token: "${env:T}" } }`:                   "auth.aws.access_key_id is required",
		aws + " } }\nheaders: { x-amz-date: now }":                "header x-amz-date in outcomes.headers is set by auth",
		"auth: { aws: { region: a/b, service: sqs } }":            "auth.aws.region must contain only",
		"auth: { aws: { region: eu-west-1 } }":                    "auth.aws.service is required",
		"auth: { standard_webhooks: whsec_canary }":               "auth.standard_webhooks must not be a hardcoded secret",
		"auth: { basic: { user: canary } }":                       "auth.basic.user without a password must not be a hardcoded secret",

		"tls: { ca: ca.pem }":    "",
		"tls: {}":                "tls is empty",
		"tls: { cert: tls.crt }": "tls.key is required",
		"tls: { key: tls.key }":  "tls.cert is required",

		"proxy: http://proxy:3128":                  "",
		`proxy: "https://${env:CREDENTIAL}@proxy"`:  "",
		`proxy: "http://${env:USER}:canary@proxy"`:  "proxy must not contain a hardcoded secret",
		`proxy: "http://ebb:canary@${env:ADDRESS}"`: "proxy must not contain a hardcoded secret",
		"proxy: http://canary@proxy":                "proxy must not contain a hardcoded secret",
		"proxy: proxy:3128":                         "proxy must start with http:// or https://",
		"proxy: http://proxy/proxy.pac":             "proxy has a path",
	} {
		text := "outcomes:\n  base_url: https://example.com\n  url: /a\n  " + strings.ReplaceAll(settings, "\n", "\n  ")
		_, err := config.ParseWebhook("b.yaml", []byte(text))
		if want == "" {
			require.NoError(t, err, settings)
			continue
		}
		require.ErrorContains(t, err, want, settings)
		require.NotContains(t, err.Error(), "canary")
	}
}
