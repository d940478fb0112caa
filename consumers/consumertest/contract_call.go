package consumertest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/saga"
)

// request is a Do or an Undo, with what the destination file declares about it.
type request struct {
	gocall.Call
	dir      saga.Direction
	declared *config.Call
}

// newDo returns a Do for a new order. The order's ID is a number, in case the handler parses it.
func (k checker) newDo(input any) (request, error) {
	encoded, err := json.Marshal(input)
	if err != nil {
		return request{}, fmt.Errorf("encode input: %w", err)
	}
	event := gocall.Event{
		ID: uuid.NewString(), Type: k.file.EventTypes[0], CreatedAt: time.Now(),
		AggregateType: k.file.Aggregate, AggregateID: strconv.Itoa(int(rand.Int32())),
	}
	call := gocall.Call{Key: uuid.NewString(), Event: event, Input: encoded, Timeout: k.file.Timeout}
	return request{Call: call, dir: saga.Do, declared: k.file.Call(saga.Do, 0)}, nil
}

// newUndo returns the Undo of a Do that has returned output.
func (k checker) newUndo(do request, output []byte) request {
	undo := do.withNewKey()
	undo.dir = saga.Undo
	undo.declared = k.file.Undo(0)
	undo.UndoReason = saga.UndoReason{Cause: saga.CauseCanceled}
	undo.Output = output
	undo.ByKey = k.file.Rules.UndoByKey
	return undo
}

func (r request) withNewKey() request {
	r.Key = uuid.NewString()
	return r
}

// purpose is what a method does with a request.
type purpose string

const (
	send purpose = "Do"
	find purpose = "Find"
	poll purpose = "Poll"
)

// name returns the name of the handler's method for a purpose.
func (r request) name(p purpose) string {
	switch {
	case r.dir == saga.Do:
		return string(p)
	case p != send:
		return string(p) + "Undo"
	case r.ByKey:
		return "UndoByKey"
	}
	return "Undo"
}

// observation is the result of a method, with the values of Contract.Effects around it.
type observation struct {
	gocall.Result
	method        string
	before, after int
	// isAssumed is set if no method has returned the result.
	isAssumed bool
}

var notFound = observation{Result: gocall.Result{Result: saga.Result{Outcome: saga.OutcomeNotFound}}}

// String describes the result as the handler has returned it.
func (o observation) String() string {
	switch {
	case o.Outcome == saga.OutcomeNotFound:
		return "ErrNotFound"
	case o.Outcome == saga.OutcomePending:
		return strings.TrimSpace("ErrPending " + string(o.Output))
	case o.Reason != "":
		return fmt.Sprintf("the error %q", o.Reason)
	case o.Output == nil:
		return "nil"
	}
	return string(o.Output)
}

// matches reports whether o has the outcome of want, and its output if that is known.
func (o observation) matches(want observation) bool {
	return o.Outcome == want.Outcome && (want.Output == nil || want.isAssumed || bytes.Equal(o.Output, want.Output))
}

// invoke calls a method of a new handler.
func (k checker) invoke(ctx context.Context, p purpose, r request) (observation, error) {
	o := observation{method: r.name(p)}
	handler, err := k.newHandler()
	if err != nil {
		return o, err
	}
	o.before, err = k.readEffects()
	if err != nil {
		return o, err
	}
	caller := gocall.Caller{Handler: handler, Locks: gocall.NoLocks{}}
	switch {
	case p == find:
		o.Result = caller.Find(ctx, r.dir, r.Call)
	case p == poll:
		o.Result = caller.Poll(ctx, r.dir, r.Call)
	case r.dir == saga.Undo:
		o.Result = caller.Undo(ctx, r.Call)
	default:
		o.Result = caller.Do(ctx, r.Call)
	}
	if err := ctx.Err(); err != nil {
		return o, err
	}
	if o.Stack != nil {
		return o, fmt.Errorf("%s: %s\n%s", o.method, o.Reason, o.Stack)
	}
	o.after, err = k.readEffects()
	return o, err
}

func (k checker) newHandler() (gocall.Handler, error) {
	handlers, err := newHandlers(k.Register)
	if err != nil {
		return gocall.Handler{}, err
	}
	handler, ok := byDestination([]*config.Spec{k.file}, handlers)[k.file.Name]
	if !ok {
		return gocall.Handler{}, fmt.Errorf("consumertest: %s has the destination %s, but Register adds only %s",
			k.File, k.file.Name, strings.Join(namesOf(handlers), ", "))
	}
	return handler, nil
}

func (k checker) readEffects() (int, error) {
	if k.Effects == nil { // the handler only reads
		return 0, nil
	}
	effects, err := k.Effects()
	if err != nil {
		return 0, fmt.Errorf("call Contract.Effects: %w", err)
	}
	return effects, nil
}
