package sagastore

import (
	"fmt"
	"strings"

	"github.com/ebbline/ebb/saga"
)

// stepColumns maps the fields of a saga.Step to the columns of ebb.steps. The statements that load, insert and update
// steps are built from it, and so are their rows.
//
// To store a new field, add a line here, a column to ebb.steps, and an attribute at the same position of the type
// ebb.step_row.
var stepColumns = []stepColumn{
	column("destination", asName, func(t *saga.Step) *string { return &t.Dest }),
	column("direction", asEnum(saga.ParseDirection), func(t *saga.Step) *saga.Direction { return &t.Dir }),
	column("state", asEnum(saga.ParseStepState), func(t *saga.Step) *saga.StepState { return &t.State }),
	column("doubt", asEnum(saga.ParseDoubt), func(t *saga.Step) *saga.Doubt { return &t.Doubt }),
	column("attempt", asInt, func(t *saga.Step) *int { return &t.Attempt }),
	column("epoch", asBigint, func(t *saga.Step) *int64 { return &t.Epoch }),
	column("expired_leases", asInt, func(t *saga.Step) *int { return &t.ExpiredLeases }),
	column("credential", asName, func(t *saga.Step) *string { return &t.Credential }),
	column("since_epoch", asBigint, func(t *saga.Step) *int64 { return &t.Since }),
	column("worker", asText, func(t *saga.Step) *string { return &t.Worker }),
	column("lease_until", asTime, func(t *saga.Step) *saga.Instant { return &t.Lease }),
	column("looking_up", asBool, func(t *saga.Step) *bool { return &t.LookingUp }),
	column("sent_until", asTime, func(t *saga.Step) *saga.Instant { return &t.SentUntil }),
	column("next_attempt_at", asTime, func(t *saga.Step) *saga.Instant { return &t.Due }),
	column("first_attempt_at", asTime, func(t *saga.Step) *saga.Instant { return &t.FirstAttempt }),
	column("first_sent_at", asTime, func(t *saga.Step) *saga.Instant { return &t.FirstSent }),
	column("expect_by", asTime, func(t *saga.Step) *saga.Instant { return &t.ExpectBy }),
	column("seq", asBigint, func(t *saga.Step) *int64 { return &t.Seq }),
	column("spec_version", asInt, func(t *saga.Step) *int { return &t.SpecVersion }),
	column("superseded", asBool, func(t *saga.Step) *bool { return &t.Superseded }),
	column("park_rejection", asBool, func(t *saga.Step) *bool { return &t.ParkRejection }),
	column("response_kind", asEnum(saga.ParseResponseKind), func(t *saga.Step) *saga.ResponseKind { return &t.Response.Kind }),
	column("response_epoch", asBigint, func(t *saga.Step) *int64 { return &t.Response.Epoch }),
	column("abort", asEnum(saga.ParseAbort), func(t *saga.Step) *saga.Abort { return &t.Abort }),
	column("conflict", asEnum(saga.ParseConflict), func(t *saga.Step) *saga.Conflict { return &t.Conflict }),
	column("outage", asBool, func(t *saga.Step) *bool { return &t.Outage }),
	column("undo_by_key", asBool, func(t *saga.Step) *bool { return &t.UndoByKey }),
	column("undo_mode", asEnum(saga.ParseUndoMode), func(t *saga.Step) *saga.UndoMode { return &t.UndoMode }),
	column("resolution", asText, func(t *saga.Step) *string { return &t.Resolution }),
	column("reason", asText, func(t *saga.Step) *string { return &t.Reason }),
	column("reason_code", asCode, func(t *saga.Step) *saga.ReasonCode { return &t.Code }),
	column("reason_arg", asText, func(t *saga.Step) *string { return &t.CodeArg }),
	column("failure_code", asCode, func(t *saga.Step) *saga.ReasonCode { return &t.Failure.Code }),
	column("failure_status", asInt, func(t *saga.Step) *int { return &t.Failure.Status }),
	column("failure_name", asText, func(t *saga.Step) *string { return &t.Failure.Name }),
}

// mutableStepColumns omits the destination and direction, which are part of the primary key.
var mutableStepColumns = stepColumns[2:]

// stepColumn is a column of ebb.steps that holds a field of a saga.Step.
type stepColumn struct {
	name  string
	write func(*table, *saga.Step)
	read  func(*record, *saga.Step)
}

// column returns the column that stores the given field.
func column[T any](name string, as codec[T], field func(*saga.Step) *T) stepColumn {
	return stepColumn{
		name:  name,
		write: func(w *table, t *saga.Step) { as.write(w, *field(t)) },
		read:  func(r *record, t *saga.Step) { *field(t) = as.read(r) },
	}
}

// codec converts values of type T to and from PostgreSQL's binary format.
type codec[T any] struct {
	write func(*table, T)
	read  func(*record) T
}

var (
	asBool   = codec[bool]{(*table).bool, (*record).bool}
	asInt    = codec[int]{func(w *table, n int) { w.int32(int32(n)) }, (*record).int32}
	asBigint = codec[int64]{(*table).int64, (*record).int64}
	asTime   = codec[saga.Instant]{(*table).time, (*record).time}
	// asText sanitizes a string. asName is for one that needs no sanitizing.
	asText = codec[string]{(*table).text, (*record).text}
	asName = codec[string]{(*table).name, (*record).text}
	asCode = codec[saga.ReasonCode]{
		write: func(w *table, code saga.ReasonCode) { w.name(string(code)) },
		read:  func(r *record) saga.ReasonCode { return saga.ReasonCode(r.text()) },
	}
)

// asEnum stores a value by its name.
func asEnum[T fmt.Stringer](parse func(string) (T, error)) codec[T] {
	return codec[T]{
		write: func(w *table, v T) { w.name(v.String()) },
		read:  func(r *record) T { return parseEnum(r, parse) },
	}
}

// writeStep writes the values of stepColumns.
func writeStep(w *table, t *saga.Step) {
	for _, c := range stepColumns {
		c.write(w, t)
	}
}

// readStep reads the values of stepColumns. The step has no Rules.
func readStep(r *record) *saga.Step {
	t := &saga.Step{}
	for _, c := range stepColumns {
		c.read(r, t)
	}
	return t
}

// listColumns returns a list for an SQL statement, in which each column's name replaces the %s in pattern. For
// example, the pattern "t.%s" yields "t.destination, t.direction, …".
func listColumns(columns []stepColumn, pattern string) string {
	items := make([]string, len(columns))
	for i, c := range columns {
		items[i] = strings.ReplaceAll(pattern, "%s", c.name)
	}
	return strings.Join(items, ", ")
}
