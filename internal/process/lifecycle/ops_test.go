package lifecycle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/test/testkit"
)

func get(t *testing.T, h http.Handler, path string) (int, map[string]string) {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	body := map[string]string{}
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &body))
	return w.Code, body
}

func TestOps_ReportsFailingChecks(t *testing.T) {
	t.Parallel()
	o := NewOps()
	o.Check("kafka", func(context.Context) error { return nil })
	o.Check("database", func(context.Context) error { return errors.New("connection refused") })
	code, body := get(t, o.Handler(), "/readyz")
	require.Equal(t, http.StatusServiceUnavailable, code)
	require.Equal(t, map[string]string{"kafka": "ok", "database": "connection refused"}, body)
	code, body = get(t, o.Handler(), "/healthz")
	require.Equal(t, http.StatusOK, code, "liveness is unaffected")
	require.Equal(t, map[string]string{"status": "ok"}, body)

	w := httptest.NewRecorder()
	o.Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	require.Contains(t, w.Body.String(), "go_goroutines")
}

func TestOps_FailsLivenessWhileALoopIsStuck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ops := NewOps()
		ctx := loop.WithHealth(t.Context(), &ops.Loops)
		sweeper := loop.Loop{Name: "sweep sagas", Interval: time.Second, Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler)}
		go sweeper.Run(ctx, func(context.Context) error {
			<-ctx.Done() // ignores the deadline
			return nil
		})
		code, _ := get(t, ops.Handler(), "/healthz")
		require.Equal(t, http.StatusOK, code)

		<-time.After(2 * time.Minute)

		code, body := get(t, ops.Handler(), "/healthz")
		require.Equal(t, http.StatusServiceUnavailable, code)
		require.Contains(t, body["status"], "sweep sagas")
	})
}

// API clients see readiness but not database errors.
func TestOps_StatusOmitsDetails(t *testing.T) {
	t.Parallel()
	o := NewOps()
	mux := http.NewServeMux()
	o.Status(mux)
	o.Check("database", func(context.Context) error { return errors.New("host=10.0.0.7 user=owner") })
	for path, want := range map[string]int{
		"/readyz": http.StatusServiceUnavailable, "/healthz": http.StatusOK, "/metrics": http.StatusNotFound,
	} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
		require.Equal(t, want, w.Code, path)
		require.NotContains(t, w.Body.String(), "owner")
	}
}

// Checks and metrics query the database, so concurrent requests must share one evaluation.
func TestOps_CachesChecks(t *testing.T) {
	t.Parallel()
	o := NewOps()
	var ran atomic.Int32
	release := make(chan struct{})
	o.Check("slow", func(context.Context) error {
		ran.Add(1)
		<-release
		return nil
	})
	codes := make(chan int, 20)
	for range 20 {
		go func() {
			w := httptest.NewRecorder()
			o.Handler().ServeHTTP(w, httptest.NewRequestWithContext(context.Background(), http.MethodGet, "/readyz", nil))
			codes <- w.Code
		}()
	}
	testkit.Eventually(t, func() (bool, string) { return ran.Load() > 0, "no check has started" })
	close(release)
	for range 20 {
		require.Equal(t, http.StatusOK, testkit.Receive(t, codes, "the responses"))
	}
	require.Less(t, ran.Load(), int32(20))
}

// A DNS rebinding attack must not be able to read anything.
func TestOwnHost_RejectsUnknownHosts(t *testing.T) {
	t.Parallel()
	h := RestrictHosts(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), "orders.example.com")
	for host, want := range map[string]int{
		"localhost:8080": 200, "127.0.0.1:8080": 200, "[::1]:8080": 200, "[::1]": 200, "::1": 200, "10.2.3.4": 200, "producer:8080": 200, "": 200,
		"LocalHost.": 200, "ebb-producer.shop.svc.cluster.local:8080": 200, "host.docker.internal": 200, "Orders.Example.com:443": 200,
		"evil.example:8080": 421, "evil.example.": 421, "127.0.0.1.evil.example": 421, "localhost.evil.example": 421,
		"xorders.example.com": 421, "evil.example:x:1": 421,
	} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Host = host
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		require.Equal(t, want, w.Code, host)
	}
}

// A connection beyond the limit waits while all others are being served.
func TestLimitConns_BlocksAtLimit(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	limited := limitConns(&http.Server{}, ln, 1)
	accepted := make(chan net.Conn)
	go func() {
		for range 2 {
			conn, err := limited.Accept()
			if err != nil {
				return
			}
			conn.(*limitedConn).serving.Store(true)
			accepted <- conn
		}
	}()
	for range 2 {
		conn, err := net.Dial("tcp", ln.Addr().String())
		require.NoError(t, err)
		defer conn.Close()
	}
	first := testkit.Receive(t, accepted, "the first connection")
	select {
	case <-accepted:
		t.Fatal("second connection exceeded the limit")
	default:
	}
	require.NoError(t, first.Close())
	require.NoError(t, testkit.Receive(t, accepted, "the second connection").Close())
}

func TestListen_ErrorNamesFlag(t *testing.T) {
	t.Parallel()
	ln, err := Listen(t.Context(), "127.0.0.1:0", "--http")
	require.NoError(t, err)
	defer func() { require.NoError(t, ln.Close()) }()
	_, err = Listen(t.Context(), ln.Addr().String(), "--http")
	var taken *AddrInUseError
	require.ErrorAs(t, err, &taken)
	require.Equal(t, "--http", taken.Flag)
	require.ErrorContains(t, err, "choose another address with --http")
}

// In-flight requests may finish within the grace period and are aborted after it.
func TestServe_GracefulShutdown(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		grace time.Duration
		ends  bool
	}{
		"within grace period": {time.Minute, true},
		"after grace period":  {time.Millisecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ln, err := Listen(t.Context(), fmt.Sprint("127.0.0.1:", testkit.Port(t)), "--http")
			require.NoError(t, err)
			ctx, stop := context.WithCancel(t.Context())
			entered := make(chan struct{})
			release := make(chan struct{})
			h := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				close(entered)
				<-release
				_, _ = io.WriteString(w, "done")
			})
			served := make(chan error, 1)
			go func() { served <- Serve(ctx, ln, h, tc.grace) }()
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
			responded := make(chan error, 1)
			go func() {
				r, err := http.NewRequestWithContext(context.Background(), http.MethodGet, "http://"+ln.Addr().String(), nil)
				if err == nil {
					var resp *http.Response
					resp, err = client.Do(r)
					if err == nil {
						err = resp.Body.Close()
					}
				}
				responded <- err
			}()
			testkit.Receive(t, entered, "the request")
			stop()
			if tc.ends {
				close(release)
				require.NoError(t, testkit.Receive(t, responded, "the response"))
				require.NoError(t, testkit.Receive(t, served, "Serve to return"))
			} else {
				require.NoError(t, testkit.Receive(t, served, "Serve to return"))
				require.Error(t, testkit.Receive(t, responded, "the response"))
				close(release)
			}
			_, err = (&net.Dialer{}).DialContext(t.Context(), "tcp", ln.Addr().String())
			require.Error(t, err, "listener is closed")
		})
	}
}
