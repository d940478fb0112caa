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

func TestRefresh_MakesOneRequestWhileNothingChanges(t *testing.T) {
	t.Parallel()
	registry := newRegistry(t)
	client := newClient(t, registry.url)
	_, err := client.Register(t.Context())
	require.NoError(t, err)

	before := registry.requests.Load()
	require.NoError(t, client.Refresh(t.Context()))
	require.EqualValues(t, 1, registry.requests.Load()-before)
}

func TestRefresh_AdoptsIDsOfRegistryThatWasReplacedWithoutFailing(t *testing.T) {
	t.Parallel()
	registry := newRegistry(t)
	client := newClient(t, registry.url)
	_, err := client.Register(t.Context())
	require.NoError(t, err)
	replacement := newRegistry(t)
	replacement.seed(t, 1, `"string"`) // shifts every ID by one
	other := newClient(t, replacement.url)
	_, err = other.Register(t.Context())
	require.NoError(t, err)

	registry.failWith(replacement.own.Handler().ServeHTTP)
	require.NoError(t, client.Refresh(t.Context()))

	for _, eventType := range []string{"SagaCompleted", "SagaCompensated"} {
		payload, err := schemas.NewCodec(client).Encode(t.Context(), schemas.SagaEvent{Type: eventType, EventRole: "create"})
		require.NoError(t, err)
		got, err := schemas.NewCodec(other).Decode(t.Context(), payload)
		require.NoError(t, err)
		require.Equal(t, "ebb."+eventType, got.Name)
	}
}
