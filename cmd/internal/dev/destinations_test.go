package dev

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The simulator responds to unknown calls with 404, which a rule could mistake for the real API's
// answer.
func TestLookup_SimulatesOnlyBundledDestinations(t *testing.T) {
	t.Parallel()
	env := simulatorLookup("http://sim").Env
	for _, name := range []string{"INVENTORY_URL", "FRAUDCHECK_URL", "SHIPPING_URL", "BILLING_URL", "NOTIFICATIONS_URL", "CRM_URL"} {
		v, ok := env(name)
		require.True(t, ok, name)
		require.NotEmpty(t, v)
	}
	for _, name := range []string{"EBB_TEST_CRM_URL", "EBB_TEST_TOKEN"} {
		_, ok := env(name)
		require.False(t, ok, name)
	}
	_, ok := simulatorLookup("").Env("EBB_TEST_SHIPPING_URL")
	require.False(t, ok)
}
