package sagastore

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

// UndecodedStep is a due step whose event could not be decoded at ingestion because of a problem
// with its schema, the schema registry or the payload. Until the event is decoded, the step waits
// and blocks the aggregate's later events at the destination.
type UndecodedStep struct {
	Saga      saga.ID
	Aggregate Key
	Dest      string
	Payload   []byte

	// SchemaID and Body are the result of decoding Payload, as in Event.
	SchemaID int
	Body     []byte
	// Reason explains why Body is nil.
	Reason string
	// Failure classifies the failure.
	Failure DecodeFailure
}

// DecodeFailure classifies a failure to decode an event.
type DecodeFailure uint8

// DecodeFailure values.
const (
	RegistryUnavailable DecodeFailure = iota // registry unavailable; retry as in a destination outage
	SchemaMissing                            // schema not registered; retry for schemaWait, then park
	InvalidBody                              // body does not match its schema; park
	TooLarge                                 // body exceeds a size limit; park
)

// schemaWait is how long a step waits for a missing schema to be registered. A step retried by an
// operator does not wait.
const schemaWait = 10 * time.Minute

const storeDecodedSQL = `UPDATE ebb.events SET body = $2, encrypted = $3, schema_id = $4, payload = NULL,
	(amount, currency, customer, search) = (SELECT $5::numeric, $6::text, $7::text, $8::text[] WHERE is_create)
WHERE id = $1 AND body IS NULL`

// StoreDecoded stores the results of decoding the steps' events. A step with a Body becomes
// claimable, unless its event proves to be a repeat. Any other step is retried later or parked, with its Reason.
func (in *Inbox) StoreDecoded(ctx context.Context, list []UndecodedStep) error {
	needs := make([]loadScope, len(list))
	for i, r := range list {
		needs[i] = scopeForSaga(r.Aggregate, r.Saga)
		if r.Body != nil && len(in.catalog.sourceSet().Get(r.Aggregate.Type).UniqueBy) > 0 {
			needs[i].from = wholeHistory // any later saga may prove to be a repeat
		}
	}
	return in.transact(ctx, "read", needs, func(u *unitOfWork) error {
		for _, r := range list {
			u.addScope(r.Dest)
			if r.Body == nil {
				u.postpone(r)
				continue
			}
			f := in.factsOf(r.Aggregate.Type, r.Body)
			if _, err := u.tx.Exec(ctx, storeDecodedSQL, pgtype.UUID{Bytes: r.Saga, Valid: true}, encryptEvent(in.cfg.Keyring, r.Body, r.Saga),
				!in.cfg.Keyring.IsZero(), r.SchemaID, f.amount, f.currency, f.customer, f.search); err != nil {
				return err
			}
			if err := u.compareDecoded(ctx, r.Aggregate, r.Saga, r.Body); err != nil {
				return err
			}
		}
		return nil
	})
}

// postpone records an attempt that could not start because its event could not be decoded.
func (u *unitOfWork) postpone(r UndecodedStep) {
	l := u.aggs[r.Aggregate]
	if l.err != nil {
		return
	}
	epoch, err := l.agg.Claim(u.env, r.Saga, r.Dest, saga.Do, "", u.env.Now)
	isEarly := errors.Is(err, saga.ErrEarly)
	if err != nil && !isEarly {
		return // changed by another process, or not ready
	}
	t := step(l.agg, r.Saga, r.Dest, saga.Do)
	hasWaited := t.FirstAttempt != 0 && u.env.Now.Sub(t.FirstAttempt) >= schemaWait
	outcome := saga.OutcomeNotSent
	code := saga.ReasonUnreadableEvent
	switch {
	case r.Failure == TooLarge:
		outcome = saga.OutcomeParked
		code = saga.ReasonEventTooLarge
	case r.Failure == InvalidBody, r.Failure == SchemaMissing && (t.SentByOperator || hasWaited):
		outcome = saga.OutcomeParked
	}
	result := saga.Result{Outcome: outcome, Code: code, Reason: "failed to decode event: " + r.Reason}
	if isEarly {
		l.agg.RecordUnsent(u.env, r.Saga, r.Dest, result)
		return
	}
	_ = l.agg.Record(u.env, r.Saga, r.Dest, saga.Do, epoch, result)
}
