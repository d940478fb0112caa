package relay

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Check is [cdc.Check] with the evidence in Kafka: the position in the state topic, and the records
// that it covers. connectorLSN is the offset of a Debezium connector that may have read the slot since,
// or 0. Check changes nothing, and is safe to call while a relay is streaming.
func Check(ctx context.Context, cfg Config, connectorLSN uint64) (a cdc.Assessment, err error) {
	err = withConnections(ctx, cfg, func(cfg Config, conn *pgx.Conn, s *state) error {
		a, _, err = s.check(ctx, cfg, conn, connectorLSN)
		return err
	})
	return a, err
}

// Preflight returns the [*cdc.GapError], if any, that would currently prevent Run from streaming. Any
// other error means that the check itself failed. It changes nothing.
func Preflight(ctx context.Context, cfg Config) error {
	a, err := Check(ctx, cfg, 0)
	if err != nil {
		return err
	}
	return a.Err()
}

// check implements Check. It also returns the slot's entry in the state topic, or nil.
func (s *state) check(ctx context.Context, cfg Config, conn *pgx.Conn, connectorLSN uint64) (cdc.Assessment, *Position, error) {
	var stored *Position
	a, err := cdc.Check(ctx, cfg.ebbDatabase(), conn, cfg.Stream(), func(ctx context.Context) (reader cdc.Position, err error) {
		stored, err = s.load(ctx, cfg.Slot)
		if stored != nil {
			reader = stored.reader()
		}
		reader.LSN = max(reader.LSN, connectorLSN)
		return reader, err
	})
	if err != nil {
		return a, nil, err
	}
	lost, err := lostTails(ctx, cfg, s.client, stored)
	if err != nil {
		return a, nil, err
	}
	a.Add(lost...)
	return a, stored, nil
}

// admit checks the stream and returns the position to stream from. If the stream has a gap, it stores
// the gap and returns a [*cdc.GapError].
func (e *engine) admit(ctx context.Context, conn *pgx.Conn) (pglogrepl.LSN, error) {
	var err error
	if e.stored.Load() == 0 {
		err = e.admitFirst(ctx, conn)
	} else {
		err = e.admitAgain(ctx, conn)
	}
	if err != nil {
		return 0, err
	}
	// Rows that this process has read were already passed to the Kafka client, so the server need
	// not resend them.
	e.received = max(e.received, e.tracker.position())
	return e.received, nil
}

// admitFirst loads the stored position. If there is none, it stores one before streaming, so that it
// can later detect that another reader has advanced the slot.
func (e *engine) admitFirst(ctx context.Context, conn *pgx.Conn) error {
	cfg := e.relay.cfg
	if err := topics.CreateCompacted(ctx, e.state.client, e.state.topic); err != nil {
		return err
	}
	a, stored, err := e.state.check(ctx, cfg, conn, 0)
	if err != nil {
		return err
	}
	if err := cfg.reject(ctx, a); err != nil {
		return err
	}
	if a.Slot.Active() {
		return &slotBusyError{a.Slot}
	}
	e.server = a.Server
	if stored == nil {
		first := e.positionAt(pglogrepl.LSN(a.Slot.Confirmed))
		if err := e.state.store(ctx, first); err != nil {
			return err
		}
		stored = &first
		cfg.Logger.InfoContext(ctx, "relay: no stored position for slot", "slot", cfg.Slot, "at", first.LSN.String())
	}
	for partition, tail := range stored.Tails {
		e.tails.set(partition, tail)
	}
	e.stored.Store(uint64(stored.LSN))
	e.tracker.start(stored.LSN)
	return nil
}

// admitAgain checks the stream against the position in memory, so that a reconnection does not depend
// on Kafka. That position proves no gap, because another relay or a recovery may have replaced it. If it
// does not fit, a new engine loads the stored one.
func (e *engine) admitAgain(ctx context.Context, conn *pgx.Conn) error {
	cfg := e.relay.cfg
	a, err := cdc.Check(ctx, cfg.ebbDatabase(), conn, cfg.Stream(), nil)
	if err != nil {
		return err
	}
	if err := cfg.reject(ctx, a); err != nil {
		return err
	}
	if a.Slot.Active() {
		return &slotBusyError{a.Slot}
	}
	remembered := cdc.Position{Server: e.server, LSN: e.stored.Load()}
	if len(cdc.Assess(a.Record, a.Observation, remembered)) > 0 {
		e.fail(errors.New("the slot or its server has changed since the last connection"))
		return e.failure()
	}
	return nil
}

// reject stores the gaps of an assessment, and returns a [*cdc.GapError] if the stream must not be read.
func (c Config) reject(ctx context.Context, a cdc.Assessment) error {
	if c.Pool != nil {
		if err := a.RecordGaps(ctx, c.Pool); err != nil {
			return err
		}
	}
	return a.Err()
}

// gapInterval is how often a streaming relay looks for gaps that others have stored.
const gapInterval = 2 * time.Second

// watchGaps calls interrupt when the stream has a gap that stops it. It runs until ctx is canceled.
func (c Config) watchGaps(ctx context.Context, interrupt func()) {
	if c.Pool == nil {
		return
	}
	// A failed read is no evidence, and a source's stream does not need Ebb's database.
	polls := loop.Loop{Name: "look for gaps", Interval: gapInterval, Timeout: time.Minute, WaitFirst: true, LogOnly: true, Logger: c.Logger}
	polls.Run(ctx, func(ctx context.Context) error {
		open, err := cdc.OpenGaps(ctx, c.Pool)
		if err != nil {
			return err
		}
		if len(open.Of(c.Stream().Source()).Stopping()) > 0 {
			interrupt()
		}
		return nil
	})
}

// ebbDatabase returns Pool as an interface that is nil if Pool is.
func (c Config) ebbDatabase() pgsession.Database {
	if c.Pool == nil {
		return nil
	}
	return c.Pool
}

// Accept stores the slot's current position in the state topic so that the relay resumes from it. Call
// it after a restore, a failover or slot recreation, but only once Kafka has been reconciled with the
// outbox; calling it earlier would hide lost events. The slot must not be in use. It closes no gap; see
// [cdc.Accept].
func Accept(ctx context.Context, cfg Config) error {
	return withConnections(ctx, cfg, func(cfg Config, conn *pgx.Conn, s *state) error {
		now, err := cdc.Observe(ctx, conn, cfg.Stream())
		if err != nil {
			return err
		}
		if !now.Slot.Usable() {
			return fmt.Errorf("accept slot %q: it is missing or lost", cfg.Slot)
		}
		if now.Slot.Active() {
			return fmt.Errorf("accept slot: stop its reader first: %w", &slotBusyError{now.Slot})
		}
		if err := topics.CreateCompacted(ctx, s.client, s.topic); err != nil {
			return err
		}
		position := positionAt(cfg, now.Server, pglogrepl.LSN(now.Slot.Confirmed))
		position.Reset = true
		return s.store(ctx, position)
	})
}

// withConnections calls f with dedicated connections, separate from those of any running relay.
func withConnections(ctx context.Context, cfg Config, f func(cfg Config, conn *pgx.Conn, s *state) error) error {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return err
	}
	conn, err := connect(ctx, cfg.DSN)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	s, err := newState(cfg)
	if err != nil {
		return err
	}
	defer s.client.Close()
	return f(cfg, conn, s)
}
