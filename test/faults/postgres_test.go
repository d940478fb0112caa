package faults

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// Each stream has a server to itself, so these faults find its slot and publication without knowing
// their names, and do nothing if another fault has removed them.

// onSlot evaluates an expression for the stream's slot, after disconnecting its reader.
func (in *installation) onSlot(s *stream, expression string) {
	conn := s.cluster.Connect(s.database)
	const slots = " FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary"
	in.waitFor("change the slot", func() string {
		_, err := conn.Exec(in.t.Context(), "SELECT pg_terminate_backend(active_pid, 5000)"+slots+"; SELECT "+expression+slots)
		if err != nil {
			return err.Error()
		}
		return ""
	})
}

// onPublication runs a statement in which %I stands for the stream's publication.
func onPublication(s *stream, statement string) {
	s.cluster.Exec(s.database, fmt.Sprintf(`DO $do$ DECLARE name text; BEGIN
		FOR name IN SELECT pubname FROM pg_publication LOOP EXECUTE format($sql$%s$sql$, name); END LOOP;
	EXCEPTION WHEN duplicate_object OR undefined_object THEN NULL; -- Ebb has repaired it meanwhile
	END $do$`, statement))
}

// withUnreadWAL stops the reader, and damages the slot once it holds events.
func withUnreadWAL(in *installation, s *stream, damage string) (end func()) {
	if s == in.source {
		release := in.stopServices(reader)
		return func() {
			in.onSlot(s, damage)
			release()
		}
	}
	// Ebb writes to its own outbox only after the source's events have been streamed.
	releaseConsumer := in.stopServices(consumer)
	return func() {
		in.reach("published bookings", in.unpublished)
		releaseReader := in.stopServices(reader)
		releaseConsumer()
		in.reach("calls for the bookings", in.uncalled)
		in.onSlot(s, damage)
		releaseReader()
	}
}

const dropSlotSQL = "pg_drop_replication_slot(slot_name)"

func dropSlot(in *installation, s *stream) func() {
	in.onSlot(s, dropSlotSQL)
	return nil
}

func recreateSlot(in *installation, s *stream) func() {
	if in.hotel.db.Stat().AcquiredConns() > 0 { // creating a slot would wait for the open transaction
		return withUnreadWAL(in, s, dropSlotSQL)
	}
	return withUnreadWAL(in, s, dropSlotSQL+", pg_create_logical_replication_slot(slot_name, 'pgoutput')")
}

func advanceSlot(in *installation, s *stream) func() {
	return withUnreadWAL(in, s, "pg_replication_slot_advance(slot_name, pg_current_wal_lsn())")
}

// reachWrites waits until the bookings so far have caused rows in the stream's outbox. Ebb may
// notice the fault first and stop.
func (in *installation) reachWrites(s *stream) {
	if s == in.own {
		in.waitAtMost(testkit.Timeout/6, func() bool { return in.uncalled() == "" })
	}
}

func unpublishTable(in *installation, s *stream) func() {
	onPublication(s, "ALTER PUBLICATION %I DROP TABLE "+s.table)
	return func() {
		in.reachWrites(s)
		onPublication(s, "ALTER PUBLICATION %I ADD TABLE "+s.table)
	}
}

func unpublishInserts(in *installation, s *stream) func() {
	onPublication(s, "ALTER PUBLICATION %I SET (publish = 'truncate')")
	return func() {
		in.reachWrites(s)
		onPublication(s, "ALTER PUBLICATION %I SET (publish = 'insert')")
	}
}

// filterRows needs PostgreSQL 15.
func filterRows(in *installation, s *stream) func() {
	onPublication(s, "ALTER PUBLICATION %I SET TABLE "+s.table+" WHERE (false)")
	return func() {
		in.reachWrites(s)
		onPublication(s, "ALTER PUBLICATION %I SET TABLE "+s.table)
	}
}

// rebuildOutbox replaces the source's table with a copy, as some migration tools do.
func rebuildOutbox(in *installation) func() {
	in.source.cluster.Exec(in.source.database, `CREATE TABLE hotel.copy (LIKE hotel.message_log INCLUDING ALL);
		INSERT INTO hotel.copy SELECT * FROM hotel.message_log;
		DROP TABLE hotel.message_log;
		ALTER TABLE hotel.copy RENAME TO message_log`)
	return nil
}

