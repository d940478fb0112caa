package service

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

var completed = schemas.SagaEvent{Type: schemas.EventSagaCompleted, SagaID: uuid.New()}

func databaseWithFormat(t *testing.T, format schemas.Format) *pgxpool.Pool {
	t.Helper()
	dsn := testkit.DB(t)
	require.NoError(t, sagastore.SchemaWithFormat(names.Default, format).Up(t.Context(), dsn))
	return testkit.Pool(t, dsn)
}

func TestEncoder_WritesJSONWithoutRegistry(t *testing.T) {
	t.Parallel()
	db := databaseWithFormat(t, schemas.JSON)
	encoder := newEncoder(db, nil, slog.New(slog.DiscardHandler))
	_, err := encoder.Encode(t.Context(), completed)
	require.ErrorIs(t, err, heartbeat.ErrStarting, "it does not guess the format")

	require.NoError(t, Config{}.CheckRegistry(t.Context(), db))
	require.NoError(t, encoder.Wait(t.Context()))
	payload, err := encoder.Encode(t.Context(), completed)
	require.NoError(t, err)
	require.True(t, json.Valid(payload))
}

func TestEncoder_RequiresRegistryForAvro(t *testing.T) {
	t.Parallel()
	db := databaseWithFormat(t, schemas.Avro)
	require.ErrorIs(t, Config{}.CheckRegistry(t.Context(), db), ErrRegistryRequired)
	require.ErrorIs(t, newEncoder(db, nil, slog.New(slog.DiscardHandler)).Wait(t.Context()), ErrRegistryRequired)
}

func TestEncoder_WaitsForRegistry(t *testing.T) {
	t.Parallel()
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusBadGateway) }))
	t.Cleanup(down.Close)
	client, err := schemas.NewClient(schemas.ClientConfig{URLs: []string{down.URL}})
	require.NoError(t, err)
	t.Cleanup(client.Close)
	encoder := newEncoder(databaseWithFormat(t, schemas.Avro), client, slog.New(slog.DiscardHandler))

	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- encoder.Wait(ctx) }()
	testkit.Eventually(t, func() (bool, string) {
		return !errors.Is(encoder.Check(ctx), heartbeat.ErrStarting), "the first attempt has not failed"
	})
	require.ErrorContains(t, encoder.Check(ctx), "waiting for the schema registry")
	cancel()
	require.ErrorIs(t, <-done, context.Canceled)
}
