package e2e

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/test/testkit"
)

// carelessSeats is a handler that passes on the errors of net/http, for a URL that holds a credential. It refuses
// the ticket "refused", and panics for the ticket "panics".
type carelessSeats struct{}

func (carelessSeats) Do(ctx context.Context, call consumers.Call[soldTicket]) (soldTicket, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+canary+"@seats.example/"+canary+"?api_key="+canary, nil)
	if err != nil {
		return soldTicket{}, err
	}
	_, err = (&http.Client{Transport: brokenTransport{}}).Do(req) //nolint:bodyclose // there is never a response
	switch call.Input.ID {
	case "refused":
		return soldTicket{}, consumers.Reject(err)
	case "panics":
		panic(err)
	}
	return soldTicket{}, err
}

func (carelessSeats) Undo(context.Context, consumers.Call[soldTicket], soldTicket) error { return nil }

type brokenTransport struct{}

func (brokenTransport) RoundTrip(*http.Request) (*http.Response, error) { return nil, os.ErrClosed }

func TestG13_HandlerErrorsDoNotLeakURLs(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const reduced = "http://seats.example"
	o := startTicketOffice(t)
	log, err := os.Create(filepath.Join(t.TempDir(), "handler.log"))
	require.NoError(t, err)
	t.Cleanup(func() { _ = log.Close() })
	o.config.Logger = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	o.serve(t, carelessSeats{})

	for _, ticket := range []string{"refused", "fails", "panics"} {
		o.cluster.Exec("tickets", `INSERT INTO outbox (ticket, type, payload) VALUES ('`+ticket+`', 'sold', '{"id": "`+ticket+`"}')`)
		testkit.Eventually(t, func() (bool, string) {
			for _, r := range o.api.Calls("", "") {
				require.NotContains(t, r.Body, canary)
				if r.Path == "/outcomes" && strings.Contains(r.Body, `"aggregateId":"`+ticket+`"`) && strings.Contains(r.Body, reduced) {
					return true, ""
				}
			}
			return false, "no outcome of the ticket " + ticket + " quotes the handler"
		})
		shown, _ := o.ebb.CLI("saga", "show", "ticket/"+ticket, "--json")
		require.Contains(t, shown, reduced)
		require.NotContains(t, shown, canary)
		why, _ := o.ebb.CLI("why", ticket)
		require.NotContains(t, why, canary)
	}
	status, _ := o.ebb.CLI("status", "--json")
	require.NotContains(t, status, canary)

	var rows string
	const dump = `SELECT string_agg(query_to_xml(format('SELECT t::text FROM ebb.%I t', tablename), false, false, '')::text, '')
		FROM pg_tables WHERE schemaname = 'ebb'`
	require.NoError(t, o.cluster.Connect("ebb").QueryRow(t.Context(), dump).Scan(&rows))
	require.Contains(t, rows, reduced)
	require.NotContains(t, rows, canary)

	logged, err := os.ReadFile(log.Name())
	require.NoError(t, err)
	require.Regexp(t, "handler panicked.*"+reduced, string(logged))
	require.NotContains(t, string(logged), canary)
}
