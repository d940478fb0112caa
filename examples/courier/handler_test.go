package courier

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/ebbline/ebb/consumers"
)

func handlerFor(t *testing.T, api http.HandlerFunc) Handler {
	server := httptest.NewServer(api)
	t.Cleanup(server.Close)
	return Handler{URL: server.URL}
}

func TestDo_LeavesServerErrorsInDoubt(t *testing.T) {
	for status, want := range map[int]error{
		422: consumers.Reject(errors.New("status 422")),
		429: consumers.RetryAfter(7*time.Second, errors.New("status 429")),
		401: consumers.Misconfigured(errors.New("status 401")),
		500: errors.New("status 500"),
		503: errors.New("status 503"),
	} {
		h := handlerFor(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(status)
		})
		_, err := h.Do(t.Context(), consumers.Call[Parcel]{})
		require.Equal(t, want, err)
	}
}

func TestDo_JoinsTheTrace(t *testing.T) {
	const traceID, stepID = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
	recorder := tracetest.NewSpanRecorder()
	provider := trace.NewTracerProvider(trace.WithSpanProcessor(recorder))
	t.Cleanup(func() { _ = provider.Shutdown(context.Background()) })
	otel.SetTracerProvider(provider)
	received := make(chan string, 1)
	h := handlerFor(t, func(w http.ResponseWriter, r *http.Request) {
		received <- r.Header.Get("Traceparent")
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, `{"id": "p-1"}`)
	})

	booked, err := h.Do(t.Context(), consumers.Call[Parcel]{Traceparent: "00-" + traceID + "-" + stepID + "-01"})
	require.NoError(t, err)
	require.Equal(t, Pickup{ID: "p-1"}, booked)
	require.Len(t, recorder.Ended(), 1)
	span := recorder.Ended()[0]
	require.Equal(t, traceID, span.SpanContext().TraceID().String())
	require.Equal(t, stepID, span.Parent().SpanID().String())
	require.Equal(t, "00-"+traceID+"-"+span.SpanContext().SpanID().String()+"-01", <-received)
}
