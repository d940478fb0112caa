package services

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRequireSchemas(t *testing.T) {
	t.Parallel()
	err := errors.New("waiting")
	serve := func(method string) *httptest.ResponseRecorder {
		rec := httptest.NewRecorder()
		ok := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
		requireSchemas(ok, func(context.Context) error { return err }).ServeHTTP(rec, httptest.NewRequest(method, "/api/orders", nil))
		return rec
	}
	require.Equal(t, http.StatusTeapot, serve(http.MethodGet).Code)
	rejected := serve(http.MethodPost)
	require.Equal(t, http.StatusServiceUnavailable, rejected.Code)
	require.Equal(t, "application/problem+json", rejected.Header().Get("Content-Type"))
	require.Equal(t, "1", rejected.Header().Get("Retry-After"))
	require.Contains(t, rejected.Body.String(), `"type":"urn:ebb:problem:schemas-unknown"`)

	err = nil
	require.Equal(t, http.StatusTeapot, serve(http.MethodPost).Code)
}
