package republish

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// ListedRow is a row that is held or in doubt.
type ListedRow struct {
	ID          string `json:"eventId"`
	Source      string `json:"source"`
	AggregateID string `json:"aggregateId"`
	Type        string `json:"eventType"`
	// Excerpt is the start of the payload, without the values of redacted fields.
	Excerpt string `json:"excerpt"`
	// Reason is why the row is held. It is empty for a row in doubt.
	Reason string `json:"reason,omitempty"`
	// DeadLetter is the ID by which `ebb dlq` knows a held event. It is zero until the event is stored.
	DeadLetter int64 `json:"deadLetter,omitempty"`

	key      []byte
	location string
}

// addExcerpts reads the payloads of the listed rows.
func (c *comparison) addExcerpts(ctx context.Context, cfg Config, lists ...[]ListedRow) error {
	byKey := map[string][]*ListedRow{}
	var locations []string
	for _, list := range lists {
		for i, r := range list {
			key := hex.EncodeToString(r.key)
			byKey[key] = append(byKey[key], &list[i])
			locations = append(locations, r.location)
		}
	}
	if len(locations) == 0 {
		return nil
	}
	excerpts, err := inspect.NewExcerpts(ctx, cfg.Store)
	if err != nil {
		return err
	}
	spec := c.outbox.Spec
	mapping := inbox.NewMapping(cfg.Namespace, spec, cfg.Decoder)
	q := relay.Query{
		Extra: []string{"encode(" + cdc.RowKeySQL(spec) + ", 'hex')"}, Tail: "WHERE ctid = ANY ($1::text[]::tid[])", Args: []any{locations},
	}
	return relay.ReadRecords(ctx, c.snapshot, cfg.Namespace, spec, q, func(r *kgo.Record, extra []pgtype.Text) error {
		records, err := mapping.Records(ctx, []*kgo.Record{r})
		if err != nil {
			return err
		}
		var body []byte
		if e := records[0].Event; e != nil {
			body = e.Body
		}
		for _, listed := range byKey[extra[0].String] {
			listed.Excerpt = excerpts.Of(spec.Aggregate, body)
		}
		return nil
	})
}

// storeHeld stores the held events that were published since the given time. Consumers would store them
// too, but only those that they need, and the aggregates must be held before the stream resumes.
func (c *comparison) storeHeld(ctx context.Context, cfg Config, since time.Time) error {
	topic := c.outbox.Spec.Topic(cfg.Namespace)
	client, err := cfg.Kafka.NewClient()
	if err != nil {
		return fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	mark, err := inbox.Watermark(ctx, client, topic)
	if err != nil {
		return err
	}
	mapping := inbox.NewMapping(cfg.Namespace, c.outbox.Spec, cfg.Decoder)
	var batch []*kgo.Record
	flush := func() error {
		records, err := mapping.Records(ctx, batch)
		if err != nil {
			return err
		}
		batch = nil
		return cfg.Store.Hold(ctx, mark.TopicID, records)
	}
	err = readTopics(ctx, cfg, since.Add(-sagastore.MaxSkew), []string{topic}, func(r *kgo.Record) error {
		if topicread.Header(r, schemas.HeaderHoldReason) != nil {
			batch = append(batch, r)
		}
		if len(batch) < holdBatchSize {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// holdBatchSize is the number of held events that one transaction stores. It locks their aggregates.
const holdBatchSize = 100

// ListHeld adds the stored held events of a source to the plan, before any that it has yet to hold.
// published reports whether the plan was carried out, so that its own are among them. It returns a
// [*HeldError] if any are stored.
func (p *Plan) ListHeld(ctx context.Context, store *sagastore.Store, source string, published bool) error {
	events, err := store.HeldEvents(ctx, source)
	if err != nil {
		return err
	}
	if published {
		p.Held = nil
		p.HeldCount = 0
	}
	excerpts, err := inspect.NewExcerpts(ctx, store)
	if err != nil {
		return err
	}
	stored := []ListedRow{}
	for _, e := range events[:min(len(events), MaxListed)] {
		stored = append(stored, ListedRow{
			ID: e.PublishedID, Source: source, AggregateID: e.Aggregate.ID, Type: e.Type,
			Excerpt: excerpts.Of(source, e.Body), Reason: cmp.Or(e.Reason, sagastore.WaitingReason), DeadLetter: e.DeadLetter,
		})
	}
	p.Held = append(stored, p.Held...)
	p.HeldCount += len(events)
	if len(events) == 0 {
		return nil
	}
	return &HeldError{Source: source, Count: len(events)}
}

// HeldError reports that a source has held events. Its other aggregates are unaffected.
type HeldError struct {
	Source string
	Count  int
}

func (e *HeldError) Error() string {
	return fmt.Sprintf("%d events are held, and only their aggregates wait; they are not listed in commit order unless they have versions: "+
		"run %s, and show one of them to see how to release or dismiss it", e.Count, inspect.ListHeld().Code())
}
