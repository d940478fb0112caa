//go:build compose

package compose

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

// booking is a booking as the service of examples/bookings reports it.
type booking struct {
	ID, Status string
	PaymentID  string `json:"payment_id"`
}

// testBookings adds examples/bookings to the stack, together with two sources that cannot work.
func (s *stack) testBookings(t *testing.T) {
	s.setenv("BOOKINGS_PORT", "0")
	s.addFiles(t, "examples/bookings/compose.yml")
	s.run(t, "docker compose build bookings")
	s.writeFile(t, "sources/invalid.yaml", "aggregate: [")
	s.writeFile(t, "sources/unset.yaml", "aggregate: unset\noutbox: { database: '${env:UNSET_DSN}', table: public.outbox }\n")
	// The README's last command would rebuild Ebb's image, which the stack already has.
	setup, _, found := strings.Cut(documented(t, "examples/bookings/README.md", "Start"), "docker compose ")
	require.True(t, found)
	s.run(t, setup+"chmod go+r sources/*.yaml consumers/*.yaml")
	s.up(t)

	// A file that cannot be parsed may belong to any source. The source that lacks a variable holds back only itself.
	s.awaitSQL(t, ebbDB, "2", "SELECT count(*) FROM ebb.apply_problems WHERE name IN ('room', 'payment') AND waiting")
	s.run(t, "rm sources/invalid.yaml")
	s.awaitActive(t, "room")
	s.awaitActive(t, "payment")
	s.quietSimulator(t)

	var placed []string
	for command := range strings.Lines(documented(t, "examples/bookings/README.md", "Make two bookings")) {
		var b booking
		s.decode(t, strings.Replace(command, "localhost:8000", "-sS "+s.url(t, "bookings", "8000/tcp"), 1), &b)
		placed = append(placed, b.ID)
	}
	require.Len(t, placed, 2)
	kept := placed[0]
	declined := placed[1]
	withdrawn := s.callBookings(t, http.MethodPost, "", `{"guest":"grace","total":99.90,"currency":"EUR"}`).ID
	require.NotEmpty(t, s.awaitBooking(t, kept, "confirmed").PaymentID)
	require.Empty(t, s.awaitBooking(t, declined, "declined").PaymentID)
	s.awaitBooking(t, withdrawn, "confirmed")
	s.callBookings(t, http.MethodPost, "/"+withdrawn+"/cancel", "")
	s.awaitBooking(t, withdrawn, "canceled")

	type effect struct {
		kind   simulator.Kind
		amount string
	}
	hold := effect{kind: simulator.StockHold}
	release := effect{kind: simulator.StockRelease}
	for id, want := range map[string][]effect{
		kept:      {hold, {simulator.Charge, "240.10"}},
		declined:  {hold, release},
		withdrawn: {hold, {simulator.Charge, "99.90"}, {simulator.Refund, "99.90"}, release},
	} {
		effects, err := s.simulator(t).Effects(testkit.Context(t), simulator.Filter{Aggregate: id})
		require.NoError(t, err)
		var got []effect
		for _, e := range effects {
			got = append(got, effect{e.Kind, e.Amount})
		}
		require.Equal(t, want, got, id)
	}

	config := s.exec(t, "connect", "curl", "-fsS", "http://localhost:8083/connectors/ebb_outbox_booking/config")
	require.Contains(t, config, `"database.password":"${env:EBB_CDC_PASSWORD_BOOKING}"`)
	s.awaitSuccess(t, `docker compose exec -T monitor ebb status --all --json | grep -F '"connector","subject":"source booking","state":"ok"'`)
	s.run(t, "rm sources/unset.yaml")
}

// callBookings sends one request to the booking service.
func (s *stack) callBookings(t *testing.T, method, path, body string) (b booking) {
	t.Helper()
	req, err := http.NewRequestWithContext(testkit.Context(t), method, s.url(t, "bookings", "8000/tcp")+"/bookings"+path,
		strings.NewReader(body))
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Less(t, resp.StatusCode, http.StatusMultipleChoices)
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&b))
	return b
}

// awaitBooking waits until an outcome has given a booking the status.
func (s *stack) awaitBooking(t *testing.T, id, status string) (b booking) {
	t.Helper()
	eventually(t, func() (bool, string) {
		b = s.callBookings(t, http.MethodGet, "/"+id, "")
		return b.Status == status, fmt.Sprintf("booking %s is %s, want %s", id, b.Status, status)
	})
	return b
}
