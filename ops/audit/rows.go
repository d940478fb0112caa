package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/schemas"
)

// Identity is what a row, its records and its stored event have in common.
type Identity struct {
	Event       saga.ID
	AggregateID string
}

// Event describes a source's row or record. If that does not match the mapping, only Identity and
// ID are set, from its raw key and ID header.
type Event struct {
	Identity
	// ID is the event ID as the service wrote it.
	ID, Type string
	// Version and Time are the values of the source's fields, or zero.
	Version int64
	Time    time.Time
	// Digest is the SHA-256 of the payload. It is empty if the record may hold a placeholder instead.
	Digest string
}

// Row is a row of a source's table.
type Row struct {
	Event
	// Key is the row's value of [cdc.RowKeySQL].
	Key []byte
	// Prior reports whether the row predates the source, and Skipped whether an operator excluded it.
	Prior, Skipped bool
}

// EventOf describes a source's record. It returns inbox.ErrNoEvent for a record of another aggregate type.
func EventOf(ctx context.Context, m inbox.Mapping, r *kgo.Record) (Event, error) {
	e, err := m.Event(ctx, r)
	if _, invalid := errors.AsType[inbox.InvalidError](err); invalid {
		id := string(topicread.Header(r, schemas.HeaderID))
		return Event{Identity: Identity{m.EventID(id), string(r.Key)}, ID: id}, nil
	}
	if err != nil {
		return Event{}, err
	}
	out := Event{Identity: Identity{e.ID, e.Aggregate.ID}, ID: e.PublishedID, Type: e.Type, Time: e.OccurredAt}
	if !e.Unversioned {
		out.Version = e.Version
	}
	if sum := sha256.Sum256(e.Payload); len(r.Value) <= outbox.MaxPayload {
		out.Digest = string(sum[:])
	}
	return out, nil
}

// ReadRows reads a source's rows through conn, in their most likely commit order. It omits rows of
// other aggregate types, and rows known to be older than since. It may return a *TooManyRowsError.
func (c Config) ReadRows(ctx context.Context, conn *pgx.Conn, l cdc.Layout, since time.Time) ([]Row, error) {
	// Transaction IDs are assigned at the first write, not at commit. They are only good enough to
	// propose an order to the operator.
	q := relay.Query{Extra: []string{"encode(" + cdc.RowKeySQL(l.Spec) + ", 'hex')"}, Tail: "ORDER BY age(xmin) DESC, ctid"}
	if column := l.Spec.Fields.Time.Name; l.Columns[column] == "timestamptz" || l.Zoneless() {
		q.Tail = "WHERE coalesce(" + pgx.Identifier{column}.Sanitize() + " >= $1, true) " + q.Tail
		q.Args = []any{since.UTC()}
	}
	var rows []Row
	err := relay.ReadRecords(ctx, conn, c.Namespace, l.Spec, q, func(r *kgo.Record, extra []pgtype.Text) error {
		e, err := EventOf(ctx, inbox.NewMapping(c.Namespace, l.Spec, c.Decoder), r)
		switch {
		case errors.Is(err, inbox.ErrNoEvent), !e.Time.IsZero() && e.Time.Before(since):
			return nil
		case err != nil:
			return err
		case c.MaxRows > 0 && len(rows) == c.MaxRows:
			return &TooManyRowsError{c.MaxRows}
		}
		key, err := hex.DecodeString(extra[0].String)
		rows = append(rows, Row{Event: e, Key: key})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("read rows of %s: %w", l.Spec.Outbox.Table, err)
	}
	sortRows(rows, l.Serial())
	for batch := range slices.Chunk(rows, 10_000) {
		if err := c.markExcluded(ctx, l.Spec.Aggregate, batch); err != nil {
			return nil, fmt.Errorf("read excluded rows: %w", err)
		}
	}
	return rows, nil
}

// CompareIDs orders nonnegative integers that are written as text.
func CompareIDs(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) }

// sortRows orders rows by time and serial ID. It then rearranges each aggregate's rows by version,
// which holds even if the writer's clock went backward.
func sortRows(rows []Row, serial bool) {
	slices.SortStableFunc(rows, func(a, b Row) int {
		if c := a.Time.Compare(b.Time); c != 0 || !serial {
			return c
		}
		return CompareIDs(a.ID, b.ID)
	})
	versioned := map[string][]Row{}
	for _, r := range rows {
		if r.Version != 0 {
			versioned[r.AggregateID] = append(versioned[r.AggregateID], r)
		}
	}
	for _, own := range versioned {
		slices.SortStableFunc(own, func(a, b Row) int { return cmp.Compare(a.Version, b.Version) })
	}
	for i, r := range rows {
		if own := versioned[r.AggregateID]; r.Version != 0 {
			rows[i] = own[0]
			versioned[r.AggregateID] = own[1:]
		}
	}
}

func (c Config) markExcluded(ctx context.Context, aggregate string, rows []Row) error {
	keys := make([][]byte, len(rows))
	for i, r := range rows {
		keys[i] = r.Key
	}
	// ForEachRow returns the error
	found, _ := c.Pool.Query(ctx, `SELECT r.n - 1, x.prior FROM unnest($2::bytea[]) WITH ORDINALITY AS r (key, n)
		JOIN ebb.excluded_rows x ON x.aggregate = $1 AND x.key = r.key`, aggregate, keys)
	var i int
	var prior bool
	_, err := pgx.ForEachRow(found, []any{&i, &prior}, func() error {
		rows[i].Prior = prior
		rows[i].Skipped = !prior
		return nil
	})
	return err
}

// ReadTopic calls each for the events in a source's topic from the given record time onward. A
// missing topic has none.
func (c Config) ReadTopic(ctx context.Context, l cdc.Layout, since time.Time, each func(Event, *kgo.Record)) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	defer client.Close()
	var failed error
	err = topicread.Since(ctx, client, since, func(r *kgo.Record) {
		if failed != nil {
			return
		}
		if e, err := EventOf(ctx, inbox.NewMapping(c.Namespace, l.Spec, c.Decoder), r); err == nil {
			each(e, r)
		} else if !errors.Is(err, inbox.ErrNoEvent) {
			failed = err
		}
	}, l.Spec.Topic(c.Namespace))
	return cmp.Or(err, failed)
}

func (c Config) client() (*kgo.Client, error) {
	client, err := c.Kafka.NewClient(
		kgo.ClientID("ebb-audit"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()),
	)
	if err != nil {
		return nil, fmt.Errorf("create Kafka client: %w", err)
	}
	return client, nil
}
