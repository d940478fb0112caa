package schemas_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas"
)

func TestRefresh_AdoptsIDsOfRebuiltRegistry(t *testing.T) {
	t.Parallel()
	registry := newRegistry(t)
	rebuilt := newRegistry(t)
	rebuilt.seed(t, 1, `"string"`) // shifts every ID by one
	client := newClient(t, registry.url)
	_, err := client.Register(t.Context())
	require.NoError(t, err)
	running := schemas.NewCodec(client)

	registry.failWith(rebuilt.own.Handler().ServeHTTP)
	require.ErrorAs(t, client.Refresh(t.Context()), new(*schemas.NotRegisteredError))
	restarted := newClient(t, registry.url)
	_, err = restarted.Register(t.Context())
	require.NoError(t, err)
	require.NoError(t, client.Refresh(t.Context()))

	payload, err := running.Encode(t.Context(), schemas.SagaEvent{Type: "SagaCompleted", EventRole: "create"})
	require.NoError(t, err)
	for _, codec := range []*schemas.Codec{running, schemas.NewCodec(restarted)} {
		got, err := codec.Decode(t.Context(), payload)
		require.NoError(t, err)
		require.Equal(t, "ebb.SagaCompleted", got.Name)
	}
}
