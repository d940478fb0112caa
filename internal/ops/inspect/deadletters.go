package inspect

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// ErrNoDeadLetter means that the dead letter does not exist.
var ErrNoDeadLetter = errors.New("no such dead letter")

// DeadLetter is a record that could not be processed, with its offset.
type DeadLetter struct {
	ID         int64     `json:"id"`
	Topic      string    `json:"topic"`
	Partition  int32     `json:"partition"`
	Offset     int64     `json:"offset"`
	Reason     string    `json:"reason"`
	Resolution string    `json:"resolution,omitempty"` // retried, dismissed, erased or matched
	Key        Bytes     `json:"key"`
	Size       int       `json:"valueBytes"` // value length, or -1 if null
	At         time.Time `json:"createdAt"`
	// Code classifies Reason.
	Code sagastore.DeadLetterCode `json:"code"`
	// Withheld reports that the value and its size are omitted because it may contain redacted
	// fields.
	Withheld bool `json:"valueWithheld,omitempty"`
	// CancelSource is set for a cancel whose create event is unknown. It is the type of the canceled aggregate, and Key
	// is its ID. Such a dead letter has no value or headers, and can only be dismissed.
	CancelSource string `json:"unmatchedCancelSource,omitempty"`
	// HeldSource is set for an event that a recovery has held. It is the type of the aggregate that waits, and Key is
	// its ID. Such a dead letter has no headers. Only [DeadLetterByID] reads its value, which is the event as JSON.
	HeldSource string `json:"heldSource,omitempty"`
}

// Canceled returns the aggregate of an unmatched cancel as TYPE/ID, or "" for any other dead letter.
func (l DeadLetter) Canceled() string {
	if l.CancelSource == "" {
		return ""
	}
	return sagastore.Key{Type: l.CancelSource, ID: string(l.Key)}.String()
}

// FullDeadLetter is a DeadLetter with the whole record.
type FullDeadLetter struct {
	DeadLetter
	Headers []Header `json:"headers"`
	Value   Bytes    `json:"value"`
	// Held is set for an open held event.
	Held *HeldAggregate `json:"held,omitempty"`
}

// Header is a record header. The name is text if it is valid UTF-8.
type Header struct {
	Name  Bytes `json:"name"`
	Value Bytes `json:"value"`
}

// Bytes encodes to JSON as {"base64": …}, with an additional "utf8" field if it is valid UTF-8. Nil
// encodes as null.
type Bytes []byte

// MarshalJSON implements json.Marshaler. The encoding is lossless.
func (b Bytes) MarshalJSON() ([]byte, error) {
	if b == nil {
		return []byte("null"), nil
	}
	out := struct {
		Base64 string  `json:"base64"`
		UTF8   *string `json:"utf8,omitempty"`
	}{Base64: base64.StdEncoding.EncodeToString(b)}
	if text := string(b); utf8.ValidString(text) {
		out.UTF8 = &text
	}
	return json.Marshal(out)
}

const deadLetterColumns = `id, topic, partition, record_offset, reason, resolution, key, coalesce(octet_length(value), -1), created_at,
	cancel_source, held_source, code`

// DeadLetterFilter selects dead letters that are neither retried nor dismissed. Lists and actions
// share it. Its zero value selects all. As in [Filter], the tags define flags and query parameters.
type DeadLetterFilter struct {
	// IDs selects dead letters in the given order. Empty matches all.
	IDs []int64 `json:"id" kong:"-"`
	// Topic is the records' topic. Empty matches all.
	Topic string `json:"topic" help:"Select the records of this topic." placeholder:"TOPIC" nonempty:""`
	// Cause is one of [sagastore.DeadLetterCodes], or else a case-insensitive substring of the reason.
	Cause string `json:"cause" help:"Select records with this code, such as held, or whose reason contains this text." placeholder:"TEXT" nonempty:""`
	// Since (inclusive) and Until (exclusive) limit the time at which the record was stored.
	Since time.Time `json:"since" help:"Select records stored at or after this time, such as ${times}." placeholder:"TIME" nonempty:""`
	Until time.Time `json:"until" help:"Select records stored before this time." placeholder:"TIME" nonempty:""`
}

// IsZero reports whether the filter selects all dead letters.
func (f DeadLetterFilter) IsZero() bool {
	return len(f.IDs) == 0 && f.Topic == "" && f.Cause == "" && f.Since.IsZero() && f.Until.IsZero()
}

