package sagastore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/kafka/topics"
)

// Announcer keeps a record outside the database of which events a process may have stored, so that a
// recovery can tell which events were never sent. Package dbidentity implements it.
type Announcer interface {
	// Announce announces the process unless it has a valid announcement, and returns that announcement's
	// offset.
	Announce(ctx context.Context) (offset int64, err error)
	// Invalidate reports that [Inbox.FenceAnnouncements] has invalidated the announcement at an offset.
	Invalidate(offset int64)
	// NoteCommit is called before polls are committed, because a commit can succeed without an
	// acknowledgment. They are not committed if it returns an error.
	NoteCommit(polls []Poll) error
	// AnnounceUndos returns once any recovery is certain to find the notices. If ctx ends first, the
	// announcement may continue, so that a later call succeeds at once.
	AnnounceUndos(ctx context.Context, notices []UndoNotice) error
}

// SetAnnouncer makes Ingest store records only under a valid announcement, and makes the store announce the undos
// that need an [UndoNotice]. Call it before the store is used.
func (in *Inbox) SetAnnouncer(a Announcer) { in.announcer = a }

// fenceTimeout limits the wait for a stalled ingestion, because all others queue behind that wait.
const fenceTimeout = "500ms"

// FenceAnnouncements invalidates the announcements before an offset, and returns the offsets of all consumers.
// Nothing more is stored under one of those announcements, so the offsets cover what was, unless a repair has
// deleted them since.
func (in *Inbox) FenceAnnouncements(ctx context.Context, before int64) (map[string]map[topics.TopicPartition]topics.Position, error) {
	var stored map[string]map[topics.TopicPartition]topics.Position
	err := pgx.BeginFunc(ctx, in.pool, func(tx pgx.Tx) (err error) {
		b := &pgx.Batch{}
		b.Queue("SELECT set_config('lock_timeout', $1, true)", fenceTimeout)
		b.Queue("SELECT pg_advisory_xact_lock($1)", int64(configLock))
		b.Queue(`UPDATE ebb.database_identities SET announced_from = greatest(announced_from, $1)
			WHERE number = (SELECT max(number) FROM ebb.database_identities)`, before)
		if err := tx.SendBatch(ctx, b).Close(); err != nil {
			return err
		}
		stored, err = AllOffsets(ctx, tx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("fence announcements: %w", err)
	}
	return stored, nil
}

// announcement is the announcement under which one transaction ingests. It permits everything if the store
// has no announcer.
type announcement struct {
	announcer Announcer
	offset    int64
	// validFrom is the offset of the earliest valid announcement.
	validFrom int64
}

func (in *Inbox) announce(ctx context.Context) (*announcement, error) {
	if in.announcer == nil {
		return &announcement{}, nil
	}
	offset, err := in.announcer.Announce(ctx)
	if err != nil {
		return nil, err
	}
	return &announcement{announcer: in.announcer, offset: offset}, nil
}

// queue queues the statement that loads validFrom. The transaction must hold configLock by then.
func (a *announcement) queue(b *pgx.Batch) {
	if a.announcer == nil {
		return
	}
	b.Queue("SELECT announced_from FROM ebb.database_identities ORDER BY number DESC LIMIT 1").QueryRow(func(row pgx.Row) error {
		return row.Scan(&a.validFrom)
	})
}

// noteCommit tells the announcer that polls are about to be committed. It returns errStale if the
// announcement is no longer valid, so that the next attempt makes another.
func (a *announcement) noteCommit(polls []Poll) error {
	if a.announcer == nil {
		return nil
	}
	if a.offset < a.validFrom {
		a.announcer.Invalidate(a.offset)
		return errStale
	}
	return a.announcer.NoteCommit(polls)
}
