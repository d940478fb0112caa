//go:build compose

package compose

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const recoveryPage = "docs/guides/recovery.md"

// TestRecover runs the commands of the recovery guide, each exactly once, after each kind of loss.
// The scenarios share one stack but do not depend on each other.
func TestRecover(t *testing.T) {
	s := &shop{stack: startStack(t), want: map[string]string{}}
	for _, scenario := range []struct {
		name string
		// run causes a loss, recovers, and returns a confirmed order that the loss affected.
		run func(*testing.T) string
	}{
		{"LostSlots", s.lostSlots},
		{"PhysicalRestore", s.physicalRestore},
		{"LogicalRestore", s.logicalRestore},
		{"LostKafka", s.lostKafka},
		{"LostBothVolumes", s.lostBothVolumes},
	} {
		passed := t.Run(scenario.name, func(t *testing.T) {
			s.setenv("BACKUP", t.TempDir())
			s.confirmedOrder(t)
			id := scenario.run(t)
			s.verify(t)
			// A refund requires the recovered step results, and a new order the whole pipeline.
			s.cancel(t, id)
			s.confirmedOrder(t)
		})
		if !passed {
			return // the stack is in an unknown state
		}
	}
}

func (s *shop) confirmedOrder(t *testing.T) string {
	t.Helper()
	id := s.order(t)
	s.verify(t)
	return id
}

// follow runs the commands in a section of a guide, with its additions for the sample.
func (s *shop) follow(t *testing.T, page, heading string) {
	t.Helper()
	var script strings.Builder
	for line := range strings.Lines(documented(t, page, heading)) {
		script.WriteString(strings.Replace(line, "compose stop apply", "compose stop producer inventory apply", 1))
		if strings.Contains(line, "ebb.dump") {
			script.WriteString(strings.ReplaceAll(line, "ebb", "orders"))
		}
	}
	t.Log(s.run(t, script.String()))
}

// recoverFails requires recovery to fail and leave the services stopped. It returns the output.
func (s *shop) recoverFails(t *testing.T) string {
	t.Helper()
	out, err := s.try(t, documented(t, recoveryPage, "Recover"))
	t.Log(out)
	require.Error(t, err)
	for _, service := range []string{"apply", "relay", "producer", "console", "consumers", "inventory", "compensator", "monitor"} {
		require.Empty(t, s.containers(t, service), "%s is running", service)
	}
	return out
}

// recoverWithout recovers the stack, and accepts that the sample has lost an order.
func (s *shop) recoverWithout(t *testing.T, id string) {
	t.Helper()
	require.Regexp(t, `LOST .* order/`+id+` `, s.recoverFails(t))
	t.Log(s.run(t, "deploy/compose/recover --source order --accept-loss"))
	s.want[id] = lost
}

// removeVolume kills a service and deletes its volume.
func (s *shop) removeVolume(t *testing.T, service string) {
	t.Helper()
	s.run(t, "docker compose kill "+service+"; docker compose rm --force --stop "+service+"; docker volume rm "+s.project+"_"+service)
}

// awaitPublished waits until the slots' readers have confirmed everything committed so far.
func (s *shop) awaitPublished(t *testing.T) {
	t.Helper()
	lsn := s.sql(t, ebbDB, "SELECT pg_current_wal_lsn()")
	eventually(t, func() (bool, string) {
		return s.sql(t, ebbDB, "SELECT min(confirmed_flush_lsn) >= '"+lsn+"' FROM pg_replication_slots") == "t", "a slot is behind " + lsn
	})
}

// lostSlots drops both slots while the sample's holds an order and no monitor is running to record
// the gap. The slots are then recreated, so that only the readers' positions reveal the loss. The
// restore scenarios cover slots that are missing.
func (s *shop) lostSlots(t *testing.T) string {
	s.awaitPublished(t)
	s.run(t, "docker compose stop connect relay monitor")
	id := s.order(t)
	s.awaitSQL(t, ebbDB, "f", "SELECT bool_or(active) FROM pg_replication_slots")
	for db, slot := range map[database]string{ebbDB: "ebb_outbox", ordersDB: "ebb_outbox_order"} {
		s.sql(t, db, "SELECT pg_drop_replication_slot('"+slot+"')")
		s.sql(t, db, "SELECT pg_create_logical_replication_slot('"+slot+"', 'pgoutput')")
	}
	s.follow(t, recoveryPage, "Recover")
	return id
}

// physicalRestore replaces the database while all of its clients keep running.
func (s *shop) physicalRestore(t *testing.T) string {
	earlier := s.confirmedOrder(t)
	s.follow(t, recoveryPage, "Create a physical backup")
	s.cancel(t, earlier)
	id := s.confirmedOrder(t)
	s.follow(t, recoveryPage, "Restore a physical backup")
	s.run(t, "docker compose up --detach --wait postgres")
	require.Empty(t, s.sql(t, ordersDB, "SELECT id FROM orders.orders WHERE id = "+id))
	eventually(t, func() (bool, string) {
		logs := s.run(t, "docker compose logs --tail 20 consumers compensator")
		return strings.Contains(logs, "`ebb recover"), "no service suggests recovery: " + logs
	})
	s.recoverWithout(t, id)
	return id
}

// logicalRestore loses the database volume. The empty replacement must not take over Kafka.
func (s *shop) logicalRestore(t *testing.T) string {
	s.follow(t, recoveryPage, "Create a logical backup")
	id := s.confirmedOrder(t)
	s.removeVolume(t, "postgres")
	require.Contains(t, s.recoverFails(t), "The database is empty")
	// `docker compose up` would create the tables, after which only Kafka shows the difference.
	s.run(t, "docker compose run --rm --no-deps -T --env EBB_REGISTRY_URL= migrate")
	require.Contains(t, s.recoverFails(t), "restore this installation's backup")
	s.follow(t, recoveryPage, "Restore a logical backup")
	s.recoverWithout(t, id)
	return id
}

// lostKafka replaces the broker's data while Connect keeps running. The script must keep the number of replicas.
func (s *shop) lostKafka(t *testing.T) string {
	s.run(t, "docker compose up --detach --wait --no-deps --scale consumers=2 consumers")
	s.removeVolume(t, "kafka")
	id := s.order(t)
	s.run(t, "docker compose up --detach --wait kafka")
	s.follow(t, recoveryPage, "Recover")
	require.Len(t, s.containers(t, "consumers"), 2)
	return id
}

// lostBothVolumes loses an order permanently, with the stack down.
func (s *shop) lostBothVolumes(t *testing.T) string {
	id := s.confirmedOrder(t)
	s.follow(t, recoveryPage, "Create a logical backup")
	s.want[s.confirmedOrder(t)] = lost
	s.run(t, "docker compose down --timeout 0; docker volume rm "+s.project+"_postgres "+s.project+"_kafka")
	s.follow(t, recoveryPage, "Restore a logical backup")
	require.Contains(t, s.recoverFails(t), documented(t, recoveryPage, "Accept data loss"))
	s.follow(t, recoveryPage, "Accept data loss")
	return id
}
