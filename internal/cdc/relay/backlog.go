package relay

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
)

// Backlog describes what a slot has yet to deliver, after its publication was defective. A reader would stop at any change
// from a time without the publication, and at any row that lacks a mapped column. The rows around those are intact.
type Backlog struct {
	// Resume is the position after the last change at which a reader would stop, or 0 if there is none.
	Resume pglogrepl.LSN
	// InUse reports that nothing is known, because the slot had a reader.
	InUse bool

	// starts holds the start of each stretch that the server can decode, in order.
	starts []pglogrepl.LSN
}

// BacklogRow is an intact row of a [Backlog].
type BacklogRow struct {
	Record *kgo.Record
	// Number counts the intact rows in commit order. It is the same in every reading of a backlog.
	Number int64
	// Commit is the position of the row's commit.
	Commit pglogrepl.LSN
	// FollowsSkip reports whether an earlier row may have been unreadable.
	FollowsSkip bool
}

// ReadBacklog calls each for the intact rows that the slot has yet to deliver, in commit order. It consumes nothing.
// conn is connected to the table's database.
func ReadBacklog(ctx context.Context, cfg Config, conn *pgx.Conn, each func(BacklogRow) error) (Backlog, error) {
	slot, err := cdc.ReadSlot(ctx, conn, cfg.Slot)
	if err != nil {
		return Backlog{}, err
	}
	if slot.Active() {
		return Backlog{InUse: true}, nil
	}
	r := newBacklogReader(ctx, cfg, conn, pglogrepl.LSN(slot.Current))
	search := slotSearch{view: r.slot}
	var starts []pglogrepl.LSN
	for from := pglogrepl.LSN(slot.Confirmed); from < r.slot.end; from = r.resume {
		starts = append(starts, from)
		err := r.read(ctx, from, each)
		if err == nil {
			break
		}
		if cdc.IsPublicationMissing(err) {
			r.resume, err = search.skip(ctx, r.reached, err)
		}
		if err != nil {
			return Backlog{}, fmt.Errorf("read the backlog of slot %s: %w", cfg.Slot, err)
		}
	}
	if r.resume == 0 {
		return Backlog{}, nil
	}
	resume, err := r.slot.skipWarnings(ctx, r.resume)
	if err != nil {
		return Backlog{}, fmt.Errorf("read the backlog of slot %s: %w", cfg.Slot, err)
	}
	return Backlog{Resume: resume, starts: starts}, nil
}

// BacklogSelection maps the Number of each row to send to the reason for holding it, or to "" if it is not held.
type BacklogSelection map[int64]string

// SendBacklog sends the selected rows that were committed before b.Resume, and waits for Kafka to acknowledge them. The slot
// must not have moved since b was read.
func (r *Republisher) SendBacklog(ctx context.Context, b Backlog, selected BacklogSelection) error {
	reader := newBacklogReader(ctx, r.cfg, r.conn, b.Resume)
	send := func(row BacklogRow) error {
		holdReason, isSelected := selected[row.Number]
		if !isSelected {
			return nil
		}
		row.Record.Headers = append(row.Record.Headers, SelectedRow{HoldReason: holdReason}.headers()...)
		return r.publish(ctx, r.cfg.Stream().Table, row.Record, new(int))
	}
	for _, from := range b.starts {
		if from >= b.Resume {
			break
		}
		if err := reader.read(ctx, from, send); err != nil && !cdc.IsPublicationMissing(err) {
			return fmt.Errorf("read the backlog of slot %s: %w", r.cfg.Slot, err)
		}
	}
	if err := r.acked.Err(); err != nil {
		return fmt.Errorf("publish the backlog of slot %s: %w", r.cfg.Slot, err)
	}
	return nil
}

