package outcomes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// recordID returns the ID of a record's outbox row, a UUIDv7 from the database clock. It is zero if
// Ebb did not write the record.
func recordID(r *kgo.Record) uuid.UUID {
	id, err := uuid.ParseBytes(topicread.Header(r, schemas.HeaderID))
	if err != nil {
		return uuid.Nil
	}
	return id
}

// predates reports whether a record was written before the webhook was registered. Both times come
// from the database clock, so neither skew nor a lagging stream matters.
func (w *webhook) predates(r *kgo.Record) bool {
	id := recordID(r)
	return id.Version() == 7 && sagastore.EmittedAt(id).Before(w.since)
}

// maxFailures is the number of consecutive failures after which a poll is interrupted. The backoff
// that follows keeps the backlog of a failing service in Kafka.
const maxFailures = 2 * concurrency

// deliver sends the unfinished outcomes in a poll, in order per aggregate. After an error, it
// starts no further calls.
func (w *webhook) deliver(ctx context.Context, poll []*kgo.Record) error {
	records, events, err := w.decode(ctx, poll)
	if err != nil {
		return err
	}
	if len(events) == 0 {
		return nil
	}
	var keys []sagastore.Key
	queues := map[sagastore.Key][]int{}
	for i, e := range events {
		k := sagastore.Key{Type: e.AggregateType, ID: e.AggregateID}
		queues[k] = append(queues[k], i)
		if len(queues[k]) == 1 {
			keys = append(keys, k)
		}
	}
	if err := w.cfg.Store.Outcomes.AwaitCommits(ctx, keys); err != nil {
		return err
	}
	d, err := loadDetails(ctx, w.cfg.Pool, w.cfg.Store, events)
	if err != nil {
		return err
	}
	if err := w.loadDelayed(ctx, records); err != nil {
		return err
	}
	var failed atomic.Bool
	var failures atomic.Int32
	var calls errgroup.Group
	calls.SetLimit(concurrency)
	for _, k := range keys {
		calls.Go(func() error {
			for _, i := range queues[k] {
				if failed.Load() {
					break
				}
				if err := w.sendOrDelay(ctx, records[i], d.outcome(events[i]), &failures); err != nil {
					failed.Store(true)
					return err
				}
			}
			return nil
		})
	}
	return calls.Wait()
}

// loadDelayed adds the aggregates of records that have stored delayed outcomes to w.delayed.
func (w *webhook) loadDelayed(ctx context.Context, records []*kgo.Record) error {
	keys := make([][]byte, len(records))
	for i, r := range records {
		keys[i] = r.Key
	}
	delayed, err := w.cfg.Store.Outcomes.DelayedAggregates(ctx, w.source.Aggregate, keys)
	for _, key := range delayed {
		w.delayed[string(key)] = true
	}
	return err
}

// sendOrDelay finishes a record by delivering its outcome or making it a dead letter. It returns an
// error if the whole service seems to be failing. failures counts consecutive failed calls.
func (w *webhook) sendOrDelay(ctx context.Context, r *kgo.Record, o *Outcome, failures *atomic.Int32) error {
	if w.isDelayed(r) {
		w.finish(r, w.delayedLetter(r, "waiting for an earlier outcome of its aggregate"))
		return nil
	}
	a, err := w.send(ctx, r, o)
	if err != nil {
		return err
	}
	if a.failure == nil {
		failures.Store(0)
		w.finish(r, a.letter)
		return nil
	}
	if o.missingKey != nil { // the service is not at fault, and other outcomes may not need the key
		w.finish(r, a.letter)
		return nil
	}
	if w.source.Removed { // its service may be gone for good, and an operator can dismiss only a dead letter
		w.finish(r, a.letter)
		return nil
	}
	if !a.sent || ctx.Err() != nil { // the outcome cannot be the cause
		return a.failure
	}
	w.finish(r, a.letter)
	w.throttle(a.pause)
	if failures.Add(1) >= maxFailures || a.pause > 0 {
		return a.failure
	}
	return nil
}

// delayedLetter returns the dead letter from which retryDelayed sends an outcome.
func (w *webhook) delayedLetter(r *kgo.Record, reason string) *sagastore.DeadLetter {
	letter := inbox.DeadLetter(r, reason)
	letter.Webhook = w.source.Aggregate
	return letter
}

