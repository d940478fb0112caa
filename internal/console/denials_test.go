package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
)

func TestDenial_IsAuditedOncePerRoute(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for _, path := range []string{"/api/aggregates/booking/1?eventId=secret", "/api/aggregates/booking/2"} {
		require.Equal(t, http.StatusForbidden, b.sendScoped("guest", "GET", path).status)
	}

	entries, err := inspect.Audit(t.Context(), b.console.StatusConfig, inspect.AuditFilter{Action: "access denied"}, 10)
	require.NoError(t, err)
	require.Len(t, entries, 1)
	require.Equal(t, "service", entries[0].Who)
	require.Contains(t, entries[0].Reason, "/api/aggregates/booking/1: ")
}
