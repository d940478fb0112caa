package consumers

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
)

// undoMethod is Undo, UndoByKey, FindUndo or PollUndo. Each may return an output of any type before its error. No
// interface can express that, so these methods are found and called by reflection.
type undoMethod struct {
	name string
	fn   reflect.Value // invalid if the handler does not implement the method
	// output is nil if the method returns only an error.
	output reflect.Type
	// mistake says why a method with the right name cannot be used.
	mistake error
}

// undoMethods holds the methods of a handler that make an undo or ask about one.
type undoMethods struct{ undo, byKey, find, poll undoMethod }

func undoMethodsOf[In, Out any](h Handler[In, Out]) undoMethods {
	return undoMethods{
		undo:  undoMethodOf[Undoer[In, Out]](h),
		byKey: undoMethodOf[KeyUndoer[In]](h),
		find:  undoMethodOf[UndoFinder[In, Out]](h),
		poll:  undoMethodOf[UndoPoller[In, Out]](h),
	}
}

// undoMethodOf returns the method of h that has the name and the parameters of Optional's.
func undoMethodOf[Optional any](h any) undoMethod {
	want := reflect.TypeFor[Optional]().Method(0)
	m := undoMethod{name: want.Name}
	fn := reflect.ValueOf(h).MethodByName(want.Name)
	if fn.IsValid() && addsOutput(fn.Type(), want.Type) {
		m.fn = fn
		m.output = fn.Type().Out(0)
		return m
	}
	m.mistake = checkMethod[Optional](h)
	if m.mistake == nil {
		m.fn = fn
	} else if fn.IsValid() {
		m.mistake = fmt.Errorf("%w, with or without an output before the error", m.mistake)
	}
	return m
}

// addsOutput reports whether a function is like plain, but returns an output before its error.
func addsOutput(fn, plain reflect.Type) bool {
	hasSameParameters := slices.Equal(slices.Collect(fn.Ins()), slices.Collect(plain.Ins()))
	return hasSameParameters && fn.NumOut() == 2 && fn.Out(1) == reflect.TypeFor[error]()
}

// implemented returns the methods that the handler has.
func (ms undoMethods) implemented() []undoMethod {
	all := []undoMethod{ms.undo, ms.byKey, ms.find, ms.poll}
	return slices.DeleteFunc(all, func(m undoMethod) bool { return !m.fn.IsValid() })
}

// output returns the type of the undo's output, or nil if it has none.
func (ms undoMethods) output() reflect.Type {
	methods := ms.implemented()
	if len(methods) == 0 {
		return nil
	}
	return methods[0].output
}

// check also requires the methods to agree on the output. Otherwise, a refund would lose its output whenever it is
// settled by a lookup or a poll.
func (ms undoMethods) check() error {
	errs := []error{ms.undo.mistake, ms.byKey.mistake, ms.find.mistake, ms.poll.mistake}
	methods := ms.implemented()
	for _, m := range methods {
		if m.output != methods[0].output {
			errs = append(errs, fmt.Errorf("methods %s and %s must return the same type of output, or none", methods[0].name, m.name))
		}
	}
	if output := ms.output(); output != nil {
		errs = append(errs, checkFields(output))
	}
	return errors.Join(errs...)
}

// adaptUndos sets the methods of adapted that concern an undo.
func adaptUndos[In, Out any](adapted *gocall.Handler, h Handler[In, Out]) {
	ms := undoMethodsOf(h)
	adapted.UndoOut = ms.output()
	adapted.Undo = adaptUndo[In, Out](ms.undo, encodeUndone)
	adapted.UndoByKey = adaptUndo[In, Out](ms.byKey, encodeUndone)
	adapted.FindUndo = adaptUndo[In, Out](ms.find, encodeFound[any])
	adapted.PollUndo = adaptUndo[In, Out](ms.poll, encodeFound[any])
}

// adaptUndo returns nil for a method that is not implemented. encode encodes the output of a success.
func adaptUndo[In, Out any](m undoMethod, encode func(output any, result error) ([]byte, error)) gocall.Func {
	if !m.fn.IsValid() {
		return nil
	}
	return func(ctx context.Context, c gocall.Call) ([]byte, error) {
		arguments, err := undoArguments[In, Out](ctx, c, m.fn.Type().NumIn())
		if err != nil {
			return nil, err
		}
		output, result := m.call(arguments)
		switch {
		case gocall.OutcomeOf(result) == saga.OutcomePending:
			return encodePendingUndo(c, output, result)
		case m.output == nil, result != nil:
			return nil, result
		}
		return encode(output, nil)
	}
}

// undoArguments returns the first count of the arguments that PollUndo takes. The other methods take a prefix of them.
func undoArguments[In, Out any](ctx context.Context, c gocall.Call, count int) ([]reflect.Value, error) {
	call, output, err := decodeUndoCall[In, Out](c)
	if err != nil {
		return nil, err
	}
	arguments := []reflect.Value{reflect.ValueOf(ctx), reflect.ValueOf(call), reflect.ValueOf(&output).Elem()}
	if count <= len(arguments) {
		return arguments[:count], nil
	}
	pending, err := decodePending[gocall.PendingUndo](c)
	if err != nil {
		return nil, err
	}
	return append(arguments, reflect.ValueOf(pending.ID)), nil
}

func (m undoMethod) call(arguments []reflect.Value) (output any, err error) {
	results := m.fn.Call(arguments)
	err, _ = reflect.TypeAssert[error](results[len(results)-1])
	if m.output == nil {
		return nil, err
	}
	pointer := reflect.New(m.output) // as for Do, MarshalJSON may have a pointer receiver
	pointer.Elem().Set(results[0])
	return pointer.Interface(), err
}

// encodeUndone encodes the output of an undo. It stores no empty one, which would read as a refund of nothing.
func encodeUndone(output any, result error) ([]byte, error) {
	if isEmpty(reflect.ValueOf(&output)) {
		return nil, result
	}
	return encodeOutput(output, result)
}

// encodePendingUndo encodes the ID of an undo that is pending. It is the argument of PendingUndo, or else the field
// "id" of the output. A poll that repeats neither keeps the ID that it has received.
func encodePendingUndo(c gocall.Call, output any, result error) ([]byte, error) {
	pending, _ := errors.AsType[*gocall.Error](result)
	id := pending.UndoID
	if id == "" && !isEmpty(reflect.ValueOf(&output)) {
		encoded, _ := encodeOutput(output, nil) // nil if it cannot be encoded
		id = render.NewResponse(0, nil, encoded).Value(config.RecordID)
	}
	if id == "" && c.Pending != nil {
		return c.Pending, result
	}
	return encodeOutput(gocall.PendingUndo{ID: id}, result)
}