// backlogReader converts the changes of a slot to records, as a stream does. It skips what would stop a stream.
type backlogReader struct {
	cfg    Config
	slot   slotView
	conn   *pgx.Conn // for the catalog
	query  rowQuery  // uses conn
	router *router
	types  map[uint32]*pglogrepl.TypeMessage
	// incomplete holds the relations whose rows lack a mapped column.
	incomplete map[uint32]bool

	rows    int64         // how many it has returned
	commit  pglogrepl.LSN // of the open transaction
	reached pglogrepl.LSN // end of the last complete transaction
	skipped bool          // something was skipped since then
	resume  pglogrepl.LSN // see Backlog.Resume
}

func newBacklogReader(ctx context.Context, cfg Config, conn *pgx.Conn, end pglogrepl.LSN) *backlogReader {
	cfg = cfg.withDefaults()
	r := &backlogReader{
		cfg: cfg, slot: slotView{cfg, end}, conn: conn,
		query: func(sql string, args []any, into ...any) error { return conn.QueryRow(ctx, sql, args...).Scan(into...) },
		types: map[uint32]*pglogrepl.TypeMessage{}, incomplete: map[uint32]bool{},
	}
	r.router = newRouter(cfg, func(oid uint32) (uint32, error) { return readBaseType(r.query, r.types, oid) })
	return r
}

// read calls each for the intact rows from a position onward, until the view ends or the server fails.
func (r *backlogReader) read(ctx context.Context, from pglogrepl.LSN, each func(BacklogRow) error) error {
	r.reached = from
	r.skipped = false
	handle := func(message []byte) error {
		if message[0] != insertMessage {
			return r.track(ctx, message)
		}
		record, err := r.record(message[1:])
		if record == nil {
			return err
		}
		r.rows++
		return each(BacklogRow{Record: record, Number: r.rows, Commit: r.commit, FollowsSkip: r.skipped || r.resume != 0})
	}
	if err := r.slot.decode(ctx, from, handle, func() { r.skipped = true }); err != nil {
		return err
	}
	if r.skipped {
		r.resume = r.slot.end
	}
	return nil
}

// record returns the record of an inserted row, or nil if it has none.
func (r *backlogReader) record(insert []byte) (*kgo.Record, error) {
	if len(insert) >= 4 && r.incomplete[binary.BigEndian.Uint32(insert)] {
		r.skipped = true
		return nil, nil
	}
	record, err := r.router.record(insert)
	return record, ignoreRowError(err)
}

// track handles a message other than an insertion.
func (r *backlogReader) track(ctx context.Context, message []byte) error {
	parsed, err := pglogrepl.Parse(message)
	if err != nil {
		return fmt.Errorf("message of type %q: %w", message[0], err)
	}
	switch m := parsed.(type) {
	case *pglogrepl.BeginMessage:
		r.commit = m.FinalLSN
	case *pglogrepl.CommitMessage:
		r.reached = m.TransactionEndLSN
		if r.skipped {
			r.resume = r.reached
		}
		r.skipped = false
	case *pglogrepl.TypeMessage:
		r.types[m.DataType] = m
	case *pglogrepl.RelationMessage:
		return r.relation(ctx, m)
	}
	return nil
}

// relation builds the plan for the following rows of a table.
func (r *backlogReader) relation(ctx context.Context, m *pglogrepl.RelationMessage) error {
	if r.cfg.Source == nil {
		r.incomplete[m.RelationID] = len(r.cfg.Stream().MissingColumns(m)) > 0
		return ignoreRowError(r.router.relation(m))
	}
	now, err := checkedTable(ctx, r.conn, r.cfg.Source)
	if err != nil {
		return err
	}
	columns, err := relationColumns(r.router.baseType, m)
	if err != nil {
		return err
	}
	p, lacking, err := r.cfg.relationPlan(r.query, m, columns, now)
	r.router.plans[m.RelationID] = p
	r.incomplete[m.RelationID] = len(lacking) > 0
	return err
}

// ignoreRowError returns nil for a [*RowError]. Such a row cannot be converted, however often it is read.
func ignoreRowError(err error) error {
	if _, unusable := errors.AsType[*RowError](err); unusable {
		return nil
	}
	return err
}
