package config_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

func TestParseWebhook(t *testing.T) {
	t.Parallel()
	const head = "aggregate: booking\ntopic: Booking.events\n"
	w, err := config.ParseWebhook("b.yaml", []byte(head))
	require.NoError(t, err)
	require.Nil(t, w)

	w, err = config.ParseWebhook("b.yaml", []byte(head+"outcomes: none\n"))
	require.NoError(t, err)
	require.Nil(t, w)

	w, err = config.ParseWebhook("b.yaml", []byte(head+`outcomes:
  base_url: "${env:URL}"
  url: /outcomes?v=2
  auth: { bearer: "${env:TOKEN}" }
  headers: { X-Tenant: 7 }
  timeout: 3s
`))
	require.NoError(t, err)
	require.Equal(t, "/outcomes?v=2", w.URL)
	require.Equal(t, http.Header{"Content-Type": {"application/json"}, "X-Tenant": {"7"}}, w.Header)
	require.Equal(t, config.AuthBearer, w.Spec.Auth.Kind)
	require.Equal(t, 3*time.Second, w.Spec.Timeout)

	const base = "outcomes:\n  base_url: https://example.com\n"
	for section, want := range map[string]string{
		"outcomes:\n":                      `b.yaml:3:\d+: outcomes must be a mapping`,
		"outcomes: {url: /o}\n":            `b.yaml:3:\d+: base_url is required`,
		base:                               `b.yaml:3:1: outcomes.url is required`,
		base + "  url: /o\n  retry: 1\n":   `b.yaml:6:3: unknown key "retry" in outcomes`,
		base + "  url: /o/{{ event.a }}\n": `b.yaml:5:8: outcomes.url cannot contain placeholders`,
		base + "  url: /o\n  headers: {Authorization: x}\n": `b.yaml:6:\d+: header Authorization .* would store a credential`,
	} {
		_, err := config.ParseWebhook("b.yaml", []byte(head+section))
		require.Error(t, err, section)
		require.Regexp(t, want, err.Error())
	}
}
