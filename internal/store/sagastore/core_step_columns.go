package sagastore

import "github.com/ebbline/ebb/internal/saga"

// stepColumns maps the fields of a saga.Step to the columns of ebb.steps. The statements that load, insert and update
// steps are built from it, and so are their rows.
//
// To store a new field, add a line here, a column to ebb.steps, and an attribute at the same position of a successor
// to the type ebb.step_row_2.
var stepColumns = columnList[saga.Step]{
	column("destination", asName, func(t *saga.Step) *string { return &t.Dest }),
	column("direction", asEnum(saga.ParseDirection), func(t *saga.Step) *saga.Direction { return &t.Dir }),
	column("state", asEnum(saga.ParseStepState), func(t *saga.Step) *saga.StepState { return &t.State }),
	column("doubt", asEnum(saga.ParseDoubt), func(t *saga.Step) *saga.Doubt { return &t.Doubt }),
	column("attempt", asInt, func(t *saga.Step) *int { return &t.Attempt }),
	column("requests", asInt, func(t *saga.Step) *int { return &t.Requests }),
	column("lookups", asInt, func(t *saga.Step) *int { return &t.Lookups }),
	column("epoch", asEpoch, func(t *saga.Step) *int64 { return &t.Epoch }),
	column("expired_leases", asInt, func(t *saga.Step) *int { return &t.ExpiredLeases }),
	column("credential", asName, func(t *saga.Step) *string { return &t.Credential }),
	column("since_epoch", asEpoch, func(t *saga.Step) *int64 { return &t.Since }),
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
	column("sent_by_operator", asBool, func(t *saga.Step) *bool { return &t.SentByOperator }),
	column("response_kind", asEnum(saga.ParseResponseKind), func(t *saga.Step) *saga.ResponseKind { return &t.Response.Kind }),
	column("response_epoch", asEpoch, func(t *saga.Step) *int64 { return &t.Response.Epoch }),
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
	column("not_before", asTime, func(t *saga.Step) *saga.Instant { return &t.NotBefore }),
	column("asleep", asBool, func(t *saga.Step) *bool { return &t.Asleep }),
	column("credential_changed", asBool, func(t *saga.Step) *bool { return &t.CredentialChanged }),
	column("completed_manually", asBool, func(t *saga.Step) *bool { return &t.CompletedManually }),
	column("set_aside", asBool, func(t *saga.Step) *bool { return &t.SetAside }),
	column("given_up", asBool, func(t *saga.Step) *bool { return &t.GivenUp }),
	column("effect_remains", asBool, func(t *saga.Step) *bool { return &t.EffectRemains }),
	column("effect_certain", asBool, func(t *saga.Step) *bool { return &t.EffectCertain }),
	column("sent_anyway", asBool, func(t *saga.Step) *bool { return &t.SentAnyway }),
	column("undone_by_redo", asBool, func(t *saga.Step) *bool { return &t.UndoneByRedo }),
	column("left_pending", asBool, func(t *saga.Step) *bool { return &t.LeftRequest }),
	column("sent_after_loss", asBool, func(t *saga.Step) *bool { return &t.SentAfterLoss }),
	column("address", asName, func(t *saga.Step) *string { return &t.Address }),
	column("address_changed", asBool, func(t *saga.Step) *bool { return &t.AddressChanged }),
	column("condition_version", asInt, func(t *saga.Step) *int { return &t.ConditionVersion }),
	column("redone_at", asTime, func(t *saga.Step) *saga.Instant { return &t.RedoneAt }),
}

// mutableStepColumns omits the destination and direction, which are part of the primary key.
var mutableStepColumns = stepColumns[2:]
