package relay

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/ebbline/ebb/internal/process/failpoint"
)

// quietTicks is the number of StatusIntervals after which progress is stored even if it covers no outbox rows. The WAL
// of other tables never stops growing, and rereading it after a crash resends nothing.
const quietTicks = 4

// confirm stores progress in Kafka; see quietTicks. It sends PostgreSQL a status update every
// StatusInterval, whenever Kafka acknowledges a stored position, and whenever the server requests
// one. It never blocks on Kafka, because the server closes a stream that is silent for
// wal_sender_timeout, even during a Kafka outage.
func (s *stream) confirm(ctx context.Context) error {
	cfg := s.engine.relay.cfg
	tick := time.NewTicker(cfg.StatusInterval)
	defer tick.Stop()
	idleTimer := idleTimer{limit: stallAfter}
	ticks := 0
	for {
		if err := s.sendStatus(false); err != nil {
			return err
		}
		s.report()
		select {
		case <-ctx.Done():
			return s.sendStatus(false)
		case <-tick.C:
			ticks++
			stored := pglogrepl.LSN(s.engine.stored.Load())
			if ticks%quietTicks == 0 || s.engine.tracker.hasCommitAfter(stored) {
				s.engine.storeProgress()
			}
			if err := s.checkIdle(&idleTimer); err != nil {
				return err
			}
		case <-s.engine.wakeup:
		}
	}
}

// idleTimer tracks how long the relay has been waiting for a message from the server.
type idleTimer struct {
	limit    time.Duration
	received uint64
	since    time.Time
}

// checkIdle detects dead connections, which may never return an error. It requests a response once
// the server has been silent for half the limit, and fails the connection at the full limit.
func (s *stream) checkIdle(q *idleTimer) error {
	received := s.received.Load()
	if received != q.received || q.since.IsZero() || !s.reading.Load() {
		q.received = received
		q.since = time.Now()
		return nil
	}
	switch silent := time.Since(q.since); {
	case silent > q.limit:
		return fmt.Errorf("no message from the server for %s", silent.Round(time.Second))
	case silent > q.limit/2:
		return s.sendStatus(true)
	}
	return nil
}

// sendStatus reports the stored position to the server as written, flushed and applied.
func (s *stream) sendStatus(wantResponse bool) error {
	if err := failpoint.Hit("relay.before-confirm"); err != nil {
		return err
	}
	now := time.Now()
	message, err := statusUpdate(s.engine.stored.Load(), now, wantResponse)
	if err != nil {
		return fmt.Errorf("send standby status update: %w", err)
	}
	// Write directly to the socket, because the client library may be closing the connection on
	// behalf of the reader goroutine.
	conn := s.conn.PgConn().Conn()
	if err := conn.SetWriteDeadline(now.Add(stallAfter)); err != nil {
		return fmt.Errorf("send standby status update: %w", err)
	}
	if _, err := conn.Write(message); err != nil {
		return fmt.Errorf("send standby status update: %w", err)
	}
	return nil
}

// postgresEpoch is the PostgreSQL timestamp epoch.
var postgresEpoch = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// statusUpdate encodes a streaming replication "Standby status update" message.
func statusUpdate(position uint64, now time.Time, wantResponse bool) ([]byte, error) {
	data := []byte{pglogrepl.StandbyStatusUpdateByteID}
	for range 3 { // written, flushed, applied
		data = binary.BigEndian.AppendUint64(data, position)
	}
	data = binary.BigEndian.AppendUint64(data, uint64(now.Sub(postgresEpoch).Microseconds()))
	response := byte(0)
	if wantResponse {
		response = 1
	}
	return (&pgproto3.CopyData{Data: append(data, response)}).Encode(nil)
}

func (s *stream) report() {
	e := s.engine
	var p Progress
	var since time.Time
	p.Records, since = e.tracker.waiting()
	if !since.IsZero() {
		p.Oldest = time.Since(since)
	}
	e.relay.setProgress(p, e.tracker.position())
}

// briefDrain is how long a stream that has ended by itself waits for Kafka.
const briefDrain = 2 * time.Second

// drainBriefly stores the position of a stream that has ended by itself. Its server may be gone for good, and only
// that position can show that a promoted standby lacks the last commits.
func (s *stream) drainBriefly() {
	ctx, cancel := context.WithTimeout(s.engine.ctx, briefDrain)
	defer cancel()
	if err := s.drain(ctx); err != nil {
		cfg := s.engine.relay.cfg
		cfg.Logger.WarnContext(ctx, "relay: could not store the position of a closed stream", "slot", cfg.Slot, "error", err)
	}
}

// drain waits until Kafka has acknowledged all records or ctx is canceled, and then stores the position.
// In a graceful shutdown, the confirm goroutine keeps the connection alive in the meantime and sends the
// final status update.
func (s *stream) drain(ctx context.Context) error {
	e := s.engine
	if err := e.events.Flush(ctx); err != nil {
		return fmt.Errorf("in-flight records were not acknowledged in time and may be resent: %w", err)
	}
	for ctx.Err() == nil && e.failure() == nil {
		target := e.tracker.position()
		if uint64(target) <= e.stored.Load() {
			break
		}
		if err := e.state.store(ctx, e.positionAt(target)); err != nil {
			return err
		}
		for {
			have := e.stored.Load()
			if have >= uint64(target) || e.stored.CompareAndSwap(have, uint64(target)) {
				break
			}
		}
	}
	return nil
}
