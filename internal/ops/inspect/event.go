package inspect

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Event is the part of an event that users may read.
type Event struct {
	// ID is Ebb's ID, which a saga of the event shares. PublishedID is the service's own.
	ID, PublishedID string
	Type            string
	Version         int64
	CreatedAt       time.Time
	// Cancels reports whether the event cancels its aggregate.
	Cancels bool
	// CancelLimit is the lowest version that a cancel does not cover.
	CancelLimit int64
	// RepeatsCancel reports whether the event is the same as an earlier cancel, and was therefore not applied.
	RepeatsCancel bool
	Body          string // masked JSON with exact numbers, or ""
	Note          string // why a stored body is masked or not shown
}

// eventsSQL selects the events of the sagas $3, and the latest cancels of the aggregate $1/$2. A cancel has a
// saga, and a body, only if a destination subscribes to it.
const eventsSQL = `SELECT coalesce(e.id, c.event_id), coalesce(e.published_id, c.published_id), coalesce(e.type, c.type),
	coalesce(c.version, e.aggregate_version), coalesce(e.created_at, c.created_at),
	coalesce(NOT c.repeats, false), coalesce(c.cancel_limit, 0), coalesce(c.repeats, false),
	e.id IS NOT NULL, coalesce(e.encrypted, false), CASE WHEN length(e.body) <= $4 THEN e.body END
FROM (SELECT * FROM ebb.events WHERE id = ANY ($3::text[]::uuid[])) e
FULL JOIN (SELECT * FROM ebb.cancels WHERE aggregate_type = $1 AND aggregate_id = $2 ORDER BY version DESC LIMIT 50) c
	ON c.event_id = e.id`

// Events returns the events of some of an aggregate's sagas, which must not be empty, along with its
// cancels. The latest event comes first. Fields that flow into redacted fields are masked. Encrypted events
// have a body only if decrypt is set.
func Events(ctx context.Context, cfg StatusConfig, sagas []sagastore.SagaView, decrypt bool) ([]Event, error) {
	m, err := loadEventMasks(ctx, cfg.Store)
	if err != nil {
		return nil, err
	}
	ids := make([]string, len(sagas))
	for i, v := range sagas {
		ids[i] = v.ID.String()
	}
	key := sagas[0].Key()
	rows, _ := cfg.Pool.Query(ctx, eventsSQL, key.Type, key.ID, ids, maxBodySize) // CollectRows returns the error
	events, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (Event, error) { return m.scanEvent(row, key.Type, decrypt) })
	if err != nil {
		return nil, fmt.Errorf("read events: %w", err)
	}
	slices.SortFunc(events, func(a, b Event) int { return cmp.Or(cmp.Compare(b.Version, a.Version), cmp.Compare(b.ID, a.ID)) })
	return events, nil
}

// scanEvent reads a row of eventsSQL.
func (m eventMasks) scanEvent(row pgx.CollectableRow, source string, decrypt bool) (Event, error) {
	var e Event
	var id saga.ID
	var stored, encrypted bool
	var content []byte
	err := row.Scan((*[16]byte)(&id), &e.PublishedID, &e.Type, &e.Version, &e.CreatedAt, &e.Cancels, &e.CancelLimit,
		&e.RepeatsCancel,
		&stored, &encrypted, &content)
	if err != nil {
		return Event{}, err
	}
	e.ID = id.String()
	switch {
	case !stored:
		return e, nil
	case len(content) == 0:
		e.Note = "The event was erased, has not been decoded, or is too large to show."
		return e, nil
	case encrypted && !decrypt:
		e.Note = "The event is encrypted. Reading it requires the operator role."
		return e, nil
	case encrypted:
		content, err = m.store.Keys.DecryptEvent(content, id)
		if err != nil {
			e.Note = "The event is encrypted, and this process cannot decrypt it. Check EBB_ENCRYPTION_KEY."
			return e, nil
		}
	}
	masked := m.maskEvent(source, content)
	e.Body = string(masked)
	if !bytes.Equal(masked, content) {
		e.Note = "Values that may reach a destination's redacted fields are masked."
	}
	return e, nil
}
