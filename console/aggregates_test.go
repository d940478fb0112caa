package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAggregateAPI_ReturnsMaskedOutcomes(t *testing.T) {
	t.Parallel()
	b, _ := withSecrets(t, secrets{pan: "4111111111111111", pin: "7391", guest: "ada", token: "tok_alpha"}, guestFacts, true)
	got := b.get("/api/aggregates/booking/1")
	require.Equal(t, http.StatusOK, got.status)
	require.Contains(t, got.text, `"pay":{"state":"SUCCEEDED","status":200,"response":{"id":"ch_1","token":"***","echo":"***"}}`)

	got = b.get("/api/aggregates/booking/9")
	require.Equal(t, http.StatusNotFound, got.status)
	require.Equal(t, "application/problem+json", got.header.Get("Content-Type"))
}
