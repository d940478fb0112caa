package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParse_RejectsReferencesToOwnVariables(t *testing.T) {
	t.Parallel()
	parse := func(variable string) error {
		_, err := Parse("crm.yaml", []byte(`{destination: crm, on: placed, base_url: "https://crm.example.com", idempotent: true,
  request: {url: /deals}, result: [{succeeded: status == 200}], undo: none, auth: {bearer: "${env:`+variable+`}"}}`))
		return err
	}
	for _, variable := range []string{"EBB_ENCRYPTION_KEY", "EBB_DSN", "PGPASSWORD", "eu_EBB_CDC_PASSWORD_ORDER"} {
		require.ErrorContains(t, parse(variable), "reserved for Ebb", variable)
		require.NotContains(t, parse(variable).Error(), "hardcoded")
	}
	require.NoError(t, parse("WEBB_TOKEN"))
}
