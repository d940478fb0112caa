package audit

import (
	"context"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// Confirmation states that a healthy stream has delivered every row of a source before a recent boundary. A recovery from a
// later gap need not compare those rows.
type Confirmation struct {
	Boundary cdc.Boundary `json:"boundary"`
	// Since is a time just before the boundary was taken. All rows after the boundary were committed since then.
	Since time.Time `json:"since"`
	// Head and Anchor are the audit's position and its anchor at that time. Column and SQLType are what they refer to.
	Head    string `json:"head"`
	Anchor  anchor `json:"anchor"`
	Column  string `json:"column"`
	SQLType string `json:"sqlType"`
	// ConfirmedAt is when the slot was seen to have passed the boundary. No row before the boundary has a later record.
	ConfirmedAt time.Time `json:"confirmedAt,omitzero"`
	// ConfirmedAnchor is the audit's anchor at ConfirmedAt.
	ConfirmedAnchor anchor `json:"confirmedAnchor,omitzero"`
}

func (c *Confirmation) order() order { return order{column: c.Column, sqlType: c.SQLType} }

// BehindHeadSQL returns a condition that holds for the rows that may have been written before Since. For a row after the
// boundary, that means that it was updated or backdated. args are the values of the condition's parameters.
func (c *Confirmation) BehindHeadSQL() (condition string, args []any) {
	return fmt.Sprintf("coalesce(%s <= $1::text::%s, true)", c.order().identifier(), c.SQLType), []any{c.Head}
}

// HasAnchors reports whether a source's table in db still has the last rows that the audit had found at Since and at
// ConfirmedAt. Pruning would have removed the first before any later row. A loss of the latest rows would have removed the
// second before any earlier row.
func (c *Confirmation) HasAnchors(ctx context.Context, db pgsession.Database, spec *sources.Spec) (bool, error) {
	for _, a := range []anchor{c.Anchor, c.ConfirmedAnchor} {
		exists, err := a.exists(ctx, db, spec, c.order())
		if err != nil {
			return false, err
		}
		if !exists {
			return false, nil
		}
	}
	return true, nil
}

// ReadConfirmation returns the latest confirmation of a source from ebb, which is Ebb's database. It returns nil if there is
// none, or if the audit will discard it in its next turn: after a recovery, a restart, or a change of the columns that it uses.
func ReadConfirmation(ctx context.Context, ebb pgsession.Database, o cdc.Outbox) (*Confirmation, error) {
	st, err := loadState(ctx, ebb, o.Spec.Aggregate)
	if err != nil {
		return nil, err
	}
	recoveredAt, err := cdc.LastClosed(ctx, ebb, o.Spec.Aggregate)
	if err != nil {
		return nil, err
	}
	c := st.Confirmed
	if c == nil || !st.RecoveredAt.Equal(recoveredAt) {
		return nil, nil
	}
	lastStart := o.Record.Location.Started
	if !lastStart.IsZero() && !lastStart.Equal(st.ServerStart) {
		return nil, nil
	}
	if st.Basis != c.order().basis(o) || o.Columns[c.Column] == "" {
		return nil, nil
	}
	return c, nil
}

// advanceConfirmation completes the pending confirmation if it can, and then begins the next one. The head must be at the end
// of the table.
func (t *turn) advanceConfirmation(ctx context.Context) error {
	st := t.state
	// A time without a zone can be hours ahead of the head, so that an old row would look new.
	if t.isOwn() || st.Anchor == nil || t.order.sqlType == typeZoneless {
		return nil
	}
	if st.Pending != nil {
		delivered, err := t.deliveredBefore(ctx, st.Pending.Boundary)
		if err != nil {
			return err
		}
		if !delivered {
			return nil
		}
		st.Confirmed = st.Pending
		st.Confirmed.ConfirmedAt = time.Now()
		st.Confirmed.ConfirmedAnchor = *st.Anchor
	}
	boundary, err := cdc.TakeBoundary(ctx, t.db, t.tableName)
	if err != nil {
		return err
	}
	st.Pending = &Confirmation{
		Boundary: boundary, Since: st.Head.Through,
		Head: st.Head.Position, Anchor: *st.Anchor, Column: t.order.column, SQLType: t.order.sqlType,
	}
	return t.commit(ctx, nil)
}

// deliveredBefore reports whether the slot has passed a boundary, and the stream has no gap.
func (t *turn) deliveredBefore(ctx context.Context, b cdc.Boundary) (bool, error) {
	passed, err := b.PassedBy(ctx, t.db, t.names.Slot)
	if err != nil {
		return false, err
	}
	if !passed {
		return false, nil
	}
	// Read second: a slot also passes the rows that a defective publication withholds.
	recoveredAt, err := t.checkStreaming(ctx, t.Pool)
	if err != nil {
		return false, err
	}
	open, err := cdc.OpenGaps(ctx, t.Pool)
	if err != nil {
		return false, err
	}
	return recoveredAt.Equal(t.recoveredAt) && len(open.Of(t.source)) == 0, nil
}