// decode returns the records that have yet to be sent, and their events. It finishes all others.
func (w *webhook) decode(ctx context.Context, poll []*kgo.Record) (records []*kgo.Record, events []schemas.SagaEvent, err error) {
	for _, r := range poll {
		if _, finished := w.finished[inbox.PositionOf(r)]; finished {
			continue
		}
		e, letter, err := w.decodeRecord(ctx, r)
		if err != nil {
			return nil, nil, err
		}
		if e == nil {
			w.finish(r, letter)
			continue
		}
		records = append(records, r)
		events = append(events, *e)
	}
	return records, events, nil
}

// decodeRecord returns a record's event, or its dead letter if it is invalid, or neither if the
// record is not for this webhook.
func (w *webhook) decodeRecord(ctx context.Context, r *kgo.Record) (*schemas.SagaEvent, *sagastore.DeadLetter, error) {
	if r.Value == nil || w.predates(r) {
		return nil, nil, nil
	}
	message, err := w.cfg.Decoder.DecodeMessage(ctx, r.Value)
	if err != nil {
		_, unavailable := errors.AsType[*schemas.UnavailableError](err)
		if unavailable || ctx.Err() != nil {
			return nil, nil, err
		}
		return nil, inbox.DeadLetter(r, err.Error()), nil
	}
	e, ok := message.(*schemas.SagaEvent)
	switch {
	case !ok || e.AggregateType != w.source.Aggregate:
		return nil, nil, nil
	case recordID(r) == uuid.Nil:
		return nil, inbox.DeadLetter(r, "header id is missing or not a UUID"), nil
	}
	return e, nil, nil
}

// retriedStatuses are the 4xx statuses that do not reject the outcome.
var retriedStatuses = []int{
	http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusRequestTimeout, http.StatusTooManyRequests,
}

// expiredReason is the reason for the dead letter of an outcome whose saga no longer exists.
const expiredReason = "the outcome cannot be sent, because its saga has been deleted"

// attempt is the result of one attempt to deliver an outcome.
type attempt struct {
	// letter is nil if the outcome was delivered.
	letter *sagastore.DeadLetter
	// failure is set if the attempt must be repeated. sent then reports whether the service may have
	// seen the outcome, and pause is how long it asked not to be sent any outcome.
	failure error
	sent    bool
	pause   time.Duration
}

// send makes one attempt to deliver a record's outcome, which is nil if the saga no longer exists.
// It returns an error only if Ebb itself fails.
func (w *webhook) send(ctx context.Context, r *kgo.Record, o *Outcome) (a attempt, err error) {
	if o == nil {
		w.deliveries.WithLabelValues("expired").Inc()
		letter := inbox.DeadLetter(r, expiredReason)
		letter.Code = sagastore.DeadLetterExpiredOutcome
		return attempt{letter: letter}, nil
	}
	if o.missingKey != nil { // an outcome is delivered once, so the service would never get the response
		return attempt{letter: w.delayedLetter(r, o.missingKey.Error()), failure: o.missingKey}, nil
	}
	request := w.request
	request.Body, err = json.Marshal(o)
	if err != nil {
		return a, fmt.Errorf("encode outcome: %w", err)
	}
	if err := failpoint.HitIn("outcomes.before-send", w.source.Aggregate); err != nil {
		return a, err
	}
	x := w.sender.Send(ctx, httpcall.Attempt{Request: request, Key: recordID(r).String()})
	if err := failpoint.HitIn("outcomes.after-send", w.source.Aggregate); err != nil {
		return a, err
	}
	switch {
	case x.Status/100 == 2:
		w.deliveries.WithLabelValues("delivered").Inc()
		return a, nil
	case x.Status/100 == 4 && !slices.Contains(retriedStatuses, x.Status):
		w.cfg.Logger.ErrorContext(ctx, "webhook rejected an outcome", "source", w.source.Aggregate, "saga", o.SagaID, "status", x.Status)
		w.deliveries.WithLabelValues("rejected").Inc()
		a.letter = inbox.DeadLetter(r, fmt.Sprintf("webhook of source %s rejected the outcome with status %d", w.source.Aggregate, x.Status))
		return a, nil
	}
	w.deliveries.WithLabelValues("failed").Inc()
	failure := fmt.Errorf("webhook returned status %d", x.Status)
	if x.Err != nil {
		failure = x.Err
	}
	a = attempt{letter: w.delayedLetter(r, failure.Error()), failure: failure, sent: x.Sent}
	a.letter.RetryAfter = x.RetryAfter
	// Only these statuses describe the service as a whole. Any other may be caused by this outcome.
	if x.Status == http.StatusTooManyRequests || x.Status == http.StatusServiceUnavailable {
		a.pause = x.RetryAfter
	}
	return a, nil
}
