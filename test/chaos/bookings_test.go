//go:build chaos

package chaos

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit"
)

// bookings is a second service, with an outbox on its own PostgreSQL server. It also plays its two
// destinations and receives its outcomes. Of every five bookings, one is declined and one is
// canceled.
type bookings struct {
	t      *testing.T
	config pgserver.Config
	server *pgserver.Server
	db     *pgxpool.Pool
	url    string
	placed int

	ledger   fakeapi.Ledger   // by booking
	outcomes fakeapi.Outcomes // by booking
}

func startBookings(t *testing.T) *bookings {
	b := &bookings{
		t: t, config: pgserver.Config{DataDir: testkit.ServerDir(t), Port: testkit.Port(t), Logger: slog.New(slog.DiscardHandler)},
	}
	b.start()
	t.Cleanup(b.stop)
	var err error
	b.db, err = pgxpool.New(t.Context(), b.server.DSN("postgres"))
	require.NoError(t, err)
	t.Cleanup(b.db.Close)
	_, err = b.db.Exec(t.Context(), "CREATE TABLE outbox (id bigserial PRIMARY KEY, booking bigint, kind text, data jsonb DEFAULT '{}')")
	require.NoError(t, err)
	var results fakeapi.Results
	apply := results.Idempotent(b.apply)
	api := &fakeapi.API{Handler: fakeapi.Routes{
		"POST /hold": apply, "POST /unhold": apply, "POST /pay": apply, "POST /unpay": apply, "POST /outcomes": b.receiveOutcome,
	}.Serve}
	b.url = api.Start(t)
	return b
}

func (b *bookings) start() {
	var err error
	b.server, err = pgserver.Start(context.WithoutCancel(b.t.Context()), b.config)
	require.NoError(b.t, err)
}

func (b *bookings) stop() { require.NoError(b.t, b.server.Stop(context.Background())) }

func (b *bookings) restart() {
	b.stop()
	b.start()
	b.db.Reset()
}

func (b *bookings) env() []string {
	return []string{"BOOKINGS_DSN=" + b.server.DSN("postgres"), "BOOKINGS_URL=" + b.url}
}

const bookingSource = `aggregate: booking
outbox: { database: "${env:BOOKINGS_DSN}", table: public.outbox }
fields: { key: booking, type: kind, payload: data }
created_by: Placed
canceled_by: Canceled
unique_by: { Placed: id, Canceled: id }
outcomes: { base_url: "${env:BOOKINGS_URL}", url: /outcomes }
`

// bookingDestination returns a destination file whose calls go to /NAME and /unNAME. Without
// same_response, a decline after a lost response would park the step.
func bookingDestination(name, more string) string {
	return fmt.Sprintf(`destination: %s
aggregate: booking
on: Placed
base_url: "${env:BOOKINGS_URL}"
idempotent: { same_response: true }
timeout: 2s
retry: { max_attempts: 50, base: 40ms, max: 200ms }
request: { url: /%[1]s }
result: [ { succeeded: status == 200 }, { rejected: status == 402 } ]
undo: { method: POST, url: /un%[1]s, result: [ { succeeded: status == 200 } ] }
%s`, name, more)
}

func declined(booking int) bool { return booking%5 == 3 }
func canceled(booking int) bool { return booking%5 == 4 }

// place commits bookings until there are n. Each cancel immediately follows its create, so that it
// races with the calls.
func (b *bookings) place(n int) {
	for b.placed < n {
		b.placed++
		_, err := b.db.Exec(testkit.Context(b.t), `INSERT INTO outbox (booking, kind)
			SELECT $1, kind FROM unnest('{Placed,Canceled}'::text[]) AS kind WHERE kind = 'Placed' OR $2`, b.placed, canceled(b.placed))
		require.NoError(b.t, err)
	}
}

func (b *bookings) apply(r fakeapi.Request) fakeapi.Response {
	booking, _ := strconv.Atoi(r.Aggregate)
	if r.Path == "/pay" && declined(booking) {
		return fakeapi.JSON(http.StatusPaymentRequired, "{}")
	}
	b.ledger.Add(r.Aggregate, r.Segment(0))
	return fakeapi.JSON(http.StatusOK, "{}")
}

func (b *bookings) receiveOutcome(r fakeapi.Request) fakeapi.Response {
	o := fakeapi.DecodeJSON[fakeapi.Outcome](r)
	b.outcomes.Receive(o.AggregateID, o)
	return fakeapi.Response{}
}

// verify waits until the service has the final outcome of every booking, and checks the effects.
func (b *bookings) verify(keepAlive func()) {
	for booking := 1; booking <= b.placed; booking++ {
		id := strconv.Itoa(booking)
		state := "COMPLETED"
		valid := []string{"hold pay"}
		switch {
		case declined(booking):
			state = "COMPENSATED"
			valid = []string{"hold unhold"}
		case canceled(booking):
			state = "COMPENSATED"
			valid = []string{"", "hold unhold", "hold pay unpay unhold"}
		}
		var effects string
		testkit.Eventually(b.t, func() (bool, string) {
			keepAlive()
			outcome := b.outcomes.Latest(id)
			effects = strings.Join(b.ledger.Effects(id), " ")
			return outcome.State == state, fmt.Sprintf("booking %s has outcome %+v and effects %q", id, outcome, effects)
		})
		require.Contains(b.t, valid, effects, "booking %s", id)
	}
	b.t.Logf("%6d bookings", b.placed)
}
