package bulk

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Letters selects dead letters that are neither redriven nor dismissed. Its zero value selects all.
type Letters struct {
	// ID is that of one dead letter, 0 for all.
	ID int64
	// Topic is that of the records, empty for all.
	Topic string
	// Cause is a part of the reason why they are dead letters, in upper or lower case.
	Cause string
	// Since is the earliest time at which they were stored; the zero time means any.
	Since time.Time
}

// Redriver reads dead letters again, once for all readers of their topics. In contrast to other operations this needs no runner and no tries: no
// call depends on it but those of events that are new to the saga store, which go on like any other.
type Redriver struct {
	Pool  *pgxpool.Pool
	Store *sagastore.Store
	// Envelope names the headers of the records, as for the consumers.
	Envelope inbox.Envelope
	// Outcome applies a record of the saga topic to its order. An error says why it cannot.
	Outcome func(context.Context, *kgo.Record) error
	// DryRun only reports what would be done.
	DryRun bool
}

// Redriven counts dead letters with the same end.
type Redriven struct {
	Topic string `json:"topic"`
	// Action is "redrive", "dismiss", or "skip" for those that stay dead letters.
	Action string `json:"action"`
	// Result is who gets them, or why they are skipped.
	Result  string `json:"result"`
	Records int    `json:"records"`
}

const (
	lettersSQL = `SELECT id FROM ebb.dead_letters WHERE ended = '' AND ($1::bigint = 0 OR id = $1) AND ($2 = '' OR topic = $2)
	AND strpos(lower(reason), lower($3)) > 0 AND ($4::timestamptz IS NULL OR created_at >= $4) ORDER BY topic, partition, record_offset, id`

	letterSQL = `SELECT topic, partition, record_offset, key, headers, value, record_time FROM ebb.dead_letters WHERE id = $1`
)

// Redrive reads the selected dead letters again. It may be repeated: an event has one effect, however often it is read.
func (r Redriver) Redrive(ctx context.Context, l Letters, by sagastore.Action) ([]Redriven, error) {
	return r.each(ctx, l, func(id int64) (topic, action, result string, err error) {
		record, err := r.record(ctx, id)
		if err != nil {
			return "", "", "", err
		}
		result, err = r.redrive(ctx, id, record, by)
		if _, unreadable := errors.AsType[skipped](err); unreadable {
			return record.Topic, "skip", err.Error(), nil
		}
		return record.Topic, "redrive", result, err
	})
}

// Dismiss ends the selected dead letters: they are not read again.
func (r Redriver) Dismiss(ctx context.Context, l Letters, by sagastore.Action) ([]Redriven, error) {
	return r.each(ctx, l, func(id int64) (topic, action, result string, err error) {
		record, err := r.record(ctx, id)
		if err == nil && !r.DryRun {
			err = r.Store.EndDeadLetter(ctx, id, "dismissed", by)
		}
		if err != nil {
			return "", "", "", err
		}
		return record.Topic, "dismiss", "", nil
	})
}

// each calls end for each selected dead letter, in the order of the records, and counts the results.
func (r Redriver) each(ctx context.Context, l Letters, end func(id int64) (topic, action, result string, err error)) ([]Redriven, error) {
	rows, err := r.Pool.Query(ctx, lettersSQL, l.ID, l.Topic, l.Cause, pgtype.Timestamptz{Time: l.Since, Valid: !l.Since.IsZero()})
	if err != nil {
		return nil, fmt.Errorf("select dead letters: %w", err)
	}
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	switch {
	case err != nil:
		return nil, fmt.Errorf("select dead letters: %w", err)
	case len(ids) == 0 && !r.DryRun:
		return nil, ErrNothing
	}
	var out []Redriven
	at := map[Redriven]int{} // index in out
	for _, id := range ids {
		var one Redriven
		one.Topic, one.Action, one.Result, err = end(id)
		if errors.Is(err, sagastore.ErrLetterEnded) {
			continue // by another command
		}
		if err != nil {
			return out, fmt.Errorf("dead letter %d: %w", id, err)
		}
		if _, known := at[one]; !known {
			at[one] = len(out)
			out = append(out, one)
		}
		out[at[one]].Records++
		if err := failpoint.Hit("bulk.redrive.next"); err != nil {
			return out, err
		}
	}
	return out, nil
}

// record returns the record of a dead letter as it was read from Kafka.
func (r Redriver) record(ctx context.Context, id int64) (*kgo.Record, error) {
	out := &kgo.Record{}
	var column []byte
	var at pgtype.Timestamptz
	if err := r.Pool.QueryRow(ctx, letterSQL, id).Scan(&out.Topic, &out.Partition, &out.Offset, &out.Key, &column, &out.Value, &at); err != nil {
		return nil, err
	}
	out.Timestamp = at.Time
	headers, err := sagastore.DecodeHeaders(column)
	for _, h := range headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Name, Value: h.Value})
	}
	return out, err
}

// skipped is the reason why a record stays a dead letter.
type skipped string

func (s skipped) Error() string { return string(s) }

// redrive reads one record again, and returns who gets it.
func (r Redriver) redrive(ctx context.Context, id int64, record *kgo.Record, by sagastore.Action) (to string, err error) {
	if record.Topic == schemas.TopicSaga {
		if r.DryRun {
			return "the order service", nil
		}
		if err := r.Outcome(ctx, record); err != nil {
			return "", skipped(err.Error())
		}
		return "the order service", r.Store.EndDeadLetter(ctx, id, "redriven", by)
	}
	event, fault := r.Envelope.Event(record)
	switch {
	case fault != "":
		return "", skipped(fault)
	case sagastore.RoleOf(event.Type) == saga.Cancelling:
		return "", skipped("it is a cancel: run `ebb cancel " + event.Aggregate.ID + "`, then dismiss it")
	}
	destinations, err := r.Store.DestinationsOf(ctx, event)
	switch {
	case err != nil:
		return "", err
	case len(destinations) == 0:
		return "", skipped("no destination gets events of type " + event.Type)
	case !r.DryRun:
		err = r.Store.Redrive(ctx, id, inbox.PositionOf(record), event, by)
	}
	return strings.Join(destinations, ", "), err
}
