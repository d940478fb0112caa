package endpoint_test

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// BenchmarkStep measures a step's first attempt, from rendering the request to building the result
// to store. It covers a destination with routes and one that uses redaction, response conditions
// and authentication. The server does not allocate, so all allocations are the client's.
func BenchmarkStep(b *testing.B) {
	for _, c := range []struct{ name, response string }{
		{"billing", `{"status":"success","message":"payment processed","transaction":{"id":"TXN-1","status":"completed"}}`},
		{"vault", `{"ok":true,"receipt":"r-1","ref":"ref-1","card":"` + card + `"}`},
	} {
		b.Run(c.name, func(b *testing.B) {
			text := []byte(vault + "auth: { bearer: \"${env:TOKEN}\" }\n")
			if c.name != "vault" {
				var err error
				text, err = os.ReadFile("testdata/" + c.name + ".yaml")
				require.NoError(b, err)
			}
			benchmarkStep(b, text, startServer(b, c.response))
		})
	}
}

func benchmarkStep(b *testing.B, text []byte, address string) {
	live, err := config.Parse("bench.yaml", text)
	require.NoError(b, err)
	lookup := config.Lookup{Env: func(name string) (string, bool) {
		switch name {
		case "EBB_ENCRYPTION_KEY":
			return keyA, true
		case "TOKEN":
			return "a-token-of-the-vault", true
		case "EBB_ALLOW_PRIVATE", "EBB_ENCRYPTION_KEY_FILE":
			return "", false
		}
		return address, true
	}}
	e, err := endpoint.New(endpoint.Config{Live: live, Store: versions{text: string(text)}, Lookup: lookup})
	require.NoError(b, err)
	defer e.Close()
	c := sagastore.Claimed{
		Saga: id, Dest: live.Name, SpecVersion: 1, EventType: "OrderCreated", Aggregate: sagastore.Key{Type: "order", ID: "7"},
		EventBody: []byte(`{"orderId":7,"customerId":"customer-7","totalAmount":49.90,"currency":"USD","shippingType":"domestic",` +
			`"createdAt":"2026-05-01T08:00:00.123456Z","card":"` + card + `","amount":49.90}`),
		EventTime: time.Now(), TraceParent: "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01",
	}
	responses := map[string]sagastore.Response{
		"fraudCheck": {Status: 200, Body: []byte(`{"checkId":"FRC-1","riskScore":12,"decision":"approve"}`)},
	}
	b.ReportAllocs()
	for b.Loop() {
		p := e.Prepare(b.Context(), c, responses)
		m := c
		m.Dir = saga.Do
		m.Attempt = 1
		m.Route = p.Route
		m.Content = p.Content
		m.Key = c.Saga.String()
		m.Rendered = p.Rendered
		m.Deadline = time.Now().Add(time.Minute)
		end := e.Attempt(b.Context(), m)
		if end.Result.Outcome != saga.OutcomeSucceeded || end.Result.UndoMode == saga.UndoBroken {
			b.Fatal(p.Reason, end.Result.Reason, end.Exchange.Err)
		}
	}
}

// startServer starts a server that returns a fixed response, and returns its URL.
func startServer(b *testing.B, body string) string {
	b.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(b, err)
	b.Cleanup(func() { _ = listener.Close() })
	response := fmt.Appendf(nil,
		"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nDate: Fri, 01 May 2026 08:00:00 GMT\r\nContent-Length: %d\r\n\r\n%s",
		len(body), body)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = conn.Close() }()
				for r := bufio.NewReader(conn); skipRequest(r) == nil; {
					if _, err := conn.Write(response); err != nil {
						return
					}
				}
			}()
		}
	}()
	return "http://" + listener.Addr().String()
}

// skipRequest reads and discards one request.
func skipRequest(r *bufio.Reader) error {
	length := 0
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return err
		}
		if len(line) == len("\r\n") {
			_, err = r.Discard(length)
			return err
		}
		if value, ok := bytes.CutPrefix(line, []byte("Content-Length: ")); ok {
			length, err = strconv.Atoi(string(bytes.TrimSpace(value)))
			if err != nil {
				return err
			}
		}
	}
}
