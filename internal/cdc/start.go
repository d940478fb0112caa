package cdc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// StartSource creates a source's slot in the database at dsn, and records in ebb which rows predate it.
// Each row is either recorded or streamed, never both. slot is the slot of Ebb's own stream.
//
// Call it after creating the publication and before registering the source. It is safe to interrupt
// and repeat. It returns a [*GapError] if a registered source has lost its slot, because a new one
// would hide the missed rows. If the slot exists without a record, the prior rows remain unknown.
//
// It replaces a slot only to finish its own interrupted setup. Even an idle slot may belong to a
// stopped installation, whose recovery would deliver the same rows again.
func StartSource(ctx context.Context, ebb Writer, spec *sources.Spec, dsn, slot string) (created bool, err error) {
	conn, err := pgsession.Connect(ctx, dsn, "ebb-source")
	if err != nil {
		return false, err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_lock($1)", int64(setupLock)); err != nil {
		return false, fmt.Errorf("acquire setup lock: %w", err)
	}
	o, err := ReadOutbox(ctx, ebb, conn, spec, slot)
	if err != nil {
		return false, err
	}
	set, err := sources.Load(ctx, ebb)
	if err != nil {
		return false, err
	}
	old := set.Get(spec.Aggregate)
	name := spec.Stream(slot).Slot
	registered := !old.Removed && old.HasStream() && old.Outbox.Database == spec.Outbox.Database
	if err := o.Slot.checkOwner(); err != nil {
		return false, err
	}
	switch {
	case registered && !o.Slot.Usable():
		return false, errors.Join(o.Err(), o.RecordGaps(ctx, ebb))
	case o.Slot.Usable() && (registered || !o.Record.starting):
		return false, o.adopt(ctx, ebb)
	}
	if err := DropSlot(ctx, conn, name); err != nil {
		return false, err
	}
	if err := o.markStarting(ctx, ebb); err != nil {
		return false, fmt.Errorf("record source %s: %w", spec.Aggregate, err)
	}
	return true, o.start(ctx, ebb, conn, dsn, name, &priorCounter{spec: spec, registered: set.Active()})
}

// adopt updates the record of a source that has a slot, unless that would hide a gap.
func (o Outbox) adopt(ctx context.Context, ebb Writer) error {
	if o.Err() != nil {
		return o.RecordGaps(ctx, ebb)
	}
	err := pgx.BeginFunc(ctx, ebb, func(tx pgx.Tx) error {
		if !o.Record.Exists() {
			if err := replaceRecord(ctx, tx, o.Observation); err != nil {
				return err
			}
		}
		return o.storeStart(ctx, tx, o.Start, o.StartBoundary)
	})
	if err != nil {
		return fmt.Errorf("record source %s: %w", o.Spec.Aggregate, err)
	}
	return nil
}

// markStarting replaces the record of any earlier stream of the source, before the slot is created.
func (o Outbox) markStarting(ctx context.Context, ebb Writer) error {
	now := o.Observation
	now.Slot.Confirmed = 0
	return pgx.BeginFunc(ctx, ebb, func(tx pgx.Tx) error {
		if err := replaceRecord(ctx, tx, now); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, "UPDATE ebb.streams SET starting = true, streamed_until = $2 WHERE source = $1", o.Spec.Aggregate, now.At)
		return err
	})
}

// connectReplication opens a replication connection that also accepts SQL over the simple protocol.
func connectReplication(ctx context.Context, dsn, app string) (*pgx.Conn, error) {
	cfg, err := pgsession.Parse(dsn, app)
	if err != nil {
		return nil, err
	}
	cfg.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	cfg.RuntimeParams["replication"] = "database"
	cfg.RuntimeParams["statement_timeout"] = "0"
	conn, err := pgx.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("open replication connection: %w", err)
	}
	return conn, nil
}

// start creates the slot and records the rows that are visible in its snapshot.
func (o Outbox) start(ctx context.Context, ebb Writer, conn *pgx.Conn, dsn, slot string, counter *priorCounter) error {
	replication, err := connectReplication(ctx, dsn, "ebb-source")
	if err != nil {
		return err
	}
	defer func() { _ = replication.Close(context.WithoutCancel(ctx)) }()
	start := time.Now()
	// The creation of a slot waits for the running transactions, so its snapshot has the rows of all before the boundary.
	boundary, err := TakeBoundary(ctx, conn, o.Spec.Outbox.Table)
	if err != nil {
		return err
	}
	if err := createSlotWithSnapshot(ctx, replication, conn, slot, o.Settings.Version); err != nil {
		return err
	}
	if err := failpoint.Hit("source.slot"); err != nil {
		return err
	}
	err = pgx.BeginFunc(ctx, ebb, func(tx pgx.Tx) error {
		if err := o.storeStart(ctx, tx, start, &boundary); err != nil {
			return err
		}
		return o.excludeRows(ctx, tx, replication, counter)
	})
	if err != nil {
		return fmt.Errorf("record the existing rows of %s: %w", o.Spec.Outbox.Table, ExplainDenied(ctx, conn, o.Spec.Outbox, err))
	}
	return nil
}

// createSlotWithSnapshot leaves replication in a transaction that sees exactly the rows that the
// slot will not deliver.
func createSlotWithSnapshot(ctx context.Context, replication, conn *pgx.Conn, slot string, version int) error {
	options := "USE_SNAPSHOT"
	wait := Config{}.withDefaults().SlotWait
	if version >= 170000 {
		options = "(SNAPSHOT 'use', FAILOVER true)"
	}
	for _, sql := range []string{
		fmt.Sprintf("SET lock_timeout = %d; SET idle_in_transaction_session_timeout = 0", wait.Milliseconds()),
		NoRowSecuritySQL,
		"BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ",
		"CREATE_REPLICATION_SLOT " + pgx.Identifier{slot}.Sanitize() + " LOGICAL pgoutput " + options,
	} {
		_, err := replication.PgConn().Exec(ctx, sql).ReadAll()
		if pgsession.ErrorCode(err) == "55P03" { // lock_not_available
			return &SlotWaitError{Slot: slot, Waited: wait, Running: oldestTransactions(ctx, conn)}
		}
		if err != nil {
			return fmt.Errorf("create slot %q: %w", slot, err)
		}
	}
	return nil
}
