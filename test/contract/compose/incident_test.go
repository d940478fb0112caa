//go:build compose

package compose

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

const incidentsPath = "/sample/incidents"

// testIncident causes the README's blocked refunds from the sample's page, and solves them.
func (s *stack) testIncident(t *testing.T) {
	const count = "SELECT count(*) FROM orders.orders WHERE id >= %d AND %s"
	first := s.nextOrder(t)
	s.pressButton(t, "refuse")
	s.awaitSQL(t, ordersDB, "3", count, first, "attention IS NOT NULL")
	page := s.get(t, "producer", "8080/tcp", incidentsPath)
	require.Contains(t, page, `id="refuse-look" href="http://127.0.0.1:0/"`) // startStack sets CONSOLE_PORT=0
	require.Contains(t, s.get(t, "console", "8080/tcp", "/"), "Refund blocked")

	s.pressButton(t, "repair")
	s.exec(t, "monitor", "ebb", "saga", "retry", "--error", "balance_insufficient", "--yes", "--reason", "repaired")
	s.awaitSQL(t, ordersDB, "3", count, first, "status = 'CANCELED'")
	s.awaitSQL(t, ordersDB, "1", count, first, "status = 'CONFIRMED'")

	effects, err := s.simulator(t).Effects(testkit.Context(t), simulator.Filter{})
	require.NoError(t, err)
	require.Empty(t, simulator.Check(effects))

	_, err = s.simulator(t).ChangeSettings(testkit.Context(t), simulator.DefaultSettings()) // the buttons have turned the failures off
	require.NoError(t, err)
}

func (s *stack) pressButton(t *testing.T, name string) {
	t.Helper()
	url := s.url(t, "producer", "8080/tcp") + incidentsPath + "/" + name
	req, err := http.NewRequestWithContext(testkit.Context(t), http.MethodPost, url, http.NoBody)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode)
}
