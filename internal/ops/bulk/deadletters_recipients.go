package bulk

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// prepareEvents reads a source's record, and adds its events, aggregate and recipients to result.
func (r DeadLetterResolver) prepareEvents(ctx context.Context, result *RecordResult, record storedRecord, how intent) error {
	set, err := r.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	events, err := r.events(ctx, set, record)
	if err != nil {
		return err
	}
	result.setEvent(set, events[0])
	var recipients []string
	for _, e := range events {
		to, err := r.preview(ctx, set, record.Record, e)
		if err != nil {
			return err
		}
		if to == "" {
			continue
		}
		old, err := r.hasUnreportedPriorRow(ctx, record, e)
		if err != nil {
			return err
		}
		if old && how != byID {
			return skipError(priorRowWarning + "; dismiss it if the old row was inserted again, or retry it by its ID if it is new")
		}
		if old {
			to += " (" + priorRowWarning + ")"
		}
		recipients = append(recipients, to)
	}
	if len(recipients) == 0 {
		return skipError("no destination subscribes to event type " + events[0].Type)
	}
	result.Result = strings.Join(recipients, "; ")
	result.pending = &sagastore.RetriedLetter{ID: result.ID, Position: inbox.PositionOf(record.Record), Events: events}
	return nil
}

const priorRowWarning = "the outbox had a row with this ID before the source was added"

// hasUnreportedPriorRow reports whether an event's row may predate its source, although it became a dead letter for
// another reason. For example, adding a legacy event type and retrying its dead letters must not charge old bookings.
func (r DeadLetterResolver) hasUnreportedPriorRow(ctx context.Context, record storedRecord, e *sagastore.Event) (bool, error) {
	if record.code == sagastore.DeadLetterDoubtfulEvent || record.code == sagastore.DeadLetterDoubtfulCancel {
		return false, nil
	}
	return r.Store.Inbox.MayPredateSource(ctx, e)
}

func (r *RecordResult) setEvent(set sources.Set, e *sagastore.Event) {
	r.Aggregate = e.Aggregate
	source := set.Get(e.Aggregate.Type)
	facts := source.Facts(e.Body)
	if sagastore.EventKindOf(source.Spec, e.Type) == saga.Create && facts.Amount != "" {
		r.Amount = facts.Amount
		r.Currency = facts.Currency
	}
}

// preview returns the recipients of a retried event, or "" if there are none.
func (r DeadLetterResolver) preview(ctx context.Context, set sources.Set, record *kgo.Record, e *sagastore.Event) (string, error) {
	if err := r.Store.DeadLetters.CheckRetention(ctx, e); err != nil {
		return "", err
	}
	destinations, err := r.Store.Definitions.DestinationsOf(ctx, e)
	switch {
	case err != nil:
		return "", err
	case r.Store.DeadLetters.RetryCancels(e) && r.Store.DeadLetters.LacksPayload(e):
		return "", cancelWithoutPayloadError(set.Get(e.Aggregate.Type), record, e)
	case r.Store.DeadLetters.RetryCancels(e):
		return strings.Join(append([]string{"cancels its " + e.Aggregate.Type}, destinations...), ", "), nil
	case len(destinations) == 0 && sagastore.EventKindOf(set.Get(e.Aggregate.Type).Spec, e.Type) == saga.Canceling:
		return "", skipError("the cancel predates canceled_by. " + manualCancelChoice(e).String())
	case len(destinations) == 0:
		return "", nil
	case e.NoPayload != nil:
		return "", skipError(e.NoPayload.Error() + republishHint(set.Get(e.Aggregate.Type), record, e.NoPayload))
	}
	admission, err := r.Store.DeadLetters.PreviewRetry(ctx, e)
	to := strings.Join(destinations, ", ") + matchNotes[admission.Match]
	if admission.Reordered {
		to += " (after newer events from another partition)"
	}
	return to, err
}

var matchNotes = map[sagastore.Match]string{
	sagastore.Duplicate: " (duplicate; not sent twice)",
	sagastore.ReusedID:  " (as a new event; its ID is already used)",
}
