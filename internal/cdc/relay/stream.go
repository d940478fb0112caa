package relay

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// stream is the state of a replication connection. It is shared by a reader goroutine and a confirm
// goroutine, and only the latter writes to the connection.
type stream struct {
	engine *engine
	conn   *pgx.Conn
	router *router

	tx      *transaction // open transaction, or nil
	commit  commit       // commit information for tx
	promise promiseFunc  // callback for the records of tx
	warned  map[uint32]bool
	types   map[uint32]*pglogrepl.TypeMessage
	// baseTypes caches the results of baseType.
	baseTypes map[uint32]uint32
	// unplanned holds the relations of a source's stream whose plans wait for a row. See noteSourceRelation.
	unplanned map[uint32]*pglogrepl.RelationMessage

	received atomic.Uint64 // messages received
	reading  atomic.Bool   // blocked on the server rather than on Kafka
}

// batchOverhead is the number of bytes reserved for framing in a single-record batch.
const batchOverhead = 512

var errStreamEnded = errors.New("server closed the replication stream")

// stream connects, runs the safety checks, and streams until ctx is canceled or the connection is
// lost.
func (e *engine) stream(ctx context.Context) error {
	connectCtx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	conn, err := connect(connectCtx, e.relay.cfg.DSN)
	if err != nil {
		return err
	}
	s := &stream{
		engine: e, conn: conn, warned: map[uint32]bool{}, types: map[uint32]*pglogrepl.TypeMessage{},
		baseTypes: map[uint32]uint32{}, unplanned: map[uint32]*pglogrepl.RelationMessage{},
	}
	defer disconnect(conn)
	if err := checkSlotFree(connectCtx, conn, e.relay.cfg.Slot); err != nil { // first, so that waiting costs Kafka nothing
		return err
	}
	if err := e.verifyDatabase(connectCtx); err != nil {
		return err
	}
	start, err := e.admit(connectCtx, conn)
	if err != nil {
		return err
	}
	s.router = newRouter(e.relay.cfg, s.baseType)
	if err := s.start(connectCtx, start); err != nil {
		return err
	}
	e.relay.cfg.Logger.InfoContext(ctx, "relay: streaming", "slot", e.relay.cfg.Slot, "from", start.String())
	return s.run(ctx)
}

// verifyDatabase calls Config.Admit.
func (e *engine) verifyDatabase(ctx context.Context) error {
	if e.relay.cfg.Admit == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	if err := e.relay.cfg.Admit(ctx); err != nil {
		return fmt.Errorf("verify database: %w", err)
	}
	return nil
}

// start starts replication, or returns a [*slotBusyError] if the slot has another reader.
func (s *stream) start(ctx context.Context, from pglogrepl.LSN) error {
	cfg := s.engine.relay.cfg
	err := startReplication(ctx, s.conn, cfg, from)
	if cdc.IsSlotInUse(err) { // acquired by another session since admit
		busy := s.withConn(func(ctx context.Context, conn *pgx.Conn) error { return checkSlotFree(ctx, conn, cfg.Slot) })
		return cmp.Or(busy, err)
	}
	return err
}

// run reads until the connection is lost or ctx is canceled, confirming progress in a separate
// goroutine. In both cases, it then stores the position.
func (s *stream) run(ctx context.Context) error {
	interrupt := func() { _ = s.conn.PgConn().Conn().SetReadDeadline(time.Unix(1, 0)) }
	defer context.AfterFunc(ctx, interrupt)()
	defer context.AfterFunc(s.engine.failed, interrupt)()

	confirmCtx, stopConfirming := context.WithCancel(context.WithoutCancel(ctx))
	confirmed := make(chan error, 1)
	go func() {
		err := s.confirm(confirmCtx)
		if err != nil {
			interrupt()
		}
		confirmed <- err
	}()
	go s.engine.relay.cfg.watchGaps(confirmCtx, interrupt) // the next connection is rejected

	err := s.read(ctx)
	if s.tx != nil {
		s.engine.tracker.abandon(s.tx)
	}
	switch {
	case s.engine.failure() != nil:
	case ctx.Err() != nil:
		err = s.drain(s.engine.ctx)
	default:
		s.drainBriefly()
	}
	stopConfirming()
	return errors.Join(err, <-confirmed)
}

