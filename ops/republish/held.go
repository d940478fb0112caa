package republish

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/suggest"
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

	key      []byte
	location string
}

// reasonWaiting is the Reason of an event that needs no decision of its own.
const reasonWaiting = "waits behind the aggregate's held events"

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

// DecideHeld applies cfg.Decisions to the stored held events of a source, and counts them in the plan. It
// decides each aggregate atomically, and changes nothing if the decisions name an unknown event or cover an
// aggregate only in part. With dryRun, it only checks that.
func (p *Plan) DecideHeld(ctx context.Context, cfg Config, source string, by sagastore.Action, dryRun bool) error {
	if len(cfg.Release) == 0 && !cfg.SkipHeld {
		return nil
	}
	events, err := cfg.Store.HeldEvents(ctx, source)
	if err != nil {
		return err
	}
	decisions, err := cfg.onHeld(source, events)
	if err != nil {
		return err
	}
	if dryRun {
		return nil
	}
	for _, d := range decisions {
		if err := cfg.Store.DecideHeld(ctx, d, by); err != nil {
			return fmt.Errorf("%s: %w", d.Aggregate, err)
		}
		p.Released += len(d.Release)
		p.Skipped += len(d.Skip)
	}
	return nil
}

// onHeld returns the decision on each aggregate among events for which d has one.
func (d Decisions) onHeld(source string, events []sagastore.HeldEvent) ([]sagastore.HeldDecision, error) {
	named := d.releasedIDs(source)
	for _, id := range named { // SkipHeld would turn a mistyped ID into a lost event
		if !slices.ContainsFunc(events, func(e sagastore.HeldEvent) bool { return e.PublishedID == id }) {
			return nil, fmt.Errorf("cannot release %s:%s: no such event is held", source, id)
		}
	}
	var decisions []sagastore.HeldDecision
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].Aggregate == events[0].Aggregate {
			n++
		}
		decision, err := d.onAggregate(events[:n], named)
		if err != nil {
			return nil, err
		}
		if len(decision.Release)+len(decision.Skip) > 0 {
			decisions = append(decisions, decision)
		}
		events = events[n:]
	}
	return decisions, nil
}

// onAggregate returns the decision on the held events of one aggregate, which may be empty.
func (d Decisions) onAggregate(events []sagastore.HeldEvent, named []string) (sagastore.HeldDecision, error) {
	out := sagastore.HeldDecision{Aggregate: events[0].Aggregate}
	for _, id := range named {
		for _, e := range events {
			if e.PublishedID == id && !slices.Contains(out.Release, e.HeldID) {
				out.Release = append(out.Release, e.HeldID)
			}
		}
	}
	for _, e := range events {
		switch {
		case slices.Contains(out.Release, e.HeldID):
		case slices.Contains(d.Release, e.Aggregate.Type):
			out.Release = append(out.Release, e.HeldID)
		case e.Reason == "":
		case d.SkipHeld:
			out.Skip = append(out.Skip, e.HeldID)
		case len(out.Release) > 0:
			return out, fmt.Errorf("nothing was released: %s also has the held event %s:%s; add it to --release, or pass --skip-held",
				e.Aggregate, e.Aggregate.Type, e.PublishedID)
		}
	}
	return out, nil
}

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
			Excerpt: excerpts.Of(source, e.Body), Reason: cmp.Or(e.Reason, reasonWaiting),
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
	return fmt.Sprintf("%d events are held, and only their aggregates wait: run %s to send them in the listed order, "+
		"or pass --release %[3]s:ID,%[3]s:ID to choose the events and their order; to never send the rest, run %[4]s",
		e.Count, suggest.ReleaseHeld(e.Source).Code(), e.Source, suggest.SkipHeld(e.Source).Code())
}
