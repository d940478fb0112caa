package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// addRecord adds a record that is in no outbox. If it cannot be decoded, it is marked as unapplied.
func (r *Recovery) addRecord(ctx context.Context, h *history, rec *kgo.Record) error {
	meta, invalid := inbox.Read(rec)
	if invalid != "" || h.byID[meta.ID] != nil {
		return nil // a duplicate, or a non-outbox record that consumers dead-letter
	}
	e := &lostEvent{
		id: meta.ID, eventType: meta.Type, key: meta.Key, ofOrder: h.ofService(rec),
		subject: fmt.Sprintf("key %s at %s partition %d offset %d", meta.Key, rec.Topic, rec.Partition, rec.Offset),
	}
	h.all, h.byID[e.id] = append(h.all, e), e
	h.count(rec)
	err := r.decode(ctx, h, e, rec, meta.Version)
	if unavailable, ok := errors.AsType[*schemas.UnavailableError](err); ok {
		return unavailable
	}
	if err != nil {
		h.markUnapplied(e.id, "cannot decode record: "+err.Error())
	}
	return ctx.Err()
}

func (r *Recovery) decode(ctx context.Context, h *history, e *lostEvent, rec *kgo.Record, version int64) error {
	switch {
	case rec.Topic == r.ns.Topic(schemas.AggregateJournal):
		return h.addEntry(e, rec.Value)
	case h.ofService(rec) && !inContract(h.source.Aggregate, e.eventType):
		return nil // a custom event only needs its saga, which Recovery.sagas creates
	}
	message, err := r.cfg.Codec.DecodeMessage(ctx, rec.Value)
	if err != nil {
		return err
	}
	if r.ns.Topic(schemas.MessageOf(message).AggregateType) != rec.Topic {
		return fmt.Errorf("%s does not belong in this topic", message.EventType())
	}
	switch m := message.(type) {
	case *schemas.StepEvent:
		h.addStep(e, m)
	case *schemas.SagaEvent:
		for _, d := range m.Destinations {
			e.destinations = append(e.destinations, d.Name)
		}
		h.addSaga(e, publishedSaga(m))
	case *schemas.CompensationRequested:
		h.addSaga(e, saga.PublishedSaga{
			ID: saga.ID(m.SagaID), Kind: saga.CompensationRequested, Reason: m.Reason, Cause: m.Destination, FailedAt: saga.At(m.FailedAt),
		})
	default:
		h.addServiceEvent(e, message, version)
	}
	return nil
}

func inContract(aggregate, eventType string) bool {
	return slices.ContainsFunc(schemas.Messages(), func(m schemas.Message) bool {
		return m.AggregateType == aggregate && m.EventType == eventType
	})
}

func (h *history) addEntry(e *lostEvent, value []byte) error {
	entry, err := sagastore.ParseEntry(e.id, e.eventType, value)
	if err == nil {
		e.subject, h.journal, h.seq = entry.Subject, append(h.journal, entry), max(h.seq, entry.Seq)
		e.ofOrder = h.source != nil && entry.AggregateType() == h.source.Aggregate
	}
	return err
}

func (h *history) addServiceEvent(e *lostEvent, message schemas.Event, version int64) {
	e.subject = h.source.Aggregate + " " + e.key
	kind := sagastore.EventKindOf(h.source, e.eventType)
	h.service = append(h.service, serviceEvent{e, version, message, kind == saga.Create})
	if kind == saga.Create {
		h.created = append(h.created, uuid.UUID(e.id))
	}
	if m, ok := message.(interface{ Why() string }); ok && kind == saga.Canceling {
		k := sagastore.Key{Type: h.source.Aggregate, ID: e.key}
		h.cancels[k] = append(h.cancels[k], sagastore.Cancel{Event: e.id, Aggregate: k, Version: version, Reason: m.Why()})
	}
}

var stepKinds = map[string]saga.EmissionKind{
	schemas.EventStepSucceeded: saga.StepSucceeded, schemas.EventStepFailed: saga.StepFailed, schemas.EventStepUndone: saga.StepUndone,
}

func (h *history) addStep(e *lostEvent, m *schemas.StepEvent) {
	e.subject = fmt.Sprintf("order %s, destination %s, saga %s", e.key, m.Destination, m.SagaID)
	e.saga, e.destinations = saga.ID(m.SagaID), []string{m.Destination}
	step := sagastore.LostStep{
		PublishedStep: saga.PublishedStep{
			Saga: saga.ID(m.SagaID), Dest: m.Destination, Kind: stepKinds[m.Type], Seq: m.Seq, Reason: m.Reason, Since: m.Generation, Redo: m.Redo,
		},
		Event: e.id, SpecHash: m.SpecHash, Route: int(m.Route), Attempt: int(m.Attempt), Request: m.Request, Undo: m.UndoRequest,
	}
	if m.ResponseStatus != 0 || m.Response != nil {
		step.Response = &sagastore.Response{Status: int(m.ResponseStatus), Body: m.Response}
	}
	h.steps[step.Saga], h.seq = append(h.steps[step.Saga], step), max(h.seq, m.Seq)
}

var sagaKinds = map[string]saga.EmissionKind{
	schemas.EventSagaCompleted: saga.SagaCompleted, schemas.EventSagaCompensated: saga.SagaCompensated,
	schemas.EventSagaParked: saga.SagaParked, schemas.EventSagaResumed: saga.SagaResumed, schemas.EventSagaKept: saga.SagaKept,
}

func publishedSaga(m *schemas.SagaEvent) saga.PublishedSaga {
	p := saga.PublishedSaga{ID: saga.ID(m.SagaID), Kind: sagaKinds[m.Type], Revision: m.Revision, Reason: m.Reason}
	for _, d := range m.Destinations {
		if d.State == saga.Succeeded.String() {
			p.Succeeded = append(p.Succeeded, d.Name)
		}
	}
	return p
}

func (h *history) addSaga(e *lostEvent, p saga.PublishedSaga) {
	e.saga, e.subject = p.ID, fmt.Sprintf("order %s, saga %s", e.key, p.ID)
	h.sagas[p.ID] = append(h.sagas[p.ID], sagastore.LostSaga{PublishedSaga: p, Event: e.id})
}
