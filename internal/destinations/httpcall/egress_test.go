package httpcall_test

import (
	"context"
	"encoding/binary"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/saga"
)

// fakeResolver returns a resolver backed by a fake DNS server that serves only A records. Each
// query returns the next of addrs, and the last one repeats.
func fakeResolver(t *testing.T, addrs ...string) *net.Resolver {
	t.Helper()
	var lc net.ListenConfig
	conn, err := lc.ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	require.NoError(t, err)
	var served sync.WaitGroup
	t.Cleanup(func() { _ = conn.Close(); served.Wait() })
	served.Go(func() {
		question := make([]byte, 512)
		for {
			n, from, err := conn.ReadFrom(question)
			if err != nil {
				return
			}
			const typeA, end = 1, 12
			name := end + strings.IndexByte(string(question[end:n]), 0) + 1
			reply := append([]byte(nil), question[:name+4]...)
			reply[2] = 0x81
			reply[3] = 0x80 // response, recursion available
			copy(reply[6:12], make([]byte, 6))
			if binary.BigEndian.Uint16(question[name:]) == typeA && len(addrs) > 0 {
				reply[7] = 1
				reply = append(reply, 0xc0, 12, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4)
				addr := netip.MustParseAddr(addrs[0]).As4()
				reply = append(reply, addr[:]...)
				if len(addrs) > 1 {
					addrs = addrs[1:]
				}
			}
			_, _ = conn.WriteTo(reply, from)
		}
	})
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		var d net.Dialer
		return d.DialContext(ctx, "udp", conn.LocalAddr().String())
	}}
}

// The hostname is resolved for each connection, and the policy applies to the resolved address.
func TestEgress_ChecksResolvedAddress(t *testing.T) {
	t.Parallel()
	w := serveWire(t, func(_ int, conn net.Conn) bool {
		response(conn, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\n{}")
		return false
	})
	_, port, err := net.SplitHostPort(w.listener.Addr().String())
	require.NoError(t, err)
	base := "http://api.example.test:" + port
	loopback, err := httpcall.ParseAllowPrivate("127.0.0.1/32")
	require.NoError(t, err)

	open := newSender(t, httpcall.Config{
		Resolve: connectionResolver(t, base, ""), AllowPrivate: loopback, Resolver: fakeResolver(t, "127.0.0.1", "127.0.0.2"),
	})
	require.Equal(t, saga.OutcomeSucceeded, open.Send(t.Context(), attempt("POST", "/a", `{}`)).Outcome)
	x := open.Send(t.Context(), attempt("POST", "/a", `{}`))
	require.Equal(t, saga.OutcomeMisconfigured, x.Outcome, "same host, different address: %v", x.Err)
	require.False(t, x.Sent)
	require.Equal(t, httpcall.KindAddress, kindOf(t, x.Err))

	x = newSender(t, httpcall.Config{Resolve: connectionResolver(t, base, ""), Resolver: fakeResolver(t, "127.0.0.1")}).Send(t.Context(),
		attempt("POST", "/a", `{}`))
	require.Equal(t, saga.OutcomeMisconfigured, x.Outcome)
	require.EqualError(t, x.Err,
		"call billing at api.example.test:"+port+": address is not allowed: resolved address 127.0.0.1 is in a loopback or private network; "+
			"set EBB_ALLOW_PRIVATE to allow it, or use the IP address in base_url")
	require.Len(t, w.seen(), 1)
}

// Credentials require TLS or a private network. Even a short hostname may resolve to a public
// address through DNS search domains.
func TestEgress_RejectsCleartextCredentials(t *testing.T) {
	t.Parallel()
	all, err := httpcall.ParseAllowPrivate("true")
	require.NoError(t, err)
	for base, want := range map[string]string{
		"http://api.example.test": "must use https:// to send credentials", "http://billing": "credentials require TLS",
	} {
		x := newSender(t, httpcall.Config{
			Resolve: connectionResolver(t, base, `auth: { bearer: "${env:TOKEN}" }`), AllowPrivate: all, Resolver: fakeResolver(t, "203.0.113.7"),
		}).
			Send(t.Context(), attempt("POST", "/a", `{}`))
		require.Equal(t, saga.OutcomeMisconfigured, x.Outcome, base)
		require.ErrorContains(t, x.Err, want)
		require.False(t, x.Sent)
	}
}

func TestEgress_RejectsForbiddenAddresses(t *testing.T) {
	t.Parallel()
	all, err := httpcall.ParseAllowPrivate("true")
	require.NoError(t, err)
	for base, want := range map[string]string{
		"http://169.254.169.254":               "metadata",
		"http://[::ffff:169.254.169.254]:8080": "metadata",
		"http://[fe80::1]":                     "link-local",
		"http://0.0.0.0:80":                    "unspecified",
	} {
		x := newSender(t, httpcall.Config{Resolve: connectionResolver(t, base, ""), AllowPrivate: all}).Send(t.Context(),
			attempt("GET", "/latest/meta-data", ""))
		require.Equal(t, saga.OutcomeMisconfigured, x.Outcome, "%s: %v", base, x.Err)
		require.ErrorContains(t, x.Err, want)
		require.False(t, x.Sent)
	}
}
