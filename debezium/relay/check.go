package relay

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Preflight returns the rejection, if any, that would currently prevent Run from starting. Any
// other error means that the check itself failed. Preflight is read-only and safe to call while a
// relay is streaming.
func Preflight(ctx context.Context, cfg Config) error {
	return withConnections(ctx, cfg, func(cfg Config, conn *pgx.Conn, s *state) error {
		// Read the state topic before the slot, because a streaming relay updates them in that
		// order.
		stored, known, err := s.load(ctx, cfg.Slot)
		if err != nil {
			return err
		}
		if err := checkPublication(ctx, conn, cfg); err != nil {
			return err
		}
		system, slot, err := readSlot(ctx, conn, cfg)
		if err != nil {
			return err
		}
		if slot.holder != 0 {
			// An active reader is advancing the slot, so positions read at different times are not
			// comparable.
			return nil
		}
		if err := validateSlot(cfg, system, slot, stored, known); err != nil {
			return err
		}
		return checkTails(ctx, cfg, s.client, stored)
	})
}

// Accept stores the slot's current position in the state topic so that the relay resumes from it,
// clearing SlotAhead, SystemChanged and SlotUnknown. Call it after a restore, a failover or slot
// recreation, but only once Kafka has been reconciled with the outbox; calling it earlier would
// hide lost events. The slot must not be in use.
func Accept(ctx context.Context, cfg Config) error {
	return withConnections(ctx, cfg, func(cfg Config, conn *pgx.Conn, s *state) error {
		system, slot, err := readSlot(ctx, conn, cfg)
		if err != nil {
			return err
		}
		if slot.holder != 0 {
			return fmt.Errorf("accept slot: stop its reader first: %w", &slotBusyError{slot: cfg.Slot, holder: slot.holder})
		}
		if err := s.ensure(ctx); err != nil {
			return err
		}
		return s.store(ctx, positionAt(cfg, system, slot.confirmed))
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
