package sagastore

import "github.com/ebbline/ebb/internal/saga"

// sagaColumns maps the fields of a saga.Saga to the columns of ebb.sagas, as stepColumns does for a step.
//
// To store a new field, add a line at the end, a column to ebb.sagas, and an attribute at the end of the type
// ebb.saga_row.
var sagaColumns = columnList[saga.Saga]{
	column("id", asID, func(s *saga.Saga) *saga.ID { return &s.ID }),
	column("event_type", asText, func(s *saga.Saga) *string { return &s.EventType }),
	column("kind", asEnum(saga.ParseEventKind), func(s *saga.Saga) *saga.EventKind { return &s.Kind }),
	column("aggregate_version", asBigint, func(s *saga.Saga) *int64 { return &s.Version }),
	column("state", asEnum(saga.ParseState), func(s *saga.Saga) *saga.State { return &s.State }),
	column("revision", asBigint, func(s *saga.Saga) *int64 { return &s.Revision }),
	column("attention", asText, func(s *saga.Saga) *string { return &s.Attention }),
	column("reason", asText, func(s *saga.Saga) *string { return &s.Reason }),
	column("cancel_limit", asBigint, func(s *saga.Saga) *int64 { return &s.CancelLimit }),
	column("failing_since", asTime, func(s *saga.Saga) *saga.Instant { return &s.FailingSince }),
	column("cause", asText, func(s *saga.Saga) *string { return &s.Cause }),
	column("pending_decision", asText, func(s *saga.Saga) *string { return &s.PendingDecision }),
	column("pivot_cancel_limit", asBigint, func(s *saga.Saga) *int64 { return &s.PivotCancelLimit }),
	column("lost_from", asTime, func(s *saga.Saga) *saga.Instant { return &s.LostFrom }),
	column("lost_until", asTime, func(s *saga.Saga) *saga.Instant { return &s.LostUntil }),
	column("timed_out", asBool, func(s *saga.Saga) *bool { return &s.TimedOut }),
	column("failed_with_create", asBool, func(s *saga.Saga) *bool { return &s.FailedWithCreate }),
	column("outlives_create", asBool, func(s *saga.Saga) *bool { return &s.OutlivesCreate }),
	column("canceled_by_operator", asBool, func(s *saga.Saga) *bool { return &s.CanceledByOperator }),
	column("pivot_cancel_by_operator", asBool, func(s *saga.Saga) *bool { return &s.PivotCancelByOperator }),
	column("canceled_before_pivot_due", asBool, func(s *saga.Saga) *bool { return &s.CanceledBeforePivotDue }),
}

// mutableSagaColumns omits the four columns that describe the saga's event. Of those, only the kind can change, and
// unitOfWork.saveKind writes it.
var mutableSagaColumns = sagaColumns[4:]
