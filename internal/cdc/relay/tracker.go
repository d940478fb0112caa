package relay

import (
	"sync"
	"time"

	"github.com/jackc/pglogrepl"
)

// tracker computes the position up to which Kafka has acknowledged all records. Transactions are
// added in WAL order, but their records may be acknowledged in any order. The position advances
// past a transaction only when it and all earlier transactions are fully acknowledged.
//
// The tracker outlives PostgreSQL connections, so unacknowledged records survive a reconnect.
type tracker struct {
	mu      sync.Mutex
	queue   []*transaction // in WAL order
	acked   pglogrepl.LSN
	records int // unacknowledged records
	// lastCommit is the end of the latest transaction that the server has sent.
	lastCommit pglogrepl.LSN
}

// transaction is a queue entry. Its fields are owned by the tracker.
type transaction struct {
	end     pglogrepl.LSN // 0 until committed
	pending int           // unacknowledged records
	ended   bool          // no more records will be added
	opened  time.Time
}

// start sets the initial position. It never moves the position backward.
func (t *tracker) start(at pglogrepl.LSN) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.acked = max(t.acked, at)
}

// open starts tracking a transaction.
func (t *tracker) open(now time.Time) *transaction {
	t.mu.Lock()
	defer t.mu.Unlock()
	tx := &transaction{opened: now}
	t.queue = append(t.queue, tx)
	return tx
}

// add counts a record of tx as in flight.
func (t *tracker) add(tx *transaction) {
	t.mu.Lock()
	defer t.mu.Unlock()
	tx.pending++
	t.records++
}

// ack counts a record of tx as acknowledged.
func (t *tracker) ack(tx *transaction) {
	t.mu.Lock()
	defer t.mu.Unlock()
	tx.pending--
	t.records--
	if tx.pending == 0 && tx.ended {
		t.advance()
	}
}

// commit marks tx as committed at end.
func (t *tracker) commit(tx *transaction, end pglogrepl.LSN) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastCommit = end
	tx.end = end
	tx.ended = true
	t.advance()
}

// abandon closes a transaction whose commit never arrived. It does not advance the position,
// because the server will resend the transaction.
func (t *tracker) abandon(tx *transaction) {
	t.mu.Lock()
	defer t.mu.Unlock()
	tx.ended = true
	t.advance()
}

// idle records that the server has sent everything up to end. This is treated as an empty
// transaction.
func (t *tracker) idle(end pglogrepl.LSN, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 {
		t.acked = max(t.acked, end)
		return
	}
	if last := t.queue[len(t.queue)-1]; last.ended && last.end != 0 {
		// Extend the last committed transaction over the following WAL, which has no outbox rows.
		last.end = max(last.end, end)
		return
	}
	t.queue = append(t.queue, &transaction{end: end, ended: true, opened: now})
}

// advance removes finished transactions from the front of the queue.
func (t *tracker) advance() {
	n := 0
	for n < len(t.queue) && t.queue[n].ended && t.queue[n].pending == 0 {
		t.acked = max(t.acked, t.queue[n].end)
		t.queue[n] = nil
		n++
	}
	t.queue = t.queue[n:]
}

// position returns the position up to which Kafka has acknowledged all records.
func (t *tracker) position() pglogrepl.LSN {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.acked
}

// hasCommitAfter reports whether the server has sent a transaction that ends after a position.
func (t *tracker) hasCommitAfter(position pglogrepl.LSN) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lastCommit > position
}

// waiting returns the number of unacknowledged records and the start time of the oldest
// transaction, or the zero time if there is none.
func (t *tracker) waiting() (records int, since time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) > 0 {
		since = t.queue[0].opened
	}
	return t.records, since
}
