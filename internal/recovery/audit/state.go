package audit

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// state is the stored progress of one stream's audit.
type state struct {
	// Basis identifies what the positions refer to. If it changes, the audit starts over.
	Basis string `json:"basis"`
	// Head follows the new rows, and Tail reads each range again.
	Head cursor `json:"head"`
	Tail cursor `json:"tail"`
	// Mark is an earlier value of Head, to which Tail advances once it is old enough.
	Mark cursor `json:"mark"`

	// Anchor is the last row that was found in the topic, unless the service has deleted it since.
	Anchor *anchor `json:"anchor,omitempty"`
	// UnverifiedSince is a record time, usually that of the anchor. After a restart of the server,
	// the audit checks that every record from this time onward still has its row.
	UnverifiedSince time.Time `json:"unverifiedSince,omitzero"`
	// ServerStart is when the server that had the anchor was started.
	ServerStart time.Time `json:"serverStartedAt,omitzero"`
	// RecoveredAt is when a recovery last closed a gap of the stream, as far as the audit has seen.
	RecoveredAt time.Time `json:"recoveredAt,omitzero"`

	// Confirmed is the latest confirmation, and Pending is the next, which waits for the slot. Either may be nil.
	Confirmed *Confirmation `json:"confirmed,omitempty"`
	Pending   *Confirmation `json:"pending,omitempty"`

	// through and expiredBefore are published as [Coverage].
	through, expiredBefore time.Time
	// revision counts the changes of the stored state. It is zero if there is none.
	revision int64
}

// anchor identifies a row without its aggregate ID, which may be personal data.
type anchor struct {
	Position string `json:"position"`
	Key      []byte `json:"key"`
}

// loadState returns the state of a source's audit, which is zero if there is none.
func loadState(ctx context.Context, db pgsession.Database, source string) (*state, error) {
	var st state
	var revision int64 // scanning JSON clears all of st
	var through, expiredBefore zeronull.Timestamptz
	err := db.QueryRow(ctx, "SELECT revision, state, through, expired_before FROM ebb.audits WHERE source = $1", source).
		Scan(&revision, &st, &through, &expiredBefore)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return nil, fmt.Errorf("read the audit's cursor: %w", err)
	}
	st.revision = revision
	st.through = time.Time(through)
	st.expiredBefore = time.Time(expiredBefore)
	return &st, nil
}

// errSuperseded means that another monitor or a recovery has made a turn's result obsolete.
var errSuperseded = errors.New("the audit's result is obsolete")

// save stores the state as progress, so that the audit is not stalled for another stallAfter. It
// returns errSuperseded if the stored state has changed since it was loaded.
func (st *state) save(ctx context.Context, db pgsession.Execer, source string, stallAfter time.Duration) error {
	tag, err := db.Exec(ctx, `INSERT INTO ebb.audits AS a (source, revision, state, through, expired_before, stalls_at)
		VALUES ($1, $2::bigint + 1, $3, $4, $5, clock_timestamp() + $6::interval)
		ON CONFLICT (source) DO UPDATE SET revision = excluded.revision, state = excluded.state, through = excluded.through,
			expired_before = excluded.expired_before, stalls_at = excluded.stalls_at, auditable = true, problem = '', fix = '', waiting = 0
		WHERE a.revision = $2`,
		source, st.revision, st, zeronull.Timestamptz(st.through), zeronull.Timestamptz(st.expiredBefore), stallAfter)
	if err != nil {
		return fmt.Errorf("store the audit's cursor: %w", err)
	}
	if tag.RowsAffected() == 0 {
		return errSuperseded
	}
	st.revision++
	return nil
}

// obstacle is why a turn did not finish.
type obstacle struct {
	problem, fix string
	// unauditable is set if the table does not allow an audit.
	unauditable bool
	// expected is set if the obstacle does not count as a stall.
	expected bool
	// waiting is the value of [Coverage.Waiting].
	waiting int
}

// save stores the obstacle for [ReadCoverage], and leaves the cursors as they are.
func (o obstacle) save(ctx context.Context, db pgsession.Execer, source string, stallAfter time.Duration) error {
	_, err := db.Exec(ctx, `INSERT INTO ebb.audits AS a (source, problem, fix, auditable, stalls_at, waiting)
		VALUES ($1, $2, $3, $4, clock_timestamp() + $5::interval, $7)
		ON CONFLICT (source) DO UPDATE SET problem = excluded.problem, fix = excluded.fix, auditable = excluded.auditable,
			stalls_at = CASE WHEN $6 THEN excluded.stalls_at ELSE a.stalls_at END, waiting = excluded.waiting`,
		source, Storable(o.problem), o.fix, !o.unauditable, stallAfter, o.expected, o.waiting)
	if err != nil {
		return fmt.Errorf("store the audit's problem: %w", err)
	}
	return nil
}
