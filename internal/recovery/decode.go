package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// addRecord adds a record that is in no outbox. If it cannot be decoded, it is marked as unapplied.
func (r *Recovery) addRecord(ctx context.Context, h *history, rec *kgo.Record) error {
	meta, invalid := inbox.Read(rec)
	if invalid != "" || h.byID[meta.ID] != nil {
		return nil // a duplicate, or a non-outbox record that consumers dead-letter
	}
	e := &lostEvent{
		id: meta.ID, eventType: meta.Type, key: meta.Key,
		subject: fmt.Sprintf("key %s at %s partition %d offset %d", meta.Key, rec.Topic, rec.Partition, rec.Offset),
	}
	h.all = append(h.all, e)
	h.byID[e.id] = e
	h.count(rec)
	err := r.decode(ctx, h, e, rec)
	if unavailable, ok := errors.AsType[*schemas.UnavailableError](err); ok {
		return unavailable
	}
	if err != nil {
		h.markUnapplied(e.id, "cannot decode record: "+err.Error())
	}
	return ctx.Err()
}

func (r *Recovery) decode(ctx context.Context, h *history, e *lostEvent, rec *kgo.Record) error {
	if rec.Topic == r.cfg.Namespace.Topic(schemas.AggregateJournal) {
		return h.addEntry(e, rec.Value)
	}
	message, err := r.cfg.Codec.DecodeMessage(ctx, rec.Value)
	if err != nil {
		return err
	}
	if r.cfg.Namespace.Topic(schemas.OwnEvents().MessageOf(message).AggregateType) != rec.Topic {
		return fmt.Errorf("%s does not belong in this topic", message.EventType())
	}
	switch m := message.(type) {
	case *schemas.StepEvent:
		h.addStep(e, m)
	case *schemas.SagaEvent:
		h.addSaga(e, publishedSaga(m))
	case *schemas.CompensationRequested:
		h.addSaga(e, saga.PublishedSaga{
			ID: saga.ID(m.SagaID), Kind: saga.CompensationRequested, Reason: m.Reason, Cause: m.Destination, FailedAt: saga.At(m.FailedAt),
			TimedOut: m.Outcome == saga.OutcomePending.String(),
		})
	}
	return nil
}

func (h *history) addEntry(e *lostEvent, value []byte) error {
	entry, err := sagastore.ParseEntry(e.id, e.eventType, value)
	if err != nil {
		return err
	}
	e.subject = entry.Subject
	h.journal = append(h.journal, entry)
	h.seq = max(h.seq, entry.Seq)
	return nil
}

var stepKinds = map[string]saga.EmissionKind{
	schemas.EventStepSucceeded: saga.StepSucceeded, schemas.EventStepFailed: saga.StepFailed, schemas.EventStepUndone: saga.StepUndone,
}

func (h *history) addStep(e *lostEvent, m *schemas.StepEvent) {
	e.source = m.AggregateType
	e.subject = fmt.Sprintf("%s %s, destination %s, saga %s", m.AggregateType, e.key, m.Destination, m.SagaID)
	step := sagastore.LostStep{
		PublishedStep: saga.PublishedStep{
			Saga: saga.ID(m.SagaID), Dest: m.Destination, Kind: stepKinds[m.Type], Seq: m.Seq, Reason: m.Reason, Since: m.Generation, Redo: m.Redo,
		},
		Event: e.id, SpecHash: m.SpecHash, Route: int(m.Route), Attempt: int(m.Attempt), Request: m.Request, Undo: m.UndoRequest,
	}
	if m.ResponseStatus != 0 || m.Response != nil {
		step.Response = &sagastore.Response{Status: int(m.ResponseStatus), Body: m.Response}
	}
	h.steps[step.Saga] = append(h.steps[step.Saga], step)
	h.seq = max(h.seq, m.Seq)
}

var sagaKinds = map[string]saga.EmissionKind{
	schemas.EventSagaCompleted: saga.SagaCompleted, schemas.EventSagaCompensated: saga.SagaCompensated,
	schemas.EventSagaParked: saga.SagaParked, schemas.EventSagaResumed: saga.SagaResumed, schemas.EventSagaKept: saga.SagaKept,
	schemas.EventSagaPending: saga.SagaPending, schemas.EventSagaPartiallyCompleted: saga.SagaCompleted,
}

func publishedSaga(m *schemas.SagaEvent) saga.PublishedSaga {
	p := saga.PublishedSaga{ID: saga.ID(m.SagaID), Kind: sagaKinds[m.Type], Revision: m.Revision, Reason: m.Reason, GivenUp: m.GivenUp}
	p.TimedOut = m.TimedOut && p.Kind == saga.SagaCompensated // other events may have another reason
	for _, d := range m.Destinations {
		if d.State == saga.Succeeded.String() {
			p.Succeeded = append(p.Succeeded, d.Name)
		}
	}
	return p
}

func (h *history) addSaga(e *lostEvent, p saga.PublishedSaga) {
	e.subject = fmt.Sprintf("aggregate %s, saga %s", e.key, p.ID)
	h.sagas[p.ID] = append(h.sagas[p.ID], sagastore.LostSaga{PublishedSaga: p, Event: e.id})
}