// matching returns the FROM and WHERE clauses of the filter and their arguments, or
// ErrInvalidFilter.
func (f DeadLetterFilter) matching() (string, pgx.NamedArgs, error) {
	if err := checkTimeRange(f.Since, f.Until); err != nil {
		return "", nil, err
	}
	f.Topic = pasted.Trim(f.Topic)
	f.Cause = pasted.Trim(f.Cause)
	hasCause := "strpos(lower(reason), lower(@cause)) > 0"
	if slices.Contains(sagastore.DeadLetterCodes, sagastore.DeadLetterCode(f.Cause)) {
		hasCause = "code = @cause"
	}
	sql := " FROM " + sagastore.DeadLettersSQL + " WHERE resolution = ''" + when(len(f.IDs) > 0, "id = ANY (@ids)") +
		when(f.Topic != "", "topic = @topic") + when(f.Cause != "", hasCause) +
		when(!f.Since.IsZero(), "created_at >= @since") + when(!f.Until.IsZero(), "created_at < @until")
	return sql, pgx.NamedArgs{"ids": f.IDs, "topic": f.Topic, "cause": f.Cause, "since": f.Since, "until": f.Until}, nil
}

// DeadLetterIDs returns the IDs of the matching dead letters in the order of f.IDs, or else in that of their
// records. It may return ErrInvalidFilter, or ErrNoDeadLetter if the filter names one that does not exist.
func DeadLetterIDs(ctx context.Context, pool *pgxpool.Pool, f DeadLetterFilter) ([]int64, error) {
	matching, args, err := f.matching()
	if err != nil {
		return nil, err
	}
	for i, id := range f.IDs {
		if slices.Contains(f.IDs[:i], id) {
			return nil, &wording.FieldError{Field: "id", Err: fmt.Errorf("%w: dead letter %d is named twice", ErrInvalidFilter, id)}
		}
		if _, err := readDeadLetter(ctx, pool, id); err != nil {
			return nil, err
		}
	}
	const order = " ORDER BY array_position(@ids::bigint[], id), topic, partition, record_offset, id"
	rows, _ := pool.Query(ctx, "SELECT id"+matching+order, args) // CollectRows returns the error
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	if err != nil {
		return nil, fmt.Errorf("select dead letters: %w", err)
	}
	return ids, nil
}

// DeadLetters lists up to limit matching dead letters, latest first. after is the last ID of the
// previous page, or zero. It may return ErrInvalidFilter.
func DeadLetters(ctx context.Context, pool *pgxpool.Pool, f DeadLetterFilter, after int64, limit int) ([]DeadLetter, error) {
	matching, args, err := f.matching()
	if err != nil {
		return nil, err
	}
	args["after"] = after
	args["limit"] = limit
	sql := "SELECT " + deadLetterColumns + matching + when(after != 0, "id < @after") + " ORDER BY id DESC LIMIT @limit"
	rows, _ := pool.Query(ctx, sql, args) // CollectRows returns the error
	out, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (l DeadLetter, err error) {
		err = row.Scan(l.columns()...)
		l.At = l.At.UTC()
		return l, err
	})
	if err != nil {
		return nil, fmt.Errorf("read dead letters: %w", err)
	}
	return out, nil
}

// DeadLetterGroup counts the dead letters of a topic with the same reason.
type DeadLetterGroup struct {
	Topic  string    `json:"topic"`
	Reason string    `json:"reason"`
	Count  int64     `json:"count"`
	First  time.Time `json:"firstAt"`
	Last   time.Time `json:"lastAt"`
	// Code classifies Reason.
	Code sagastore.DeadLetterCode `json:"code"`
}

// UnmatchedCancels reports whether the records are cancels whose create event is unknown.
func (g DeadLetterGroup) UnmatchedCancels() bool {
	return g.Code == sagastore.DeadLetterUnmatchedCancel
}

// CanRetry reports whether the records can be retried. Otherwise they can only be dismissed.
func (g DeadLetterGroup) CanRetry() bool { return explain.QuestionAbout(g.Code).RetryIf != "" }

// Held reports whether the records are events that a recovery has held.
func (g DeadLetterGroup) Held() bool { return g.Code == sagastore.DeadLetterHeld }

// DeadLetterGroups counts the matching dead letters, largest group first. It may return
// ErrInvalidFilter.
func DeadLetterGroups(ctx context.Context, db Database, f DeadLetterFilter) ([]DeadLetterGroup, error) {
	matching, args, err := f.matching()
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, "SELECT topic, reason, code, count(*), min(created_at), max(created_at)"+matching+
		" GROUP BY topic, reason, code ORDER BY count(*) DESC, topic, reason", args) // CollectRows returns the error
	out, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (g DeadLetterGroup, err error) {
		err = row.Scan(&g.Topic, &g.Reason, &g.Code, &g.Count, &g.First, &g.Last)
		g.First = g.First.UTC()
		g.Last = g.Last.UTC()
		return g, err
	})
	if err != nil {
		return nil, fmt.Errorf("count dead letters: %w", err)
	}
	return out, nil
}

