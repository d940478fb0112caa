package faults

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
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
		release := in.stopServices(reader, connect)
		return func() {
			in.onSlot(s, damage)
			release()
		}
	}
	// Ebb writes to its own outbox only after the source's events have been streamed.
	releaseConsumer := in.stopServices(consumer)
	return func() {
		in.reach("published bookings", in.unpublished)
		releaseReader := in.stopServices(reader, connect)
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

// omitPayload needs PostgreSQL 15.
func omitPayload(in *installation, s *stream) func() {
	columns := "message_id, reference, name, logged_at"
	if s == in.own {
		columns = "id, aggregatetype, aggregateid, type, version, schema_version, traceparent, created_at"
	}
	onPublication(s, "ALTER PUBLICATION %I SET TABLE "+s.table+" ("+columns+")")
	return func() {
		in.reachWrites(s)
		onPublication(s, "ALTER PUBLICATION %I SET TABLE "+s.table)
	}
}

// writeUntimedHistory gives the outbox rows from before Ebb, and maps no time that could reveal them.
func writeUntimedHistory(in *installation) {
	in.editFiles("sources/*", ", time: logged_at", "")
	in.untimed = true
	writeHistory(in)
}

// reloadOutbox inserts the source's rows again, as a table restore or a move to another partition does.
func reloadOutbox(in *installation) func() {
	in.source.cluster.Exec(in.source.database, `CREATE TEMP TABLE backup AS SELECT * FROM hotel.message_log;
		TRUNCATE hotel.message_log;
		INSERT INTO hotel.message_log SELECT * FROM backup ORDER BY logged_at`)
	return nil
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
	if in.overlapping {
		return nil
	}
	return func() {
		r := in.runAndRecord("recover", "--source", "booking")
		require.Equal(in.t, harness.ExitHeld, r.Code, r.Output())
		why := in.run("why", "booking/"+b.reference).Output()
		require.Contains(in.t, why, "ebb dlq show")
		advice := r.Output() + why + in.run("status").Output() + in.run("dlq", "list").Output()
		require.NotRegexp(in.t, "dlq retry [^`]", advice, "a command that can be pasted would guess the order")
	}
}

// dropSlotAndPrune loses a booking for good: the service prunes a row that never reached Kafka.
func dropSlotAndPrune(in *installation) func() {
	release := in.stopServices(reader, connect)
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

// awaitFinding waits for a finding with a code whose message contains text, and returns it.
func (in *installation) awaitFinding(code, text string) (found finding) {
	in.waitFor("status does not report "+code+" with: "+text, func() string {
		s := in.readStatus()
		for _, f := range s.Findings {
			if f.Code == code && strings.Contains(f.Message, text) {
				found = f
				return ""
			}
		}
		return "it reports: " + s.objections()
	})
	return found
}

// routeRowsToChildTable partitions the outbox with a trigger, as was usual before PostgreSQL 10. A recovery
// cannot end this fault, and must say so. The first suggestion does end it.
func routeRowsToChildTable(in *installation) func() {
	in.source.cluster.Exec(in.source.database, `CREATE TABLE hotel.message_log_new (PRIMARY KEY (message_id)) INHERITS (hotel.message_log);
		CREATE FUNCTION hotel.route() RETURNS trigger LANGUAGE plpgsql AS
			$$ BEGIN INSERT INTO hotel.message_log_new VALUES (NEW.*); RETURN NULL; END $$;
		CREATE TRIGGER route_messages BEFORE INSERT ON hotel.message_log FOR EACH ROW EXECUTE FUNCTION hotel.route()`)
	return func() {
		in.awaitFinding("gap.rows-missing", "stored in table hotel.message_log_new")
		require.Contains(in.t, in.ebb.Run(harness.ExitFailed, "recover", "--source", "booking"), "new events are still being lost")

		in.hotel.takeBookings()
		returned := in.awaitFinding("gap.rows-missing", "returned after the repair")
		require.Contains(in.t, returned.Message, "trigger route_messages")
		_, next, _ := strings.Cut(in.run("status").Stdout, "next: ")
		require.Regexp(in.t, "^ALTER TABLE .* DISABLE TRIGGER", next)
	}
}

// makeReadOnly does to Ebb's database what some providers do when its disk is full.
// Only the operator can know that the disk has room again, and then turns the setting off.
func makeReadOnly(in *installation) func() {
	in.own.cluster.Exec(in.own.database, `ALTER DATABASE ebb SET default_transaction_read_only = on`,
		`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()`)
	return func() {
		in.waitFor("the services still send heartbeats", func() string {
			for _, component := range in.readStatus().Pipeline {
				if component.Name == "services" && !strings.HasPrefix(component.State, "0 of") {
					return component.State
				}
			}
			return ""
		})
		s := in.readStatus()
		require.NotEmpty(in.t, s.Findings)
		require.Equal(in.t, "database.unwritable", s.Findings[0].Code)
		require.NotContains(in.t, s.objections(), "service.dead")
		const reset = "BEGIN READ WRITE; ALTER DATABASE ebb RESET default_transaction_read_only; COMMIT;"
		require.Contains(in.t, s.Findings[0].Fix.Note, "default_transaction_read_only")
		in.own.cluster.Exec(in.own.database, reset)
	}
}