func dropPublication(_ *installation, s *stream) func() {
	onPublication(s, "DROP PUBLICATION %I")
	return nil
}

// afterDelivery returns a function that waits for the bookings so far to take effect, and then
// interrupts a server.
func (in *installation) afterDelivery(interrupt func()) (end func()) {
	return func() {
		in.reach("delivered bookings", in.wrongAccounts)
		interrupt()
		in.hotel.db.Reset()
	}
}

func restoreBaseBackup(in *installation, s *stream) func() {
	backup := s.cluster.BaseBackup()
	return in.afterDelivery(func() { s.cluster.RestoreToNewTimeline(backup) })
}

func restoreSnapshot(in *installation, s *stream) func() {
	backup := s.cluster.Snapshot()
	in.hotel.db.Reset()
	return in.afterDelivery(func() { s.cluster.Restore(backup) })
}

func restoreDump(in *installation, s *stream) func() {
	s.cluster.Dump(s.database)
	in.hotel.db.Reset()
	return in.afterDelivery(func() { s.cluster.Load(s.database) })
}

func promoteLaggingStandby(in *installation, s *stream) func() {
	standby := s.cluster.StartStandby(testkit.Asynchronous)
	if !in.overlapping { // slots are synchronized only while they are read
		standby.CatchUp()
	}
	standby.Disconnect()
	return in.afterDelivery(standby.Promote)
}

func switchOver(in *installation, s *stream) func() {
	standby := s.cluster.StartStandby(testkit.Synchronous)
	if !in.overlapping {
		standby.CatchUp()
	}
	return func() {
		s.cluster.Stop()
		standby.Promote()
		in.hotel.db.Reset()
	}
}

func crashServer(in *installation, s *stream) func() {
	return func() {
		s.cluster.Crash()
		s.cluster.Start()
		in.hotel.db.Reset()
	}
}

func freezeConnections(_ *installation, s *stream) func() {
	s.proxy.FreezeOpen()
	return nil
}

// useTransactionTime gives the time column the default now(), which is when a transaction began.
func useTransactionTime(in *installation) {
	in.source.cluster.Exec(in.source.database, "ALTER TABLE hotel.message_log ALTER logged_at SET DEFAULT now()")
}

// dropSlotDuringOverlap loses a booking and its cancel, whose transaction began before the booking's.
func dropSlotDuringOverlap(in *installation) func() {
	in.onSlot(in.source, dropSlotSQL)
	h := in.hotel
	canceling := h.begin()
	var b *booking
	h.commit(func(tx pgx.Tx) { b = h.place(tx, false) })
	h.cancel(canceling, b)
	require.NoError(in.t, canceling.Commit(in.t.Context()))
	return nil
}

// dropSlotAndPrune loses a booking for good: the service prunes a row that never reached Kafka.
func dropSlotAndPrune(in *installation) func() {
	release := in.stopServices(reader)
	var b *booking
	in.hotel.commit(func(tx pgx.Tx) { b = in.hotel.place(tx, false) })
	b.final = true
	in.onSlot(in.source, dropSlotSQL)
	in.hotel.prune(in.hotel.events)
	release()
	return nil
}

func pruneDeliveredRows(in *installation) func() {
	return func() {
		if in.reach("delivered bookings", in.wrongAccounts) {
			in.hotel.prune(in.hotel.events)
		}
	}
}

// commitSlowly commits a booking after the audit has passed the time of its row.
func commitSlowly(in *installation) func() {
	tx := in.hotel.begin()
	in.hotel.place(tx, false).final = true
	return func() {
		in.reach("an audit of the later bookings", in.unaudited())
		err := tx.Commit(in.t.Context())
		if !in.overlapping { // otherwise the server may have been replaced
			require.NoError(in.t, err)
		}
	}
}

// uncalled lists the bookings that the voucher API has yet to answer.
func (in *installation) uncalled() string {
	reserved := in.hotel.reservations()
	ledger := in.api.ledger()
	var waiting []string
	for reference, canceled := range reserved {
		if got := ledger[reference]; !canceled && !got.declined && got.vouchers == 0 {
			waiting = append(waiting, reference)
		}
	}
	return strings.Join(waiting, " ")
}
