package relay

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
)

// connect opens a replication connection that also accepts SQL over the simple protocol.
func connect(ctx context.Context, dsn string) (*pgx.Conn, error) {
	cfg, err := pgsession.Parse(dsn, "ebb-relay")
	if err != nil {
		return nil, fmt.Errorf("Config.DSN is %w", err)
	}
	cfg.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	cfg.RuntimeParams["replication"] = "database"
	cfg.RuntimeParams["client_encoding"] = "UTF8"
	// Prevent the role's statement_timeout from terminating the stream.
	cfg.RuntimeParams["statement_timeout"] = "0"
	// While Kafka is unavailable, the relay stops reading but still sends four status updates per
	// second. Time out only when those stop, because a dead relay would keep its replacement from
	// acquiring the slot.
	cfg.RuntimeParams["tcp_user_timeout"] = "0"
	if _, given := cfg.RuntimeParams["wal_sender_timeout"]; !given {
		cfg.RuntimeParams["wal_sender_timeout"] = "15s"
	}
	cfg.BuildFrontend = buildFrontend
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if pgsession.NeedsDirect(err) {
		return nil, fmt.Errorf("replication requires a direct connection: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("connect to PostgreSQL: %w", err)
	}
	return conn, nil
}

// slotState is the state of the slot on the server.
type slotState struct {
	holder    int // reader's backend PID, or 0 if none
	confirmed pglogrepl.LSN
	end       pglogrepl.LSN // end of the server's WAL
}

// readSlot returns the server's identity and the slot's state. It returns a RejectedError if the
// slot is unusable.
func readSlot(ctx context.Context, conn *pgx.Conn, cfg Config) (system System, s slotState, err error) {
	name := cfg.Slot
	id, err := pglogrepl.IdentifySystem(ctx, conn.PgConn())
	if err != nil {
		return system, s, fmt.Errorf("identify system: %w", err)
	}
	system = System{ID: id.SystemID, Timeline: id.Timeline, Database: id.DBName}
	var plugin, database, lost string
	// invalidation_reason was added in PostgreSQL 17; to_jsonb yields null on older versions.
	err = conn.QueryRow(ctx, `
		SELECT coalesce(plugin, ''), coalesce(database, ''), 
			CASE WHEN wal_status = 'lost'
				OR to_jsonb(s) ->> 'invalidation_reason' <> '' THEN concat_ws(', ', wal_status, to_jsonb(s) ->> 'invalidation_reason') ELSE '' END,
			coalesce(active_pid, 0), coalesce(confirmed_flush_lsn, '0/0'), pg_current_wal_flush_lsn()
		FROM pg_replication_slots s WHERE slot_name = $1`, name).
		Scan(&plugin, &database, &lost, &s.holder, &s.confirmed, &s.end)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		err = reject(SlotMissing,
			"replication slot %q does not exist, so events were not streamed; run %s to create it and publish them", name, cfg.recoverCommand())
	case err != nil:
		err = fmt.Errorf("read slot %q: %w", name, err)
	case plugin != "pgoutput" || database != system.Database:
		err = reject(SlotForeign, "replication slot %q has plugin %q and database %q: use a slot created for this database",
			name, plugin, database)
	case lost != "":
		err = reject(SlotLost, "replication slot %q is lost (%s): events in the removed WAL were not streamed (see max_slot_wal_keep_size); "+
			"run %s to recreate the slot and republish them", name, lost, cfg.recoverCommand())
	}
	return system, s, err
}

// validateSlot validates the server and slot against the position in the state topic. known lists
// the slots of Ebb's own database in that topic. Sources are added at any time, so theirs may be new.
func validateSlot(cfg Config, system System, slot slotState, stored *Position, known []string) error {
	switch {
	case stored == nil && len(known) > 0 && cfg.Source == nil:
		return reject(SlotUnknown, "state topic %q has positions for %s but not for slot %q: check the slot name; if the slot "+
			"is new, run `ebb recover` to publish the missed events and accept it", cfg.StateTopic, strings.Join(known, ", "), cfg.Slot)
	case stored == nil:
		return nil // accept the slot on first start
	case stored.System != system:
		return reject(SystemChanged, "slot %q was last streamed from %s, but this server is %s: it was restored, failed over or "+
			"replaced; run %s to reconcile it with Kafka and accept it", cfg.Slot, stored.System, system, cfg.recoverCommand())
	case stored.Restored:
		return reject(WALBehind, "the server's WAL went back before %s, up to which Kafka has events: the database was restored; run %s "+
			"to reconcile it with Kafka and accept slot %q", stored.LSN, cfg.recoverCommand(), cfg.Slot)
	case slot.confirmed > stored.LSN:
		// The position is written before the slot is confirmed, so the slot can be behind but never
		// ahead.
		return reject(SlotAhead, "replication slot %q is at %s, but Kafka has acknowledged only up to %s: events may be "+
			"missing; run %s to publish them", cfg.Slot, slot.confirmed, stored.LSN, cfg.recoverCommand())
	case slot.end < stored.LSN:
		// Rows written below the stored position would be skipped.
		return reject(WALBehind, "the server's WAL ends at %s, but Kafka has events up to %s: the database was restored; run %s "+
			"to reconcile it with Kafka and accept slot %q", slot.end, stored.LSN, cfg.recoverCommand(), cfg.Slot)
	}
	return nil
}

func checkPublication(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	publication := cfg.Publication
	var exists bool
	err := conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM pg_publication WHERE pubname = $1)", publication).Scan(&exists)
	if err != nil {
		return fmt.Errorf("look up publication %q: %w", publication, err)
	}
	if !exists && cfg.Source != nil {
		return reject(NoPublication, "publication %q does not exist, so events were not streamed; run %s to create it and publish them",
			publication, cfg.recoverCommand())
	}
	if !exists {
		return reject(NoPublication, "publication %q does not exist: run `ebb admin migrate` to create the publication and the slot", publication)
	}
	return nil
}
