package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/schemas"
)

// undelivered is an event of an aggregate that is an open dead letter.
type undelivered struct {
	DeadLetter
	eventType string // empty if it is unknown
	cancels   bool
}

func (u undelivered) headline() wording.Headline {
	return explain.UndeliveredHeadline(u.ID, u.Code, u.eventType, u.cancels)
}

// maxIdentified is the number of a source's dead letters that are parsed to find their aggregates, besides those whose
// record key matches.
const maxIdentified = 1000

// undeliveredSQL selects the open dead letters that may belong to the aggregates @ids of a source. A stream makes the
// aggregate's ID the record key, but a service that writes to a topic itself need not.
const undeliveredSQL = `SELECT ` + deadLetterColumns + `, headers, value FROM ` + sagastore.DeadLettersSQL + `
WHERE resolution = '' AND CASE
	WHEN held_source || cancel_source <> '' THEN held_source || cancel_source = @source AND key = ANY (@ids)
	ELSE topic = @topic AND (key = ANY (@ids) OR NOT @streamed)
END ORDER BY key = ANY (@ids) DESC NULLS LAST, id LIMIT @limit`

// findUndelivered returns the most important undelivered event of each aggregate that has one. That is its first
// cancel, or else its first event.
func findUndelivered(ctx context.Context, cfg StatusConfig, keys []sagastore.Key) (map[sagastore.Key]undelivered, error) {
	set, err := cfg.Store.Registry.Sources(ctx)
	if err != nil {
		return nil, err
	}
	ids := map[string][][]byte{}
	for _, key := range keys {
		ids[key.Type] = append(ids[key.Type], []byte(key.ID))
	}
	found := map[sagastore.Key]undelivered{}
	for name := range ids {
		source := set.Get(name)
		args := pgx.NamedArgs{
			"source": name, "ids": ids[name], "topic": source.Topic(cfg.Namespace), "streamed": source.Outbox != nil,
			"limit": len(ids[name]) + maxIdentified,
		}
		var letter DeadLetter
		var headers, value []byte
		rows, _ := cfg.Pool.Query(ctx, undeliveredSQL, args) // ForEachRow returns the error
		_, err := pgx.ForEachRow(rows, append(letter.columns(), &headers, &value), func() error {
			key, event := identifyDeadLetter(ctx, cfg, source, letter, headers, value)
			if earlier, known := found[key]; !known || event.cancels && !earlier.cancels {
				found[key] = event
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("find dead letters of %s: %w", name, err)
		}
	}
	return found, nil
}

// identifyDeadLetter returns the aggregate and the event of a dead letter, as far as its record can be read. The record key
// stands in for an ID that cannot. The aggregate is zero if the record belongs to another source.
func identifyDeadLetter(
	ctx context.Context, cfg StatusConfig, source *sources.Version, letter DeadLetter, headers, value []byte,
) (sagastore.Key, undelivered) {
	key := sagastore.Key{Type: source.Aggregate, ID: string(letter.Key)}
	event := undelivered{DeadLetter: letter, cancels: letter.CancelSource != ""}
	if letter.CancelSource != "" || letter.HeldSource != "" { // these have no record
		return key, event
	}
	record := &kgo.Record{Topic: letter.Topic, Key: letter.Key, Value: value}
	record.Headers, _ = sagastore.DecodeHeaders(headers) // the key and the value may suffice
	mapping := inbox.NewMapping(cfg.Namespace, source.Spec, schemas.NewCodec(nil))
	if meta, err := mapping.Identify(ctx, record); err == nil && meta.Key != "" {
		key.ID = meta.Key
	}
	label, _ := mapping.Label(ctx, record) // nil if it needs the schema registry
	if label == nil {
		return key, event
	}
	if label.Aggregate != "" && !source.Owns(label.Aggregate) {
		return sagastore.Key{}, event
	}
	event.eventType = label.Type
	event.cancels = slices.Contains(source.CanceledBy, label.Type)
	return key, event
}

// addUndelivered leads the explanation to the aggregate's undelivered event, if it has one. That becomes the headline,
// unless a saga needs action too.
func (a *Explanation) addUndelivered(ctx context.Context, cfg StatusConfig, sagas []sagastore.SagaView) error {
	found, err := findUndelivered(ctx, cfg, []sagastore.Key{a.Key()})
	if err != nil {
		return err
	}
	event, exists := found[a.Key()]
	if !exists {
		return nil
	}
	a.DeadLetter = event.ID
	if slices.ContainsFunc(sagas, explain.NeedsAttention) {
		a.Notes = append(a.Notes, event.headline().Detail+": "+event.Reason)
		return nil
	}
	lead := []string{"Reason: " + event.Reason, "Apart from that: " + strings.TrimSuffix(a.Headline.String(), ".")}
	a.Notes = append(lead, a.Notes...)
	a.Headline = event.headline()
	a.Next.Fix = event.Advice()
	a.Undelivered = true
	return nil
}

// countOpenDeadLetters returns the number of open dead letters in each topic that has any.
func countOpenDeadLetters(ctx context.Context, db Database) (map[string]int64, error) {
	groups, err := DeadLetterGroups(ctx, db, DeadLetterFilter{})
	counts := map[string]int64{}
	for _, g := range groups {
		counts[g.Topic] += g.Count
	}
	return counts, err
}
