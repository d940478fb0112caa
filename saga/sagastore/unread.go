package sagastore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/saga"
)

// Unread is a due step whose event has no body yet: it could not be read when its record came, because of its schema, the schema registry or
// the body itself. Until it can be read, the step waits, and with it the later events of its aggregate at the destination.
type Unread struct {
	Saga      saga.ID
	Aggregate Key
	Dest      string
	Payload   []byte

	// SchemaID and Body are the result of reading Payload, as in Event.
	SchemaID int
	Body     []byte
	// Reason is why there is no Body.
	Reason string
	// Fault says whose fault that is.
	Fault ReadFault
}

// ReadFault is the kind of reason why an event's body cannot be read.
type ReadFault uint8

// The kinds of faults.
const (
	RegistryAway  ReadFault = iota // the schema registry does not answer: the step is tried again as during an outage of its destination
	SchemaMissing                  // the registry does not have the schema: the step is tried again for schemaWait, and then parked
	BodyFaulty                     // the body does not have the form of its schema: the step is parked
)

// schemaWait is how long a step waits for a schema that the registry does not have. A step that an operator has retried does not wait.
const schemaWait = 10 * time.Minute

// StoreRead stores what became of reading the events of steps: a body, with which the step can be claimed, or the reason why the step is
// tried again later or parked.
func (s *Store) StoreRead(ctx context.Context, list []Unread) error {
	needs := make([]need, len(list))
	for i, r := range list {
		needs[i] = about(r.Aggregate, r.Saga)
	}
	return s.transact(ctx, "read", needs, func(u *unitOfWork) error {
		for _, r := range list {
			u.addScope(r.Dest)
			if r.Body == nil {
				u.postpone(r)
				continue
			}
			if _, err := u.tx.Exec(ctx, "UPDATE ebb.events SET body = $2, sealed = $3, schema_id = $4, payload = NULL WHERE id = $1 AND body IS NULL",
				pgtype.UUID{Bytes: r.Saga, Valid: true}, sealed(s.cfg.Ring, r.Body, r.Saga), !s.cfg.Ring.IsZero(), r.SchemaID); err != nil {
				return err
			}
		}
		return nil
	})
}

// postpone ends an attempt that could not begin, because there is nothing to make a request of.
func (u *unitOfWork) postpone(r Unread) {
	l := u.aggs[r.Aggregate]
	if l.err != nil {
		return
	}
	epoch, err := l.agg.Claim(u.env, r.Saga, r.Dest, saga.Do, "", u.env.Now)
	if err != nil {
		return // another process has moved it, or it has to wait
	}
	t := step(l.agg, r.Saga, r.Dest, saga.Do)
	class := saga.ClassNotSent
	if r.Fault == BodyFaulty || r.Fault == SchemaMissing && (t.ParkRefusal || u.env.Now.Sub(t.FirstAttempt) >= schemaWait) {
		class = saga.ClassParked
	}
	result := saga.Result{Class: class, Code: saga.ReasonUnreadableEvent, Reason: "its event cannot be read: " + r.Reason}
	_ = l.agg.Record(u.env, r.Saga, r.Dest, saga.Do, epoch, result)
}
