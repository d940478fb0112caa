package outcomes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Outcome is the state of one event's saga.
type Outcome struct {
	Aggregate string `json:"source"`
	ID        string `json:"aggregateId"`
	// EventID is the ID with which the service published the event.
	EventID   string `json:"eventId"`
	EventType string `json:"eventType"`
	EventKind string `json:"eventKind"`
	SagaID    string `json:"sagaId"`
	State     string `json:"state"`
	// Revision orders the outcomes of one saga. It is zero until the first one is published.
	Revision       int64 `json:"revision"`
	RequiresAction bool  `json:"requiresAction"`
	// Reason is why the saga requires operator action, or else why it is compensated.
	Reason     *string `json:"reason"`
	Canceled   bool    `json:"canceled"`
	RejectedBy *string `json:"rejectedBy"`
	// TimedOut reports whether the timeout of a pending step started the compensation.
	TimedOut bool `json:"timedOut"`
	// Kept reports whether a cancel followed a pivot and was not applied.
	Kept bool `json:"kept"`
	// GivenUp lists the destinations whose required call an operator has given up on.
	GivenUp []string `json:"givenUp"`
	// RemainingEffects lists the destinations at which an operator's skip has or may have left an
	// effect.
	RemainingEffects []string `json:"remainingEffects"`
	// Results has an entry for each destination in the saga's plan.
	Results map[string]Result `json:"results"`

	// missingKey is set if a response is withheld because this process lacks its encryption key.
	missingKey error
}

// Result is the result of one destination's step.
type Result struct {
	// State is the state of the step, or inspect.Undone.
	State string `json:"state"`
	// Reply is that of the original call, even if it has been undone.
	Reply
	// Undo is set if the step has been undone, and the undo's response has a body.
	Undo *Reply `json:"undo,omitempty"`
}

// Reply is what a destination has answered. At most one of the response fields is set.
type Reply struct {
	// Status is the HTTP status of the response, or zero if there is none.
	Status int `json:"status,omitempty"`
	// Response is the masked response if it is JSON, and ResponseText if it is not.
	Response     json.RawMessage `json:"response,omitempty"`
	ResponseText string          `json:"responseText,omitempty"`
	// ResponseWithheld is the reason the response could not be decrypted or masked.
	ResponseWithheld string `json:"responseWithheld,omitempty"`
}

// Of returns the current outcomes of an aggregate's events, oldest first. The list is empty if the
// aggregate has no sagas.
func Of(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, k sagastore.Key) ([]*Outcome, error) {
	states, err := store.Outcomes.SagaStates(ctx, k)
	if err != nil {
		return nil, err
	}
	if len(states) == 0 {
		return nil, nil
	}
	d, err := loadDetails(ctx, pool, store, states)
	if err != nil {
		return nil, err
	}
	var out []*Outcome
	for _, e := range states {
		if o := d.outcome(e); o != nil {
			out = append(out, o)
		}
	}
	return out, nil
}

// details holds the parts of outcomes that saga events lack.
type details struct {
	eventIDs  map[saga.ID]string
	responses map[inspect.StepResult]inspect.StepResponse
}

func loadDetails(ctx context.Context, pool *pgxpool.Pool, store *sagastore.Store, events []schemas.SagaEvent) (d details, err error) {
	ids := make([]saga.ID, len(events))
	for i, e := range events {
		ids[i] = saga.ID(e.SagaID)
	}
	// Responses are read first, so that a saga that is deleted concurrently has no outcome instead of an empty one.
	d.responses, err = inspect.StepResponses(ctx, pool, store, ids)
	if err != nil {
		return d, err
	}
	d.eventIDs = map[saga.ID]string{}
	var id [16]byte
	var published string
	// ForEachRow returns the error
	rows, _ := pool.Query(ctx, `SELECT id, coalesce(e.published_id, '') FROM ebb.sagas s LEFT JOIN ebb.events e USING (id)
		WHERE id = ANY ($1::uuid[])`, ids)
	if _, err := pgx.ForEachRow(rows, []any{&id, &published}, func() error {
		d.eventIDs[id] = cmp.Or(published, saga.ID(id).String())
		return nil
	}); err != nil {
		return d, fmt.Errorf("read event IDs: %w", err)
	}
	return d, nil
}

// outcome returns the outcome that an event reports, or nil if its saga no longer exists.
func (d details) outcome(e schemas.SagaEvent) *Outcome {
	id := saga.ID(e.SagaID)
	eventID, exists := d.eventIDs[id]
	if !exists {
		return nil
	}
	o := &Outcome{
		Aggregate: e.AggregateType, ID: e.AggregateID, EventID: eventID, EventType: e.BegunBy, EventKind: e.EventRole, SagaID: id.String(),
		State: e.State, Revision: e.Revision, RequiresAction: e.Attention != "", Reason: nullable(cmp.Or(e.Attention, e.Reason)),
		Canceled: e.Canceled, RejectedBy: nullable(e.RejectedBy), TimedOut: e.TimedOut, Kept: e.Kept,
		GivenUp: append([]string{}, e.GivenUp...), RemainingEffects: append([]string{}, e.RemainingEffects...), Results: map[string]Result{},
	}
	for _, step := range e.Destinations {
		if strings.HasPrefix(step.State, saga.Undo.String()) {
			continue
		}
		response := d.responses[inspect.StepResult{Saga: id, Destination: step.Name, State: step.State}]
		r := Result{State: step.State, Reply: o.replyOf(response)}
		if step.Undone {
			r.State = inspect.Undone
			undo := d.responses[inspect.StepResult{Saga: id, Destination: step.Name, State: inspect.Undone}]
			if len(undo.Body) > 0 || undo.Withheld != nil {
				r.Undo = new(o.replyOf(undo))
			}
		}
		o.Results[step.Name] = r
	}
	return o
}

// replyOf converts a response, and records in o if it is withheld for lack of a key.
func (o *Outcome) replyOf(response inspect.StepResponse) Reply {
	r := Reply{Status: response.Status}
	if response.Withheld != nil {
		r.ResponseWithheld = response.Withheld.Error()
	}
	if _, missing := errors.AsType[*keyring.KeyError](response.Withheld); missing {
		o.missingKey = response.Withheld
	}
	if utf8.Valid(response.Body) && json.Valid(response.Body) {
		r.Response = response.Body
	} else {
		r.ResponseText = string(response.Body)
	}
	return r
}

func nullable(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}
