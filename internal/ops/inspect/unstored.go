package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// fate is why an event of a source is not in the store.
type fate struct {
	// what names the event, and why continues the sentence.
	what, why string
	next      suggest.Fix
	// expected is set if the event's absence is no loss, or is reported elsewhere.
	expected bool
}

// explainUnstored explains an event or aggregate ID, optionally as TYPE/ID, that only a source's topic
// or table has. If there is none, the explanation is empty, and caveats says where it may still be.
func explainUnstored(ctx context.Context, cfg StatusConfig, ref string) (a Explanation, caveats []string, err error) {
	if ref == "" || !storable(ref) {
		return a, nil, nil
	}
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return a, nil, err
	}
	known, err := cdc.OpenGaps(ctx, cfg.Pool)
	if err != nil {
		return a, nil, err
	}
	searched := set.Active()
	if aggregate, id, ok := strings.Cut(ref, "/"); ok && slices.Contains(set.Names(), aggregate) {
		searched = []*sources.Version{set.Get(aggregate)}
		ref = id
	}
	var fates []fate
	for _, source := range searched {
		search := originSearch{StatusConfig: cfg, source: source, id: ref}
		own := known.Of(source.Aggregate)
		found, err := search.fates(ctx, own)
		if err != nil {
			return a, nil, err
		}
		fates = append(fates, found...)
		caveats = append(caveats, search.caveats...)
		if len(own) > 0 {
			caveats = append(caveats, fmt.Sprintf("source %s has an open gap that may contain it; see %s",
				source.Aggregate, suggest.Recover(source.Aggregate).DryRun().Code()))
		}
	}
	if len(fates) == 0 {
		return a, caveats, nil
	}
	f := fates[max(slices.IndexFunc(fates, func(f fate) bool { return !f.expected }), 0)]
	return Explanation{Why: f.what + " " + f.why, Next: suggest.Inline{Fix: f.next}}, nil, nil
}

// addUnstored adds an event of the explained aggregate that was not delivered, such as its cancel.
// It searches only if the source is known to have such events.
func (a *Explanation) addUnstored(ctx context.Context, cfg StatusConfig) error {
	known, err := cdc.OpenGaps(ctx, cfg.Pool)
	if err != nil {
		return err
	}
	own := known.Of(a.Aggregate)
	unmentioned, err := cfg.Store.DeadLetters.CountUnmentioned(ctx)
	if err != nil {
		return err
	}
	if len(own) == 0 && !slices.ContainsFunc(unmentioned, func(c sagastore.Unmentioned) bool { return c.Source == a.Aggregate }) {
		return nil
	}
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	search := originSearch{StatusConfig: cfg, source: set.Get(a.Aggregate), id: a.AggregateID, keyOnly: true}
	fates, err := search.fates(ctx, own)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(fates, func(f fate) bool { return !f.expected }); i >= 0 {
		a.Notes = append(a.Notes, "The "+fates[i].what+" "+fates[i].why)
		a.Next.Fix = fates[i].next
	}
	return nil
}

// fates runs the search, and returns the fate of each event that the store lacks.
func (s *originSearch) fates(ctx context.Context, known cdc.Gaps) ([]fate, error) {
	s.run(ctx)
	var fates []fate
	for _, seen := range s.found {
		trace, err := s.readTrace(ctx, seen)
		if err != nil {
			return nil, err
		}
		if trace.stored {
			continue
		}
		f := s.fateOf(seen, trace, known)
		f.what = fmt.Sprintf("%s event %s of %s %s", seen.label.Type, seen.PublishedID, s.source.Aggregate, seen.Key)
		f.what = strings.Join(strings.Fields(f.what), " ") // any of the names may be missing
		fates = append(fates, f)
	}
	if i := slices.IndexFunc(known, func(g cdc.Gap) bool { return slices.Contains(g.Aggregates, s.id) }); i >= 0 {
		fates = append(fates, fate{
			what: s.source.Aggregate + " " + s.id, why: "is inside an open gap: " + known[i].Reason,
			next: suggest.Run(suggest.Recover(s.source.Aggregate)),
		})
	}
	return fates, nil
}

// trace is what the store has of an event.
type trace struct {
	// stored is set if the event has a saga, was applied as a cancel or was erased.
	stored bool
	// undone is set if the event has no saga, and gets none because its aggregate was canceled or undone.
	undone bool
	// held is the event's ID among the dead letters if it awaits an operator's decision, or 0.
	held int64
	// dismissed is set if an operator decided never to send the event.
	dismissed bool
	// deadLetter has the ID, code, reason and resolution of its record's latest dead letter. It is zero if there is none.
	deadLetter DeadLetter
	horizon    time.Time
	// mayBeUndecided is set if the topic lacks the event, and no operator has decided about the source's earlier rows.
	mayBeUndecided bool
}

