package httpcall_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/saga"
)

func TestFingerprint_WithholdsRequestAfterRotation(t *testing.T) {
	t.Parallel()
	server := serve(t, func(http.ResponseWriter, *http.Request) {})
	sender, env := senderWith(t, `auth: { bearer: "${env:TOKEN}" }`, "URL", server.URL, "TOKEN", "first")
	a := attempt("POST", "/charges", "{}")
	a.Connection = sender.Connection()
	require.Len(t, a.Connection.Credential, 8)
	require.True(t, sender.Send(t.Context(), a).Sent)

	env.Store("TOKEN", "second")
	require.NotEqual(t, a.Connection, sender.Connection())
	x := sender.Send(t.Context(), a)
	require.False(t, x.Sent)
	require.Equal(t, httpcall.KindRotated, kindOf(t, x.Err))

	restarted, _ := senderWith(t, `auth: { bearer: "${env:TOKEN}" }`, "URL", server.URL, "TOKEN", "first")
	require.Equal(t, a.Connection, restarted.Connection())
}

func TestFingerprint_IgnoresAccessTokens(t *testing.T) {
	t.Parallel()
	server := startTokenServer(t)
	sender := newSender(t, httpcall.Config{Resolve: resolver(t, fmt.Sprintf(oauth2, ""), &server.env)})
	a := attempt("POST", "/charges", "{}")
	a.Connection = sender.Connection()
	require.Equal(t, http.StatusOK, sender.Send(t.Context(), a).Status)
	require.Equal(t, a.Connection, sender.Connection())

	server.env.Store("SECRET", "another secret")
	require.NotEqual(t, a.Connection, sender.Connection())
}

func TestFingerprint_KeepsAddressApartFromCredential(t *testing.T) {
	t.Parallel()
	connectionOf := func(url, token string) saga.Connection {
		sender, _ := senderWith(t, `auth: { bearer: "${env:TOKEN}" }`, "URL", url, "TOKEN", token)
		return sender.Connection()
	}
	first := connectionOf("https://eu.pay.example/v1", "first")
	require.Equal(t, first, connectionOf("https://EU.pay.example:443/v1/", "first"), "only the spelling differs")
	require.Equal(t, first.Address, connectionOf("https://eu.pay.example/v1", "second").Address)
	for _, url := range []string{"https://us.pay.example/v1", "https://eu.pay.example:8443/v1", "https://eu.pay.example/sandbox/v1"} {
		moved := connectionOf(url, "first")
		require.NotEqual(t, first.Address, moved.Address, url)
		require.Equal(t, first.Credential, moved.Credential, url)
	}
}

// Stored steps hold these fingerprints, so another algorithm would look like a changed connection.
func TestFingerprint_IsStable(t *testing.T) {
	t.Parallel()
	sender, _ := senderWith(t, `auth: { bearer: "${env:TOKEN}" }`, "URL", "https://pay.example", "TOKEN", "first")
	require.Equal(t, saga.Connection{Address: "6d90517a", Credential: "868917ae"}, sender.Connection())
}

func TestFingerprint_WithholdsRequestClaimedWithoutCredential(t *testing.T) {
	t.Parallel()
	server := serve(t, func(http.ResponseWriter, *http.Request) {})
	sender, env := senderWith(t, `auth: { bearer: "${env:TOKEN}" }`, "URL", server.URL)
	a := attempt("POST", "/charges", "{}")
	a.Connection = sender.Connection()
	require.Equal(t, saga.Unresolved, a.Connection.Credential)

	env.Store("TOKEN", "another one")
	require.False(t, sender.Send(t.Context(), a).Sent)
}
