package health_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
)

func TestStatus_ReportsMissingWebhookWhileOutcomesAreOwed(t *testing.T) {
	t.Parallel()
	b := setup(t)
	const webhook = "outcomes: {base_url: 'https://example.com', url: /o}"
	for i, version := range []struct {
		section   string
		isMissing bool
	}{{"", false}, {webhook, false}, {"", true}, {webhook, false}, {"", true}, {"outcomes: none", false}, {"", false}} {
		spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\ntopic: trips\n"+version.section))
		require.NoError(t, err)
		_, err = b.cfg.Store.Definitions.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
		findings := text(b.status().Findings)
		require.Equal(t, version.isMissing, strings.Contains(findings, "error webhook.missing"), "version %d: %s", i+1, findings)
	}
}
