package outcomes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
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

// deliver sends the unfinished outcomes in a poll, in order per aggregate. After a failure, it
// starts no further calls.
func (w *webhook) deliver(ctx context.Context, poll []*kgo.Record) error {
	records, events, err := w.decode(ctx, poll)
	if err != nil || len(events) == 0 {
		return err
	}
	var keys []sagastore.Key
	queues := map[sagastore.Key][]int{}
	for i, e := range events {
		k := sagastore.Key{Type: e.AggregateType, ID: e.AggregateID}
		if queues[k] = append(queues[k], i); len(queues[k]) == 1 {
			keys = append(keys, k)
		}
	}
	if err := w.cfg.Store.AwaitCommits(ctx, keys); err != nil {
		return err
	}
	d, err := loadDetails(ctx, w.cfg.Pool, w.cfg.Store, events)
	if err != nil {
		return err
	}
	var failed atomic.Bool
	var calls errgroup.Group
	calls.SetLimit(concurrency)
	for _, k := range keys {
		calls.Go(func() error {
			for _, i := range queues[k] {
				if failed.Load() {
					break
				}
				if err := w.send(ctx, records[i], d.outcome(events[i])); err != nil {
					failed.Store(true)
					return err
				}
			}
			return nil
		})
	}
	return calls.Wait()
}

// decode returns the records that have yet to be sent, and their events. It finishes all others.
func (w *webhook) decode(ctx context.Context, poll []*kgo.Record) (records []*kgo.Record, events []schemas.SagaEvent, err error) {
	for _, r := range poll {
		if _, finished := w.finished[inbox.PositionOf(r)]; finished {
			continue
		}
		if r.Value == nil || w.predates(r) {
			w.finish(r, nil)
			continue
		}
		message, err := w.cfg.Decoder.DecodeMessage(ctx, r.Value)
		if _, unavailable := errors.AsType[*schemas.UnavailableError](err); unavailable || err != nil && ctx.Err() != nil {
			return nil, nil, err
		}
		switch e, ok := message.(*schemas.SagaEvent); {
		case err != nil:
			w.finish(r, inbox.DeadLetter(r, err.Error()))
		case !ok || e.AggregateType != w.source.Aggregate:
			w.finish(r, nil)
		case recordID(r) == uuid.Nil:
			w.finish(r, inbox.DeadLetter(r, "header id is missing or not a UUID"))
		default:
			records, events = append(records, r), append(events, *e)
		}
	}
	return records, events, nil
}

// outageStatuses are the 4xx statuses that describe the service rather than the outcome.
var outageStatuses = []int{
	http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusRequestTimeout, http.StatusTooManyRequests,
}

// send makes one attempt to deliver a record's outcome, which is nil if the saga no longer exists.
// It returns an error if the attempt must be retried.
func (w *webhook) send(ctx context.Context, r *kgo.Record, o *Outcome) (err error) {
	if o == nil {
		w.cfg.Logger.WarnContext(ctx, "dropped the outcome of an erased or purged saga",
			"source", w.source.Aggregate, "partition", r.Partition, "offset", r.Offset)
		w.deliveries.WithLabelValues("dropped").Inc()
		w.finish(r, nil)
		return nil
	}
	request := w.request
	if request.Body, err = json.Marshal(o); err != nil {
		return fmt.Errorf("encode outcome: %w", err)
	}
	if err := failpoint.HitIn("outcomes.before-send", w.source.Aggregate); err != nil {
		return err
	}
	x := w.sender.Send(ctx, httpcall.Attempt{Request: request, Key: recordID(r).String()})
	if err := failpoint.HitIn("outcomes.after-send", w.source.Aggregate); err != nil {
		return err
	}
	switch {
	case x.Status/100 == 2:
		w.deliveries.WithLabelValues("delivered").Inc()
		w.finish(r, nil)
		return nil
	case x.Status/100 == 4 && !slices.Contains(outageStatuses, x.Status):
		w.cfg.Logger.ErrorContext(ctx, "webhook rejected an outcome", "source", w.source.Aggregate, "saga", o.SagaID, "status", x.Status)
		w.deliveries.WithLabelValues("rejected").Inc()
		w.finish(r, inbox.DeadLetter(r, fmt.Sprintf("webhook of source %s rejected the outcome with status %d", w.source.Aggregate, x.Status)))
		return nil
	}
	w.deliveries.WithLabelValues("failed").Inc()
	w.throttle(x.RetryAfter)
	if x.Err != nil {
		return x.Err
	}
	return fmt.Errorf("webhook returned status %d", x.Status)
}