const traceSQL = `SELECT
	EXISTS (SELECT FROM ebb.sagas WHERE id = $1 AND event_type = $4) OR EXISTS (SELECT FROM ebb.erased_payloads WHERE id = $1)
		OR EXISTS (SELECT FROM ebb.cancels WHERE (aggregate_type, aggregate_id, event_id) = ($2, $3, $1)),
	EXISTS (SELECT FROM ebb.events e WHERE e.id = $1 AND ` + sagastore.UndoneWithoutSagaSQL + `),
	(SELECT coalesce(min(id), 0) FROM ebb.held_events WHERE (aggregate_type, aggregate_id, event_id, resolution) = ($2, $3, $1, '')),
	EXISTS (SELECT FROM ebb.held_events WHERE (aggregate_type, aggregate_id, event_id, resolution) = ($2, $3, $1, 'dismissed')),
	coalesce(d.id, 0), coalesce(d.code, ''), coalesce(d.reason, ''), coalesce(d.resolution, ''),
	horizon
FROM ebb.retention LEFT JOIN (
	SELECT id, ` + sagastore.DeadLetterCodeSQL + ` AS code, reason, resolution FROM ebb.dead_letters
	WHERE (topic, partition, record_offset, topic_id) = ($5, $6, $7, $8) AND cancel_source = '' ORDER BY id DESC LIMIT 1
) d ON true`

func (s *originSearch) readTrace(ctx context.Context, seen sighting) (t trace, err error) {
	at := seen.label.Origin
	l := &t.deadLetter
	err = s.Pool.QueryRow(ctx, traceSQL, [16]byte(seen.ID), s.source.Aggregate, seen.Key, seen.label.Type,
		at.Topic, at.Partition, at.Offset, seen.topicID).
		Scan(&t.stored, &t.undone, &t.held, &t.dismissed, &l.ID, &l.Code, &l.Reason, &l.Resolution, &t.horizon)
	if err != nil {
		return t, fmt.Errorf("find event: %w", err)
	}
	if t.stored || seen.inTopic() {
		return t, nil
	}
	set, err := s.Store.Definitions.Sources(ctx)
	if err != nil {
		return t, err
	}
	question, err := backfill.Open(ctx, s.Pool, set, s.source.Aggregate)
	t.mayBeUndecided = question != nil
	return t, err
}

func (s *originSearch) fateOf(seen sighting, t trace, known cdc.Gaps) fate {
	source := s.source.Aggregate
	name := seen.label.EventName
	status := suggest.Run(suggest.StatusAll())
	switch {
	case t.deadLetter.Resolution != "":
		show := suggest.Run(suggest.ShowDeadLetter(t.deadLetter.ID))
		return fate{why: fmt.Sprintf("is dead letter %d", t.deadLetter.ID), next: show, expected: true}
	case t.deadLetter.ID != 0:
		return fate{why: fmt.Sprintf("is dead letter %d: %s", t.deadLetter.ID, t.deadLetter.Reason), next: t.deadLetter.Advice()}
	case t.held != 0:
		return fate{why: "was held by a recovery", next: suggest.Run(suggest.ShowDeadLetter(t.held))}
	case t.dismissed:
		return fate{why: "was held by a recovery, and an operator chose never to send it", expected: true}
	case t.undone:
		return fate{why: "had no destination, and needs no replay: its " + wording.Noun(source) + " has been canceled or undone", expected: true}
	case s.Store.Definitions.Excuses(source, name):
		return fate{why: "needs no delivery: it is listed under ignore in " + s.source.File + ", or belongs to another source", expected: true}
	case !seen.inTopic() && len(known) > 0:
		return fate{
			why:  "is in " + s.source.Outbox.Table + " but was never delivered: " + known[0].Reason,
			next: suggest.Run(suggest.Recover(source)),
		}
	case t.mayBeUndecided:
		return fate{
			why: "is in " + s.source.Outbox.Table + ", but neither stored nor among the topic's latest records: " +
				"it may be one of the rows from before the source, which wait for a decision",
			next: suggest.Run(suggest.BackfillAll(source).DryRun()), expected: true,
		}
	case !seen.inTopic():
		return fate{
			why: "is in " + s.source.Outbox.Table + ", but neither stored nor among the topic's latest records: " +
				"it has not been streamed yet, was lost, predates the source or is past retention",
			next: suggest.Run(suggest.Recover(source).DryRun()), expected: true,
		}
	case seen.label.CreatedAt.Before(t.horizon):
		return fate{why: "is older than the retention period, so Ebb has no record of it", expected: true}
	case s.Store.Definitions.Delivers(source, seen.label, seen.topicID), s.Store.Definitions.IsUnmentioned(source, seen.label, seen.topicID):
		return fate{why: "is in Kafka, but no consumer has read it yet", next: status}
	}
	f := fate{why: "was written before its source, or a file that handles its type, was added", expected: true}
	if subscribers, _ := s.Store.Definitions.Subscribers(source, name.Type); len(subscribers) > 0 {
		at := seen.label.CreatedAt
		f.next = suggest.Run(suggest.Replay(subscribers[0], at, at).DryRun())
	}
	return f
}
