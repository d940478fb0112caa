package republish

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/recovery/audit"
)

// survivedUntil returns a record time such that all earlier events are known to have survived a
// failover, or zero if there is no such time. Without it, every event whose row the service has
// ever deleted could be taken for lost.
//
// For example, suppose that Ebb had streamed the old primary's WAL up to position X at 10:00. If
// the new primary's history includes X, it has every commit that was streamed by 10:00. An earlier
// event without a row was then deleted by the service. The result allows for clock skew.
func (s *sourceStream) survivedUntil(ctx context.Context) time.Time {
	was := s.outbox.Record
	if !s.outbox.Server.Succeeds(was.Server) || was.StreamedUntil.IsZero() || s.outbox.Gaps.Has(cdc.RowsVanished) {
		return time.Time{}
	}
	history, err := cdc.ReadHistory(ctx, s.relay.DSN, s.outbox.Server)
	if err != nil {
		s.Report.note("rows that the service has deleted may be listed as lost: %s", err)
		return time.Time{}
	}
	if history.Lacks(cdc.Position{Server: was.Server, LSN: was.Confirmed}) {
		return time.Time{}
	}
	return was.StreamedUntil.Add(-audit.MaxClockSkew)
}

// survivedFailover reports whether a source has failed over with its slot and with every commit that
// reached Kafka. The slot then holds all rows that are still to be sent. Unlike a comparison, this reads
// only the rows since the audit's cursor.
func (s *sourceStream) survivedFailover(ctx context.Context) (bool, error) {
	o := s.outbox
	otherCause := slices.ContainsFunc(o.Gaps, func(g cdc.Gap) bool { return g.Cause != cdc.Moved })
	if otherCause || o.MayBeCopy() || !o.Slot.Synced || !o.Server.Succeeds(o.Record.Server) {
		return false, nil
	}
	if s.spec.Outbox.RowsDeleted() {
		return false, nil
	}
	return s.keptAllCommits(ctx)
}

// keptAllCommits reports whether the table is known to have the row of every event that reached Kafka.
func (s *sourceStream) keptAllCommits(ctx context.Context) (bool, error) {
	v, err := audit.Verify(ctx, audit.Config{Env: s.cfg.Env, Decoder: s.cfg.Decoder}, s.spec.Aggregate)
	if _, tooMany := errors.AsType[*audit.TooManyRowsError](err); tooMany {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return v.Intact(), nil
}
