package service

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/schemas"
)

func TestSchemaWait(t *testing.T) {
	t.Parallel()
	status := http.StatusServiceUnavailable
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
	t.Cleanup(front.Close)
	client, err := schemas.NewClient(schemas.ClientConfig{URLs: []string{front.URL}})
	require.NoError(t, err)
	t.Cleanup(client.Close)
	w := newSchemaWaiter(client, slog.New(slog.DiscardHandler))
	require.ErrorContains(t, w.Check(t.Context()), "waiting for the schema registry")

	ctx, cancel := context.WithCancel(t.Context())
	ran := false
	part := lifecycle.After(w.known, func(context.Context) error {
		ran = true
		return nil
	})
	cancel()
	require.NoError(t, part(ctx), "shutdown interrupts the wait")
	require.False(t, ran)

	close(w.known)
	require.NoError(t, w.Check(t.Context()))
	require.NoError(t, part(t.Context()))
	require.True(t, ran)
}
