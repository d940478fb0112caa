package consumers

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"

	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/saga"
)

// codecError reports a failure to convert an input or output. err may quote the value, but the summary does not.
func codecError(outcome saga.Outcome, summary string, err error) error {
	return classified(outcome, 0, fmt.Errorf("%s: %w", summary, err), summary)
}

// decode decodes data. Its error names the field, and parks the step. name is "input" or "output".
func decode[T any](name string, data []byte, value *T) error {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(value); err != nil {
		return codecError(saga.OutcomeParked, gocall.Misfit(name, data, reflect.TypeFor[T]()), err)
	}
	return nil
}

var errEmptyOutput = &gocall.Error{
	Outcome: saga.OutcomeUnknown, Summary: "empty output; return the record, or consumers.ErrNotFound if there is none",
}

// isEmpty reports whether v holds no data although its type could.
func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return v.IsNil() || isEmpty(v.Elem())
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	default:
		return v.IsZero() && v.Type().Size() > 0
	}
}

// decodeCall decodes the input of c. No method may receive a zero value in place of a required field, even if the input is
// older than that field: a refund would lack its currency.
func decodeCall[In any](c gocall.Call) (Call[In], error) {
	call := Call[In]{
		IdempotencyKey: c.Key,
		Event:          Event(c.Event),
		UndoReason:     UndoReason{Cause: Cause(c.UndoReason.Cause), RejectedBy: c.UndoReason.RejectedBy, Message: c.UndoReason.Message},
		Traceparent:    c.Traceparent,
	}
	err := gocall.RequireFields("input", c.Input, reflect.TypeFor[In]())
	if err != nil {
		return call, err
	}
	err = decode("input", c.Input, &call.Input)
	return call, err
}

// decodePendingCall decodes the arguments of Poll and Abort.
func decodePendingCall[In, Out any](c gocall.Call) (call Call[In], pending Out, err error) {
	call, err = decodeCall[In](c)
	if err != nil {
		return call, pending, err
	}
	pending, err = decodePending[Out](c)
	if err != nil {
		return call, pending, err
	}
	if isEmpty(reflect.ValueOf(&pending)) { // a poll for the ID "" could pass for a failed payment
		return call, pending, parked("the pending output is empty; return an output that identifies the work together with ErrPending")
	}
	return call, pending, nil
}

func decodePending[Out any](c gocall.Call) (pending Out, err error) {
	data, err := gocall.WithoutMasked(c.Pending, reflect.TypeFor[Out]())
	if err != nil {
		return pending, err
	}
	return decodeOutput[Out](data, c.OutputMayBePayload)
}

// decodeUndoCall decodes the arguments of Undo. The output of an undo by key is zero.
func decodeUndoCall[In, Out any](c gocall.Call) (call Call[In], output Out, err error) {
	call, err = decodeCall[In](c)
	if err != nil {
		return call, output, err
	}
	if c.ByKey {
		return call, output, nil
	}
	output, err = decodeOutput[Out](c.Output, c.OutputMayBePayload)
	if err != nil {
		return call, output, err
	}
	if c.OutputMayBePayload {
		err = gocall.RequireFields("output", c.Output, reflect.TypeFor[Out]())
	}
	return call, output, err
}

// decodeOutput decodes an output that another release of the handler, or an operator, may have stored. A renamed
// field or a typo must not reach Undo as a zero value.
func decodeOutput[Out any](data []byte, mayBePayload bool) (output Out, err error) {
	check := gocall.RejectRenamedOutput
	if mayBePayload {
		check = gocall.RejectForeignOutput
	}
	err = check(data, reflect.TypeFor[Out]())
	if err != nil {
		return output, err
	}
	err = decode("output", data, &output)
	if err != nil {
		return output, err
	}
	if v := reflect.ValueOf(output); v.Kind() == reflect.Pointer && v.IsNil() {
		return output, parked("the output is a nil pointer")
	}
	if isEmpty(reflect.ValueOf(&output)) && !encodesAs(&output, data) { // Do itself may return an empty output
		return output, parked("the output has none of the fields of its Go type")
	}
	return output, nil
}

func encodesAs(v any, data []byte) bool {
	encoded, _ := json.Marshal(v) // nil after an error
	return bytes.Equal(encoded, bytes.Join(bytes.Fields(data), nil))
}

func parked(reason string) error { return &gocall.Error{Outcome: saga.OutcomeParked, Summary: reason} }

// encodeOutput encodes what Do, Find or Poll has returned. A call whose output cannot be stored has still
// succeeded or become pending, and must not be retried.
func encodeOutput[Out any](output Out, result error) ([]byte, error) {
	outcome := gocall.OutcomeOf(result)
	if outcome != saga.OutcomeSucceeded && outcome != saga.OutcomePending {
		return nil, result
	}
	data, err := json.Marshal(&output)
	if len(data) > gocall.MaxValue {
		err = fmt.Errorf("%d bytes exceed the limit of %d", len(data), gocall.MaxValue)
	}
	if err != nil {
		return nil, codecError(outcome, "failed to encode output", err)
	}
	return data, result
}

// encodeFound is like encodeOutput, but does not take an empty output for a success, because that is how many
// clients report a missing record.
func encodeFound[Out any](output Out, result error) ([]byte, error) {
	data, err := encodeOutput(output, result)
	if result == nil && (isEmpty(reflect.ValueOf(&output)) || string(data) == "null") {
		return nil, errEmptyOutput
	}
	return data, err
}
