package provision_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/sources"
)

func TestCheck_RejectsInvalidWebhook(t *testing.T) {
	t.Parallel()
	spec, err := sources.Parse("b.yaml", []byte("aggregate: booking\ntopic: b\noutcomes: {base_url: 'https://example.com', uri: /o}\n"))
	require.NoError(t, err)
	err = provision.Check(t.Context(), provision.Config{}, spec).Err
	require.ErrorIs(t, err, provision.ErrRejected)
	require.ErrorContains(t, err, `b.yaml:3:45: unknown key "uri" in outcomes`)
}
