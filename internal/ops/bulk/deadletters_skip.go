package bulk

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/schemas"
)

// skipError is the reason why a record stays a dead letter.
type skipError string

func (s skipError) Error() string { return string(s) }

// skipFor marks the record as skipped if err only means that it stays a dead letter. It returns any other error.
func (r *RecordResult) skipFor(err error) error {
	reason, skipped := skipReasonOf(err)
	if skipped {
		r.Action = string(Skip)
		r.Result = reason
	} else if err != nil {
		return fmt.Errorf("dead letter %d: %w", r.ID, err)
	}
	return nil
}

// skipReasonOf reports whether err only means that a record stays a dead letter, and why.
func skipReasonOf(err error) (reason string, skipped bool) {
	if skip, ok := errors.AsType[skipError](err); ok {
		return string(skip), true
	}
	for _, refusal := range []error{sagastore.ErrNotComparable, sagastore.ErrHeldChanged, sagastore.ErrPastRetention} {
		if errors.Is(err, refusal) {
			return refusal.Error(), true
		}
	}
	if errors.Is(err, saga.ErrReplayOutOfOrder) {
		return err.Error(), true
	}
	if errors.Is(err, sagastore.ErrDeadLetterClosed) {
		return "already retried or dismissed", true
	}
	return "", false
}

// republishHint returns the remedy for a record that lacks a column because the source file did not
// map it at the time, or the publication omitted it. It returns "" if a recovery could not find the record's row.
func republishHint(source *sources.Version, r *kgo.Record, err error) string {
	_, invalid := errors.AsType[inbox.InvalidError](err)
	identified := len(topicread.Header(r, schemas.HeaderID)) > 0
	if !invalid || !identified || source.Removed || !source.HasStream() || source.Outbox.RowsDeleted() || r.Timestamp.IsZero() {
		return ""
	}
	since := r.Timestamp.AddDate(0, 0, -1) // a row may be older than its record
	return "; if the outbox row is valid, republish it with " + suggest.RecoverSince(source.Aggregate, since).Code() +
		", then dismiss the dead letter"
}

// cancelWithoutPayloadError explains how to settle a cancel that cannot be applied without its payload.
func cancelWithoutPayloadError(source *sources.Version, record *kgo.Record, e *sagastore.Event) error {
	noun := wording.Noun(e.Aggregate.Type)
	return skipError("this is a cancel, and dismissing it undoes nothing, so dismiss it only once the " + noun + " shows the cancel: " +
		e.NoPayload.Error() + republishHint(source, record, e.NoPayload) +
		". If its row has no payload, or is gone, decide yourself. " + manualCancelChoice(e).String())
}

// manualCancelChoice returns the question that settles the dead letter of a cancel which Ebb cannot apply.
func manualCancelChoice(e *sagastore.Event) suggest.Choice {
	aggregate := e.Aggregate.String()
	return suggest.Ask("Is the cancel meant for the "+e.Aggregate.Type+" that is now in effect?",
		suggest.Why(aggregate).If("you are not sure"),
		suggest.Cancel(aggregate).If("it is").WithNote("that undoes every attempt, and you can then dismiss the dead letter"),
		suggest.Answer{If: "it is not", Note: "only dismiss the dead letter"})
}
