package sagastore

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

// callData holds the call data that is published with a step event.
type callData struct {
	specHash string
	status   int
	request  []byte
	response []byte
	undo     []byte
	route    int
}

// maxEventBody is the maximum size of a request or response in a step event. A larger body is
// replaced by its hash and remains available in ebb.calls.
const maxEventBody = 64 << 10

// maxEventBodies is the room for the three bodies of a step event. JSON has them in base64, and 32 KiB are left for the rest.
const maxEventBodies = (outbox.MaxPayload - 32<<10) / 4 * 3

// maxEventUndo is the maximum size of an undo request in a step event. A rebuilt saga store needs the request to compensate,
// so a larger one is published in a checkpoint.
//
// Without the request, a recovery would have to render the undo again, possibly with a later
// release.
const maxEventUndo = maxEventBodies - 2*maxEventBody

// event returns the outbox row for an emission. It is keyed by aggregate ID so that consumers read
// the events in order.
func (u *unitOfWork) event(ctx context.Context, k Key, e saga.Emission) (outbox.Event, error) {
	var body schemas.Event
	switch e.Kind {
	case saga.SagaCompleted, saga.SagaCompensated, saga.SagaParked, saga.SagaResumed, saga.SagaKept, saga.SagaPending:
		body = sagaEvent(k, e)
	case saga.StepSucceeded, saga.StepFailed, saga.StepUndone:
		body = u.stepEvent(k, e)
	case saga.CompensationRequested:
		body = schemas.CompensationRequested{
			SagaID: uuid.UUID(e.Saga.ID), AggregateID: k.ID, Destination: e.Step.Dest, Outcome: e.Outcome.String(),
			Reason: sanitize(e.Saga.Reason), FailedAt: u.env.Now.Time(),
		}
	default:
		return outbox.Event{}, fmt.Errorf("emission of kind %s has no event type", e.Kind)
	}
	payload, err := u.store.cfg.Encoder.Encode(ctx, body)
	if err != nil {
		return outbox.Event{}, fmt.Errorf("encode %s of saga %s: %w", e.Kind, e.Saga.ID, err)
	}
	m := schemas.OwnEvents().MessageOf(body)
	return outbox.Event{
		ID: u.nextID(), AggregateType: m.AggregateType, AggregateID: k.ID, Type: m.EventType, Payload: payload,
		Version: e.Saga.Version, SchemaVersion: schemas.Version,
	}, nil
}

// nextID returns a new event ID. It is a UUIDv7 based on the database time, so the row lands in the
// correct partition. Within a transaction, IDs increase in event order.
func (u *unitOfWork) nextID() uuid.UUID {
	var id uuid.UUID
	us := int64(u.env.Now) + u.emitted
	u.emitted++
	binary.BigEndian.PutUint64(id[:8], uint64(us/1000)<<16|0x7000|uint64(us%1000*4096/1000))
	binary.BigEndian.PutUint64(id[8:], rand.Uint64()&0x3fff_ffff_ffff_ffff|0x8000_0000_0000_0000)
	return id
}

// EmittedAt returns the database time, to the microsecond, in the ID of one of the store's events.
func EmittedAt(id uuid.UUID) time.Time {
	head := binary.BigEndian.Uint64(id[:8])
	return time.UnixMicro(int64(head>>16*1000 + (head&0xfff*1000+4095)/4096))
}

func sagaEvent(k Key, e saga.Emission) schemas.SagaEvent {
	out := schemas.SagaEvent{
		Type: sagaEventType(e), SagaID: uuid.UUID(e.Saga.ID), AggregateID: k.ID, BegunBy: e.Saga.EventType, EventRole: e.Saga.Kind.String(),
		Revision: e.Saga.Revision, Reason: sanitize(reasonOf(e)), Destinations: []schemas.DestinationState{},
		AggregateType: k.Type, Attention: sanitize(e.Saga.Attention), Canceled: e.Saga.Canceled(),
		State: e.Saga.ReportedState(), RemainingEffects: e.Saga.RemainingEffects(), TimedOut: e.Saga.TimedOut, Kept: e.Saga.Kept(),
		GivenUp: e.Saga.GivenUp(),
	}
	if !e.Saga.TimedOut {
		out.RejectedBy = e.Saga.Cause
	}
	for _, t := range e.Saga.Steps {
		state := t.State.String()
		if t.ResultUnknown() {
			state = saga.OutcomeUnknown.String() // ABANDONED would say that it had no effect
		}
		if t.InProgress() {
			state = saga.OutcomePending.String()
		}
		if t.Dir == saga.Undo {
			state = "undo " + state
		}
		out.Destinations = append(out.Destinations,
			schemas.DestinationState{Name: t.Dest, State: state, Reason: sanitize(t.Reason), Undone: e.Saga.Undone(t)})
	}
	return out
}

// sagaEventType returns the event type of a saga's emission. A partial completion has its own, because readers
// switch on the type, and would take SagaCompleted for a paid order.
func sagaEventType(e saga.Emission) string {
	if e.Kind == saga.SagaCompleted && e.Saga.ReportedState() == saga.PartiallyCompleted {
		return schemas.EventSagaPartiallyCompleted
	}
	return e.Kind.String()
}

func reasonOf(e saga.Emission) string {
	if e.Kind == saga.SagaParked {
		return e.Saga.Attention
	}
	return e.Saga.Reason
}

func (u *unitOfWork) stepEvent(k Key, e saga.Emission) schemas.StepEvent {
	ev := u.callData[stepKey{e.Saga.ID, e.Step.Dest, e.Step.Dir}]
	out := schemas.StepEvent{
		Type: e.Kind.String(), SagaID: uuid.UUID(e.Saga.ID), AggregateID: k.ID, Destination: e.Step.Dest,
		Direction: e.Step.Dir.String(), Seq: e.Step.Seq,
		Attempt: int32(e.Step.Attempt), SpecHash: shortHash(ev.specHash), ResponseStatus: int32(ev.status),
		Generation: e.Step.Since, Route: int32(ev.route), Redo: e.Redo(), AggregateType: k.Type,
	}
	var notes []string
	if e.Step.Reason != "" {
		notes = append(notes, sanitize(e.Step.Reason))
	}
	request, notes := limitBody("request", ev.request, notes)
	response, notes := limitBody("response", ev.response, notes)
	out.Request = u.encryptBody(request, e.Saga.ID)
	out.Response = u.encryptBody(response, e.Saga.ID)
	if len(ev.undo) <= maxEventUndo {
		out.UndoRequest = u.encryptBody(ev.undo, e.Saga.ID)
	}
	out.Reason = strings.Join(notes, "; ")
	return out
}

// shortHash returns the part of a version's hash that step events carry. It only has to tell a destination's versions apart.
func shortHash(hash string) string {
	const digits = 12
	return hash[:min(len(hash), digits)]
}

// limitBody returns body if it fits in an event. Otherwise it returns nil and appends a note with
// the body's hash.
func limitBody(what string, body []byte, notes []string) ([]byte, []string) {
	if len(body) <= maxEventBody {
		return body, notes
	}
	return nil, append(notes, fmt.Sprintf("%s (%d bytes, sha256 %x) is stored in ebb.calls", what, len(body), sha256.Sum256(body)))
}
