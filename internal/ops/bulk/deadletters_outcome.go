package bulk

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// outcomeRef identifies the saga that a record of the saga topic describes.
type outcomeRef struct {
	SagaID                     uuid.UUID
	AggregateType, AggregateID string
}

func (r DeadLetterResolver) readOutcome(ctx context.Context, record *kgo.Record) (ref outcomeRef, err error) {
	if r.Decoder == nil {
		return ref, errors.New("no decoder is configured")
	}
	decoded, err := r.Decoder.Decode(ctx, record.Value)
	if err == nil {
		err = json.Unmarshal(decoded.JSON, &ref)
	}
	return ref, err
}

// retryOutcome reprocesses a record of the saga topic and returns its recipient. For a webhook, it
// publishes the outcome again, or makes it due if it is delayed, so it needs no credentials and the
// outcome stays in order.
func (r DeadLetterResolver) retryOutcome(
	ctx context.Context, id int64, record storedRecord, dryRun bool, by sagastore.Action,
) (string, error) {
	set, err := r.Store.Definitions.Sources(ctx)
	if err != nil {
		return "", err
	}
	ref, unreadable := r.readOutcome(ctx, record.Record)
	_, hasWebhook := set.WebhookSince(ref.AggregateType)
	webhook := "the webhook of source " + ref.AggregateType
	switch {
	case hasWebhook && record.delayed && dryRun:
		return webhook, nil
	case hasWebhook && record.delayed:
		return webhook, r.Store.Outcomes.RetryDelayedOutcome(ctx, id, by)
	case hasWebhook:
		return webhook, r.republishOutcome(ctx, id, ref, dryRun, by)
	case unreadable != nil:
		return "", skipError(unreadable.Error())
	}
	return "", skipError("the outcome's source has no webhook; add one, or dismiss the record")
}

func (r DeadLetterResolver) republishOutcome(ctx context.Context, id int64, ref outcomeRef, dryRun bool, by sagastore.Action) (err error) {
	if dryRun {
		_, err = r.Store.Views.SagaOf(ctx, saga.ID(ref.SagaID))
	} else {
		err = r.Store.Outcomes.RetryOutcome(ctx, id, sagastore.Key{Type: ref.AggregateType, ID: ref.AggregateID}, saga.ID(ref.SagaID), by)
	}
	if errors.Is(err, sagastore.ErrNoSaga) {
		return skipError("the outcome's saga has been deleted; check that the service knows the outcome, and then dismiss the record")
	}
	return err
}
