package lifecycle

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// The server has no timeouts here, so only eviction can make room.
func TestLimitConns_StalledClientsDoNotBlockOthers(t *testing.T) {
	t.Parallel()
	const host = " HTTP/1.1\r\nHost: x\r\n"
	for name, stalled := range map[string]string{
		"silent":            "",
		"idle":              "GET /" + host + "\r\n",
		"slow header":       "GET /" + host,
		"slow body":         "POST /read" + host + "Content-Length: 9\r\n\r\nx",
		"slow chunked body": "POST /read" + host + "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n",
		"slow unread body":  "POST /large" + host + "Content-Length: 9\r\n\r\nx",
		"slow reader":       "GET /large" + host + "\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			started := make(chan bool, 2)
			release := make(chan bool)
			srv := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/read":
					_, _ = io.ReadAll(r.Body)
				case "/busy":
					_, _ = io.ReadAll(r.Body)
					started <- true
					<-release
				case "/large":
					for err := error(nil); err == nil; {
						_, err = w.Write(make([]byte, 64<<10))
					}
				}
			})}
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			limited := limitConns(srv, ln, 4).(*limitedListener)
			go func() { _ = srv.Serve(limited) }()
			t.Cleanup(func() { _ = srv.Close() })
			send := func(request string) net.Conn {
				conn, err := net.Dial("tcp", ln.Addr().String())
				require.NoError(t, err)
				t.Cleanup(func() { _ = conn.Close() })
				deadline, _ := testkit.Context(t).Deadline()
				require.NoError(t, conn.SetDeadline(deadline))
				_, err = io.WriteString(conn, request)
				require.NoError(t, err)
				return conn
			}
			requireOK := func(conn net.Conn) {
				resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
				require.NoError(t, err)
				require.NoError(t, resp.Body.Close())
				require.Equal(t, http.StatusOK, resp.StatusCode)
			}

			busy := []net.Conn{send("GET /busy" + host + "\r\n"), send("POST /busy" + host + "Content-Length: 1\r\n\r\nx")}
			for range busy {
				testkit.Receive(t, started, "a busy request")
			}
			for range 4 {
				send(stalled)
			}
			requireOK(send("GET /" + host + "\r\n"))
			limited.mu.Lock()
			open := len(limited.conns)
			limited.mu.Unlock()
			require.LessOrEqual(t, open, 4)
			close(release)
			for _, conn := range busy {
				requireOK(conn)
			}
		})
	}
}
