//go:build compose

package compose

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/testkit"
)

// testFailures breaks some services under load and restarts only those. The other services must
// recover automatically.
func (s *stack) testFailures(t *testing.T) {
	for _, failure := range []struct {
		name     string
		inject   func(t *testing.T, services string)
		services string
	}{
		{"KillKafka", s.killAndRestart, "kafka"},
		{"KillPostgresAndCompensator", s.killAndRestart, "postgres compensator"},
		{"PowerOffRegistryAndConsumers", s.powerOffAndRestart, "registry consumers"},
	} {
		passed := t.Run(failure.name, func(t *testing.T) {
			s.lowerFailureRates(t)
			d := s.startDemo(t, s.nextOrder(t), 300)
			d.awaitAccepted(t, 150)
			t.Logf("failing with %d sagas open", s.openSagas(t))
			failure.inject(t, failure.services)
			require.NoError(t, d.wait())

			// The demo waits only for sagas. Their outcomes reach the orders through Kafka.
			s.awaitSQL(t, ordersDB, "0", "SELECT count(*) FROM orders.orders WHERE %s", orderIsOpen)
			effects, err := s.simulator(t).Effects(testkit.Context(t), simulator.Filter{})
			require.NoError(t, err)
			require.Empty(t, simulator.Check(effects))
		})
		if !passed {
			return // later failures would report the same violations
		}
	}
}

// killAndRestart kills a space-separated list of services and starts them again.
func (s *stack) killAndRestart(t *testing.T, services string) {
	s.run(t, "docker compose kill "+services)
	s.up(t, "--no-deps", services)
}

// powerOffAndRestart is like killAndRestart, but peers do not see their connections close.
func (s *stack) powerOffAndRestart(t *testing.T, services string) {
	for service := range strings.FieldsSeq(services) {
		s.run(t, "docker network disconnect --force "+s.project+"_default "+s.container(t, service).GetContainerID())
	}
	s.run(t, "docker compose kill "+services)
	s.up(t, "--no-deps --force-recreate", services)
}
