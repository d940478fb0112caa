package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/test/simulation/oracle"
)

// handler is a Go handler that calls the same API as a file would. It has every optional method, and its file decides
// which of them Ebb calls.
type handler struct {
	w           *world
	destination string
}

type handlerInput struct {
	Amount int    `json:"amount"`
	Parent string `json:"parent,omitempty"`
}

type handlerOutput struct {
	ID    string `json:"id"`
	State string `json:"state"`
}

type handlerCall = consumers.Call[handlerInput]

// newCaller registers a destination's handler through the public API, so that its values are encoded as in production.
func (w *world) newCaller(destination string) (*gocall.Caller, error) {
	client := consumers.NewClient(consumers.Config{})
	consumers.Add(client, destination, handler{w, destination})
	handlers, err := host.HandlersOf(client)
	if err != nil {
		return nil, err
	}
	return &gocall.Caller{Handler: handlers.ByName[destination], Locks: gocall.NoLocks{}}, nil
}

func (h handler) Do(_ context.Context, call handlerCall) (handlerOutput, error) {
	return h.send("request", "/records", call)
}

func (h handler) Find(_ context.Context, call handlerCall) (handlerOutput, error) {
	return h.send("lookup", "/search/"+call.IdempotencyKey, call)
}

func (h handler) Poll(_ context.Context, call handlerCall, pending handlerOutput) (handlerOutput, error) {
	return h.send("poll", "/records/"+pending.ID, call)
}

func (h handler) Abort(_ context.Context, call handlerCall, pending handlerOutput) error {
	_, err := h.send("abort", "/abort/"+pending.ID, call)
	return err
}

func (h handler) Undo(_ context.Context, call handlerCall, output handlerOutput) error {
	return h.sendUndo("undo", "/undo/"+output.ID, call)
}

func (h handler) UndoByKey(_ context.Context, call handlerCall) error {
	return h.sendUndo("undo", "/undo-event/"+call.Event.ID, call)
}

func (h handler) FindUndo(_ context.Context, call handlerCall, _ handlerOutput) error {
	return h.sendUndo("undo.lookup", "/search/"+call.IdempotencyKey, call)
}

func (h handler) PollUndo(_ context.Context, call handlerCall, _ handlerOutput, id string) error {
	return h.sendUndo("undo.poll", "/records/"+id, call)
}

func (h handler) sendUndo(kind, url string, call handlerCall) error {
	call.Input = handlerInput{} // an undo has no parent
	undo, err := h.send(kind, url, call)
	if errors.Is(err, consumers.ErrPending) {
		return consumers.PendingUndo(undo.ID)
	}
	return err
}

// send makes a request of one of config.CallKinds, and returns the record in its response.
func (h handler) send(kind, url string, call handlerCall) (handlerOutput, error) {
	input, _ := json.Marshal(call.Input) // a number and a string
	response := h.w.respond(kind, httpcall.Attempt{Key: call.IdempotencyKey, Request: render.Request{URL: url, Body: input}})
	if err := failureOf(response); err != nil {
		return handlerOutput{}, err
	}
	var body struct {
		handlerOutput
		Data []handlerOutput `json:"data"`
	}
	if err := json.Unmarshal(response.Body, &body); err != nil {
		return handlerOutput{}, err
	}
	switch {
	case body.Data == nil:
		return body.handlerOutput, h.resultOf(body.State)
	case len(body.Data) == 0:
		return handlerOutput{}, consumers.ErrNotFound
	}
	return body.Data[0], h.resultOf(body.Data[0].State)
}

// failureOf returns the error for a response without a record, or nil.
func failureOf(response config.SampleResponse) error {
	status := fmt.Errorf("status %d", response.Status)
	switch {
	case response.Failure == config.ConnectionRefused:
		return consumers.Unavailable(errors.New("connection refused"))
	case response.Failure == config.ConnectionClosed:
		return errors.New("connection closed")
	case response.Failure == config.ResponseTimedOut:
		return context.DeadlineExceeded
	case response.Status == http.StatusForbidden:
		return consumers.Misconfigured(status)
	case response.Status == http.StatusTooManyRequests:
		return consumers.RetryAfter(0, status)
	case response.Status == http.StatusInternalServerError:
		return status
	}
	return nil
}

// resultOf returns the error for the state of a record. A correction changes this code, and not the file.
func (h handler) resultOf(state string) error {
	switch {
	case state == oracle.Done, state == "finished" && h.w.project.Destination(h.destination).Corrected:
		return nil
	case state == oracle.Pending:
		return consumers.ErrPending
	case state == oracle.Declined:
		return consumers.Reject(errors.New(state))
	}
	return errors.New("unknown state " + state)
}
