//go:build compose

package compose

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

// destinationFile configures a destination that calls the simulator's notification API.
const destinationFile = `destination: %s
on: OrderCreated
after: billing
base_url: http://simulator:8090
auth: { bearer: "${file:secrets/destinations/crm-token}" }
idempotent: true
request:
  method: POST
  url: /api/notifications/status-update
  body: { orderId: "{{ event.orderId }}", oldStatus: none, newStatus: told }
result:
  - succeeded: response.status == "sent"
undo: none
`

// testAddDestinations adds destinations to a running stack by saving files, and then prunes them.
func (s *stack) testAddDestinations(t *testing.T) {
	s.lowerFailureRates(t)
	s.writeFile(t, "secrets/destinations/crm-token", "secret\n")
	before := s.startTimes(t)
	s.addAndBackfill(t)
	s.addWithoutBackfill(t)
	require.Equal(t, before, s.startTimes(t), "a container was restarted")
	s.awaitSuccess(t, checkStatus)

	s.removeDestinations(t, "crm", "audit")
	s.exec(t, "monitor", "ebb", "run", "simulator", "ledger", "--check")
}

// addAndBackfill adds crm under load and replays past orders to it. It must receive each completed
// order exactly once and no compensated order, and no past saga may change state.
func (s *stack) addAndBackfill(t *testing.T) {
	s.startDemo(t, s.nextOrder(t), 60).verify(t)
	s.awaitSQL(t, ordersDB, "0", "SELECT count(*) FROM orders.orders WHERE %s", orderIsOpen)
	next := s.nextOrder(t)
	past := fmt.Sprintf("%s WHERE order_id < %d", orderSagas, next)
	states := "SELECT order_id, s.id, s.state FROM " + past + " ORDER BY order_id"
	before := s.sql(t, ebbDB, states)

	d := s.startDemo(t, next, 300)
	d.awaitAccepted(t, 40)
	s.writeFile(t, "consumers/crm.yaml", fmt.Sprintf(destinationFile, "crm"))
	s.awaitActive(t, "crm")
	d.verify(t)

	s.exec(t, "monitor", "ebb", "replay", "crm", "--since", "2000-01-01T00:00:00Z", "--yes", "--reason", "backfill")
	const step = "SELECT FROM ebb.steps t WHERE t.saga_id = s.id AND t.destination = 'crm'"
	s.awaitSQL(t, ebbDB, "0", "SELECT count(*) FROM %s WHERE s.state = 'COMPLETED' AND NOT EXISTS (%s)", orderSagas, step)
	s.awaitSteps(t, "crm")

	require.Equal(t, before, s.sql(t, ebbDB, states))
	const succeeded = "EXISTS (" + step + " AND t.direction = 'do' AND t.state = 'SUCCEEDED')"
	require.Empty(t, s.sql(t, ebbDB, "SELECT order_id, s.state FROM "+past+" AND (s.state = 'COMPLETED') <> "+succeeded))
	want := strings.Fields(s.sql(t, ebbDB, "SELECT order_id FROM "+orderSagas+" WHERE "+succeeded))
	require.ElementsMatch(t, want, s.delivered(t, "crm"))
}

// addWithoutBackfill adds audit, which must receive only new orders.
func (s *stack) addWithoutBackfill(t *testing.T) {
	next := s.nextOrder(t)
	s.writeFile(t, "consumers/audit.yaml", fmt.Sprintf(destinationFile, "audit")+"distinct_from: crm\n") // same request as crm
	s.awaitActive(t, "audit")
	s.startDemo(t, next, 60).verify(t)
	s.awaitSQL(t, ebbDB, "60", "SELECT count(*) FROM ebb.steps WHERE destination = 'audit' AND direction = 'do'")
	s.awaitSteps(t, "audit")

	delivered := s.delivered(t, "audit")
	require.NotEmpty(t, delivered)
	require.Subset(t, strings.Fields(s.sql(t, ordersDB, "SELECT id FROM orders.orders WHERE id >= "+strconv.Itoa(next))), delivered)
}

func (s *stack) awaitActive(t *testing.T, destination string) {
	t.Helper()
	s.awaitDestination(t, destination, true)
}

// removeDestinations deletes the files of destinations, which the watcher only reports, and then prunes them.
func (s *stack) removeDestinations(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		s.run(t, "rm consumers/"+name+".yaml")
		s.awaitSQL(t, ebbDB, "1", "SELECT count(*) FROM ebb.apply_problems WHERE name = '%s' AND missing", name)
	}
	s.exec(t, "apply", "ebb", "apply", "--prune")
	for _, name := range names {
		s.awaitDestination(t, name, false)
	}
}

// awaitDestination waits until the latest version of a destination is active or removed.
func (s *stack) awaitDestination(t *testing.T, name string, active bool) {
	t.Helper()
	s.awaitSQL(t, ebbDB, strconv.FormatBool(active),
		"SELECT (NOT removed)::text FROM ebb.destinations WHERE name = '%s' ORDER BY version DESC LIMIT 1", name)
}

// awaitSteps waits until every step of a destination is in a terminal state.
func (s *stack) awaitSteps(t *testing.T, destination string) {
	t.Helper()
	s.awaitSQL(t, ebbDB, "0", "SELECT count(*) FROM ebb.steps WHERE destination = '%s' AND state NOT IN %s", destination, terminalSteps)
}

// delivered returns the IDs of the orders for which a destination's call had an effect, according
// to the simulator's ledger. It fails the test if an order had more than one.
func (s *stack) delivered(t *testing.T, destination string) (ids []string) {
	t.Helper()
	calls, err := s.simulator(t).Calls(testkit.Context(t), simulator.Filter{Destination: simulator.Notifications, Direction: simulator.Do})
	require.NoError(t, err)
	for _, call := range calls {
		if call.Header.Get("X-Destination") == destination && call.Response != nil && call.Response.Effect != 0 {
			require.NotContains(t, ids, call.Aggregate, "%s received an order twice", destination)
			ids = append(ids, call.Aggregate)
		}
	}
	return ids
}

// startTimes lists the name, ID and start time of each running service container.
func (s *stack) startTimes(t *testing.T) string {
	t.Helper()
	out, err := s.output(t, "docker inspect --format '{{.Name}} {{.Id}} {{.State.StartedAt}}' $(docker compose ps --quiet | sort)")
	require.NoError(t, err)
	return out
}
