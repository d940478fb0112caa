package republish

import (
	"context"
	"errors"
	"slices"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/ops/audit"
)

// survivedFailover reports whether a source has failed over with its slot and with every commit that
// reached Kafka. The slot then holds all rows that are still to be sent. Unlike a comparison, this reads
// only the rows since the audit's cursor.
func (s *Stream) survivedFailover(ctx context.Context) (bool, error) {
	o := s.outbox
	otherCause := slices.ContainsFunc(o.Gaps, func(g cdc.Gap) bool { return g.Cause != cdc.Moved })
	if otherCause || !o.Slot.Synced || !o.Server.Succeeds(o.Record.Server) {
		return false, nil
	}
	if s.spec.Outbox.RowsDeleted() || len(s.cfg.Release) > 0 {
		return false, nil
	}
	v, err := audit.Verify(ctx, audit.Config{Env: s.cfg.Env, Decoder: s.cfg.Decoder}, s.spec.Aggregate)
	if _, tooMany := errors.AsType[*audit.TooManyRowsError](err); tooMany {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return v.Intact(), nil
}
