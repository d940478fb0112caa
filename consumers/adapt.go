package consumers

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/saga"
)

// adapt converts a typed handler to one that takes and returns JSON.
func adapt[In, Out any](h Handler[In, Out]) gocall.Handler {
	adapted := gocall.Handler{In: reflect.TypeFor[In](), Out: reflect.TypeFor[Out](), Do: adaptDo(h)}
	if finder, ok := h.(Finder[In, Out]); ok {
		adapted.Find = adaptFind(finder)
	}
	if poller, ok := h.(Poller[In, Out]); ok {
		adapted.Poll = adaptPoll(poller)
	}
	if aborter, ok := h.(Aborter[In, Out]); ok {
		adapted.Abort = adaptAbort(aborter)
	}
	adaptUndos(&adapted, h)
	return adapted
}

func adaptDo[In, Out any](h Handler[In, Out]) gocall.Func {
	return func(ctx context.Context, c gocall.Call) ([]byte, error) {
		call, err := decodeCall[In](c)
		if err != nil {
			return nil, err
		}
		return encodeOutput(h.Do(ctx, call))
	}
}

func adaptFind[In, Out any](h Finder[In, Out]) gocall.Func {
	return func(ctx context.Context, c gocall.Call) ([]byte, error) {
		call, err := decodeCall[In](c)
		if err != nil {
			return nil, err
		}
		return encodeFound(h.Find(ctx, call))
	}
}

func adaptPoll[In, Out any](h Poller[In, Out]) gocall.Func {
	return func(ctx context.Context, c gocall.Call) ([]byte, error) {
		call, pending, err := decodePendingCall[In, Out](c)
		if err != nil {
			return nil, err
		}
		output, result := h.Poll(ctx, call, pending)
		if gocall.OutcomeOf(result) == saga.OutcomePending && isEmpty(reflect.ValueOf(&output)) {
			return c.Pending, result // outcomes show the latest pending output, which may hold a payment link
		}
		return encodeFound(output, result)
	}
}

func adaptAbort[In, Out any](h Aborter[In, Out]) gocall.Func {
	return func(ctx context.Context, c gocall.Call) ([]byte, error) {
		call, pending, err := decodePendingCall[In, Out](c)
		if err != nil {
			return nil, err
		}
		return nil, h.Abort(ctx, call, pending)
	}
}

// checkHandler reports the mistakes in a handler's declaration that compile, but would be ignored silently.
func checkHandler[In, Out any](h Handler[In, Out]) error {
	return errors.Join(
		checkFields(reflect.TypeFor[In]()),
		checkFields(reflect.TypeFor[Out]()),
		checkMethod[Finder[In, Out]](h),
		checkMethod[Poller[In, Out]](h),
		checkMethod[Aborter[In, Out]](h),
		undoMethodsOf(h).check(),
	)
}

func checkFields(t reflect.Type) error {
	if gocall.HasOnlyHiddenFields(t) {
		return fmt.Errorf("%s has no exported fields", t)
	}
	return nil
}

// checkMethod rejects a handler that has a method with the name of Optional's, but does not implement Optional.
func checkMethod[Optional any](h any) error {
	want := reflect.TypeFor[Optional]().Method(0)
	t := reflect.TypeOf(h)
	_, isImplemented := h.(Optional)
	_, hasName := t.MethodByName(want.Name)
	_, pointerHasName := reflect.PointerTo(t).MethodByName(want.Name)
	switch {
	case isImplemented:
		return nil
	case hasName:
		return fmt.Errorf("method %s must be %s", want.Name, want.Type)
	case pointerHasName:
		return fmt.Errorf("method %s has a pointer receiver, so pass a *%s", want.Name, t)
	}
	return nil
}