// Advice returns what to do about an open dead letter.
func (l DeadLetter) Advice() suggest.Fix { return explain.DeadLetterAdvice(l.ID, l.Code) }

func (l *DeadLetter) columns() []any {
	return []any{
		&l.ID, &l.Topic, &l.Partition, &l.Offset, &l.Reason, &l.Resolution, (*[]byte)(&l.Key), &l.Size, &l.At,
		&l.CancelSource, &l.HeldSource, &l.Code,
	}
}

// DeadLetterByID returns a dead letter with its whole record, or ErrNoDeadLetter.
func DeadLetterByID(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, id int64) (FullDeadLetter, error) {
	l, err := readDeadLetter(ctx, pool, id)
	if err != nil {
		return l, err
	}
	if l.HeldSource != "" {
		err = l.addHeld(ctx, store)
	}
	return l, err
}

func readDeadLetter(ctx context.Context, pool *pgxpool.Pool, id int64) (FullDeadLetter, error) {
	var l FullDeadLetter
	var headers []byte
	err := pool.QueryRow(ctx, "SELECT "+deadLetterColumns+", headers, value FROM "+sagastore.DeadLettersSQL+" WHERE id = $1", id).
		Scan(append(l.columns(), &headers, (*[]byte)(&l.Value))...)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return l, fmt.Errorf("%w: %d; see `ebb dlq list`", ErrNoDeadLetter, id)
	case err != nil:
		return l, fmt.Errorf("read dead letter: %w", err)
	}
	l.At = l.At.UTC()
	list, err := sagastore.DecodeHeaders(headers)
	for _, h := range list {
		l.Headers = append(l.Headers, Header{Bytes(h.Key), h.Value})
	}
	return l, err
}

// delayedOutcomesSQL selects each source's oldest delayed outcome and the aggregates that wait.
const delayedOutcomesSQL = `SELECT webhook, min(id), min(created_at), (array_agg(reason ORDER BY id))[1], count(*),
	(array_agg(key ORDER BY id))[:$1]
FROM (
	SELECT DISTINCT ON (webhook, key) webhook, key, id, created_at, reason FROM ebb.dead_letters
	WHERE webhook <> '' AND resolution = '' ORDER BY webhook, key, id
) oldest GROUP BY webhook ORDER BY webhook`

// maxNamedAggregates is the number of aggregates with dead letters that a finding names.
const maxNamedAggregates = 5

// nameAggregates returns the aggregates with the given IDs as TYPE/ID, followed by how many more are in the total.
func nameAggregates(source string, ids [][]byte, total int) []string {
	var names []string
	for _, id := range ids {
		names = append(names, sagastore.Key{Type: source, ID: string(id)}.String())
	}
	if total > len(ids) {
		names = append(names, fmt.Sprintf("and %d more", total-len(ids)))
	}
	return names
}

// delayedOutcomes reports the aggregates whose outcomes wait for a retry of their webhook.
func delayedOutcomes(ctx context.Context, cfg StatusConfig, _ []Finding) ([]Finding, error) {
	rows, _ := cfg.Pool.Query(ctx, delayedOutcomesSQL, maxNamedAggregates) // CollectRows returns the error
	causes, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (Finding, error) {
		c := Finding{Code: DeadLettersOpen, Impact: &Impact{delayed: true}}
		var source, reason string
		var id int64
		var count int
		var keys [][]byte
		if err := row.Scan(&source, &id, &c.Since, &reason, &count, &keys); err != nil {
			return c, err
		}
		waiting := nameAggregates(source, keys, count)
		c.Impact.Source = source
		c.Impact.Reason = reason
		c.Headline = explain.DelayedOutcomesHeadline(source)
		c.Message = fmt.Sprintf("outcomes of source %s are delayed: %s; Ebb has been retrying since %s for %s",
			source, reason, formatTime(&c.Since), strings.Join(waiting, ", "))
		c.Fix = DeadLetter{ID: id, Code: sagastore.DeadLetterDelayedOutcome}.Advice()
		return c, nil
	})
	if err != nil {
		return nil, fmt.Errorf("read delayed outcomes: %w", err)
	}
	return causes, nil
}
