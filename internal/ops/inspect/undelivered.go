package inspect

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/explain"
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

// undeliveredSQL selects the open dead letters of the aggregates @ids of a source, each with its aggregate's ID. @digests has
// their SHA-256, for the index dead_letters_open.
const undeliveredSQL = `SELECT ` + deadLetterColumns + `, headers, value, aggregate_id FROM (
	SELECT id, coalesce(aggregate_id, key) AS aggregate_id FROM ebb.dead_letters
	WHERE resolution = '' AND sha256(coalesce(aggregate_id, key)) = ANY (@digests)
		AND (cancel_source = @source OR cancel_source = '' AND topic = @topic)
	UNION ALL
	SELECT id, convert_to(aggregate_id, 'UTF8') FROM ebb.held_events
	WHERE resolution = '' AND aggregate_type = @source AND aggregate_id = ANY (@ids)
) AS found JOIN ` + sagastore.DeadLettersSQL + ` USING (id) ORDER BY id`

// findUndelivered returns the most important undelivered event of each aggregate that has one. That is its first
// cancel, or else its first event.
func findUndelivered(ctx context.Context, cfg StatusConfig, keys []sagastore.Key) (map[sagastore.Key]undelivered, error) {
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return nil, err
	}
	ids := map[string][]string{}
	digests := map[string][][]byte{}
	for _, key := range keys {
		digest := sha256.Sum256([]byte(key.ID))
		ids[key.Type] = append(ids[key.Type], key.ID)
		digests[key.Type] = append(digests[key.Type], digest[:])
	}
	found := map[sagastore.Key]undelivered{}
	for name := range ids {
		source := set.Get(name)
		mapping := inbox.NewMapping(cfg.Namespace, source.Spec, schemas.NewCodec(nil))
		args := pgx.NamedArgs{"source": name, "topic": source.Topic(cfg.Namespace), "ids": ids[name], "digests": digests[name]}
		var letter DeadLetter
		var headers, value, id []byte
		rows, _ := cfg.Pool.Query(ctx, undeliveredSQL, args) // ForEachRow returns the error
		_, err := pgx.ForEachRow(rows, append(letter.columns(), &headers, &value, &id), func() error {
			key := sagastore.Key{Type: name, ID: string(id)}
			event, belongs := identifyDeadLetter(ctx, mapping, key, letter, headers, value)
			if !belongs {
				return nil
			}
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

// identifyDeadLetter returns the event of a dead letter, as far as its record can be read. belongs is false if the record
// names an aggregate other than key.
func identifyDeadLetter(
	ctx context.Context, mapping inbox.Mapping, key sagastore.Key, letter DeadLetter, headers, value []byte,
) (event undelivered, belongs bool) {
	event = undelivered{DeadLetter: letter, cancels: letter.CancelSource != "" || letter.Code == sagastore.DeadLetterDoubtfulCancel}
	if letter.CancelSource != "" || letter.HeldSource != "" { // these have no record
		return event, true
	}
	record := &kgo.Record{Topic: letter.Topic, Key: letter.Key, Value: value}
	record.Headers, _ = sagastore.DecodeHeaders(headers) // the key and the value may suffice
	if meta, err := mapping.Identify(ctx, record); err == nil && meta.Key != "" && meta.Key != key.ID {
		return event, false
	}
	label, _ := mapping.Label(ctx, record) // nil if it needs the schema registry
	if label == nil {
		return event, true
	}
	source := mapping.Source()
	event.eventType = label.Type
	event.cancels = slices.Contains(source.CanceledBy, label.Type)
	return event, label.Aggregate == "" || source.Owns(label.Aggregate)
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
		// An answer could charge a canceled order. An unmatched cancel has a question of its own.
		if event.cancels && event.Code != sagastore.DeadLetterUnmatchedCancel && !a.Next.Choice.IsZero() {
			a.Next.Choice.Question += fmt.Sprintf(" (First retry or dismiss dead letter %d, which is an undelivered cancel.)", event.ID)
		}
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