// read processes messages until the stream ends. To interrupt it, set a read deadline in the past.
// Using a context instead would cost the client library a goroutine per message.
func (s *stream) read(ctx context.Context) error {
	pg := s.conn.PgConn()
	for ctx.Err() == nil && s.engine.failure() == nil {
		s.reading.Store(true)
		msg, err := pg.ReceiveMessage(context.Background())
		s.reading.Store(false)
		if err != nil {
			return fmt.Errorf("read from PostgreSQL: %w", err)
		}
		s.received.Add(1)
		switch msg := msg.(type) {
		case *pgproto3.CopyData:
			err = s.copyData(ctx, msg.Data)
		case *pgproto3.ErrorResponse:
			err = s.serverError(pgconn.ErrorResponseToPgError(msg))
		case *pgproto3.NoticeResponse:
			err = s.notice(warningOf(msg))
		case *pgproto3.CopyDone:
			err = errStreamEnded
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (s *stream) serverError(err *pgconn.PgError) error {
	if cdc.IsPublicationMissing(err) {
		return s.publicationTooNew()
	}
	return fmt.Errorf("stream: %w", err)
}

// notice stops the stream if the server skips rows. It ignores other warnings, such as that of a slot that waits for a standby.
func (s *stream) notice(warning *pgconn.PgError) error {
	if cdc.IsPublicationMissing(warning) {
		return s.publicationTooNew()
	}
	return nil
}

// publicationTooNew stores a gap that only decoding reveals if the stream has no record.
func (s *stream) publicationTooNew() error {
	cfg := s.engine.relay.cfg
	return s.checkAgain(fmt.Sprintf("publication %s is newer than the pending WAL of slot %s", cfg.Publication, cfg.Slot))
}

// requireColumns stops the stream before rows that lack mapped columns, so that a recovery sends them from the
// table. Even if lacking is empty, it stops a stream whose publication has changed: a column that seems to have
// been renamed or added later may then have been omitted instead.
func (s *stream) requireColumns(lacking []string) error {
	if len(lacking) == 0 {
		return s.checkAgain("")
	}
	return s.checkAgain(fmt.Sprintf("slot %s has rows that lack column %s", s.engine.relay.cfg.Slot, strings.Join(lacking, ", ")))
}

// checkAgain checks the open stream. If it has a gap, checkAgain stores that and returns a [*cdc.GapError].
// unpublished is the reason for a gap that decoding has revealed, or "".
func (s *stream) checkAgain(unpublished string) error {
	cfg := s.engine.relay.cfg
	return s.withConn(func(ctx context.Context, conn *pgx.Conn) error {
		a, err := cdc.Check(ctx, cfg.ebbDatabase(), conn, cfg.Stream(), nil)
		if err != nil {
			return err
		}
		if unpublished != "" {
			a.Add(cdc.Gap{Source: a.Stream.Source(), Cause: cdc.Unpublished, Reason: unpublished, From: a.Record.StreamedUntil})
		}
		return cfg.reject(ctx, a)
	})
}

// copyData handles a replication protocol message.
func (s *stream) copyData(ctx context.Context, data []byte) error {
	keepalive, change, err := parseCopyData(data)
	if err != nil {
		return err
	}
	if keepalive != nil {
		s.keepalive(*keepalive)
		return nil
	}
	return s.change(ctx, change.WALData)
}

// keepalive handles a keepalive, which indicates that the server has sent everything up to its
// position. Between transactions this counts as progress, so that the slot does not retain WAL for
// other tables.
func (s *stream) keepalive(m pglogrepl.PrimaryKeepaliveMessage) {
	if s.tx == nil {
		s.engine.tracker.idle(m.ServerWALEnd, time.Now())
	}
	if m.ReplyRequested {
		s.engine.wake()
	}
}

// change handles an output plugin message.
func (s *stream) change(ctx context.Context, data []byte) error {
	if data[0] == insertMessage {
		return s.insert(ctx, data[1:])
	}
	msg, err := pglogrepl.Parse(data)
	if err != nil {
		return fmt.Errorf("message of type %q: %w", data[0], err)
	}
	e := s.engine
	switch m := msg.(type) {
	case *pglogrepl.BeginMessage:
		s.tx = e.tracker.open(time.Now())
		s.commit = commit{lsn: m.FinalLSN, at: m.CommitTime}
		s.promise = e.promise(s.tx, s.commit)
	case *pglogrepl.CommitMessage:
		if s.tx == nil {
			return errors.New("received a commit outside a transaction")
		}
		e.events.sendUrgent()
		e.tracker.commit(s.tx, m.TransactionEndLSN)
		e.received = m.TransactionEndLSN
		s.tx = nil
		s.promise = nil
	case *pglogrepl.TypeMessage:
		s.types[m.DataType] = m
	case *pglogrepl.RelationMessage:
		if e.relay.cfg.Source != nil {
			if err := s.noteSourceRelation(ctx, m); err != nil {
				return err
			}
			// The server also sends this message when a table rejoins the publication. Its new rows
			// must not overtake those that were missed.
			return e.verifyDatabase(ctx)
		}
		if lacking := e.relay.cfg.Stream().MissingColumns(m); len(lacking) > 0 {
			return s.requireColumns(lacking)
		}
		return s.skipRow(ctx, m.RelationID, s.router.relation(m))
	case *pglogrepl.UpdateMessage:
		s.warnUnexpected(m.RelationID, "update")
	case *pglogrepl.DeleteMessage:
		s.warnUnexpected(m.RelationID, "delete")
	case *pglogrepl.TruncateMessage:
		for _, id := range m.RelationIDs {
			s.warnUnexpected(id, "truncate")
		}
	}
	return nil
}

func (s *stream) insert(ctx context.Context, data []byte) error {
	if s.tx == nil {
		return errors.New("received a row outside a transaction")
	}
	if err := s.planRelationOf(ctx, data); err != nil {
		return err
	}
	record, err := s.router.record(data)
	if err != nil {
		return s.skipRow(ctx, binary.BigEndian.Uint32(data), err)
	}
	if record == nil {
		return nil
	}
	return s.engine.publish(s.router.plans[binary.BigEndian.Uint32(data)].table, record, s.tx, s.promise)
}

// skipRow handles a row or table that cannot be published. It returns nil once skipping is safe:
// either the table is not an outbox and is included only by FOR ALL TABLES, or an operator has
// removed it from the publication in response to the error. Until then it blocks with the stream
// open, because reconnecting would resend the transaction's records.
func (s *stream) skipRow(ctx context.Context, relation uint32, err error) error {
	var bad *RowError
	if !errors.As(err, &bad) {
		return err
	}
	cfg := s.engine.relay.cfg
	bad.LSN = s.commit.lsn
	if cfg.Source != nil {
		bad.fix = "raise the relay's record size limit" // other invalid rows are published
		return bad
	}
	bad.fix = fmt.Sprintf("to skip these rows, run ALTER PUBLICATION %s DROP TABLE %s; then reinsert the skipped events, or stream "+
		"the table as a source (see `ebb source add --help`)", cfg.Publication, bad.Table)
	for {
		var tables []cdc.PublishedTable
		err := s.withConn(func(ctx context.Context, conn *pgx.Conn) (err error) {
			tables, err = cdc.PublishedTables(ctx, conn, cfg.Publication)
			return err
		})
		if err != nil {
			return err
		}
		i := slices.IndexFunc(tables, func(t cdc.PublishedTable) bool { return t.OID == relation })
		if i < 0 || tables[i].Implicit && errors.Is(bad.Err, errNoOutbox) {
			cfg.Logger.WarnContext(ctx, "relay: skipped row from a table that is not a published outbox",
				"table", bad.Table, "id", bad.ID, "reason", bad.Err)
			return nil
		}
		s.engine.relay.setRowError(ctx, bad)
		if !sleep.For(ctx, 2*time.Second) || s.engine.failure() != nil {
			return bad
		}
	}
}

func (s *stream) queryRow(sql string, args []any, into ...any) error {
	return s.withConn(func(ctx context.Context, conn *pgx.Conn) error { return conn.QueryRow(ctx, sql, args...).Scan(into...) })
}

// withConn calls f with a new connection, because the stream's connection is busy.
func (s *stream) withConn(f func(context.Context, *pgx.Conn) error) error {
	ctx, cancel := context.WithTimeout(s.engine.ctx, 30*time.Second)
	defer cancel()
	conn, err := connect(ctx, s.engine.relay.cfg.DSN)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	return f(ctx, conn)
}

// warnUnexpected logs a non-insert change, once per table per stream. The change is ignored,
// matching the EventRouter default.
func (s *stream) warnUnexpected(relation uint32, what string) {
	if p := s.router.plans[relation]; p != nil && !s.warned[relation] {
		s.warned[relation] = true
		s.engine.relay.cfg.Logger.Warn("relay: ignoring change to an outbox row; make the publication insert-only",
			"table", p.table, "change", what)
	}
}
