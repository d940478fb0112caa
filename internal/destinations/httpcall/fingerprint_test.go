package httpcall_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
)

func TestFingerprint_WithholdsRequestAfterRotation(t *testing.T) {
	t.Parallel()
	server := serve(t, func(http.ResponseWriter, *http.Request) {})
	sender, env := senderWith(t, `auth: { bearer: "${env:TOKEN}" }`, "URL", server.URL, "TOKEN", "first")
	a := attempt("POST", "/charges", "{}")
	a.Fingerprint = sender.Fingerprint()
	require.Len(t, a.Fingerprint, 8)
	require.True(t, sender.Send(t.Context(), a).Sent)

	env.Store("TOKEN", "second")
	require.NotEqual(t, a.Fingerprint, sender.Fingerprint())
	x := sender.Send(t.Context(), a)
	require.False(t, x.Sent)
	require.Equal(t, httpcall.KindRotated, kindOf(t, x.Err))

	restarted, _ := senderWith(t, `auth: { bearer: "${env:TOKEN}" }`, "URL", server.URL, "TOKEN", "first")
	require.Equal(t, a.Fingerprint, restarted.Fingerprint())
}

func TestFingerprint_IgnoresAccessTokens(t *testing.T) {
	t.Parallel()
	server := startTokenServer(t)
	sender := newSender(t, httpcall.Config{Resolve: resolver(t, fmt.Sprintf(oauth2, ""), &server.env)})
	a := attempt("POST", "/charges", "{}")
	a.Fingerprint = sender.Fingerprint()
	require.Equal(t, http.StatusOK, sender.Send(t.Context(), a).Status)
	require.Equal(t, a.Fingerprint, sender.Fingerprint())

	server.env.Store("SECRET", "another secret")
	require.NotEqual(t, a.Fingerprint, sender.Fingerprint())
}
