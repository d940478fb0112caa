package demo

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// During a restart, a request may get no response or reach a different service at the same address.
// A rejection from the API itself is not retried.
func TestClient_RetriesDuringRestart(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		switch requests.Add(1) {
		case 1: // a different service
			http.NotFound(w, nil)
		case 2: // schemas not loaded yet
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = w.Write([]byte(`{"title":"not yet"}`))
		case 3:
			_, _ = w.Write([]byte(`{"id":7}`))
		default:
			w.WriteHeader(http.StatusNotFound)
			_, _ = w.Write([]byte(`{"title":"no such order"}`))
		}
	}))
	defer srv.Close()
	api := Client{URL: srv.URL, HTTP: srv.Client()}
	o, err := api.Get(t.Context(), 7)
	require.NoError(t, err)
	require.EqualValues(t, 7, o.ID)
	_, err = api.Get(t.Context(), 7)
	require.ErrorContains(t, err, "no such order")
	require.EqualValues(t, 4, requests.Load())
}

func TestDemo_DetectsLedgerMismatch(t *testing.T) {
	t.Parallel()
	summary := func(charges, holds, shipments int) simulator.Summary {
		return simulator.Summary{
			Charges: simulator.Count{Live: charges}, Holds: simulator.Count{Live: holds}, Shipments: simulator.Count{Live: shipments},
		}
	}
	for _, c := range []struct {
		state string
		live  simulator.Summary
		want  string
	}{
		{"COMPLETED", summary(1, 1, 1), ""},
		{"COMPLETED", summary(0, 1, 1), "is completed with 0 charges, 1 holds and 1 shipments"},
		{"COMPLETED", summary(1, 2, 1), "is completed with 1 charges, 2 holds and 1 shipments"},
		{"COMPLETED", simulator.Summary{}, "is completed with 0 charges, 0 holds and 0 shipments"}, // no effects
		{"COMPENSATED", simulator.Summary{}, ""},
		{"COMPENSATED", summary(0, 1, 0), "is undone but has remaining effects"},
	} {
		require.Equal(t, c.want, ledgerMismatch(sagastore.SagaJSON{State: c.state}, c.live), "%+v", c)
	}
}
