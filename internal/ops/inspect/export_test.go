package inspect

import (
	"cmp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Twin is a rule that is stated in SQL, to select and count, and also in Go.
type Twin struct {
	// SQL is an expression over a saga s and its step t.
	SQL string
	// Go returns the same value. It is a bool or a string.
	Go func(v sagastore.SagaView, t sagastore.StepView) any
}

// redacting is a vocabulary by which the errors of the destination "once" are masked.
var redacting = explain.Vocabulary{RedactsSince: map[string]int{"once": 2}}

// TwinArgs are the arguments of the twins' SQL.
var TwinArgs = pgx.NamedArgs{"redacts_since": redactsSinceArg(redacting)}

// ofSaga returns a condition on the columns of ebb.sagas as one on s.
func ofSaga(condition string) string {
	return "(SELECT " + condition + " FROM ebb.sagas WHERE id = s.id)"
}

type (
	sagaView = sagastore.SagaView
	stepView = sagastore.StepView
)

// SagaTwins hold only in the states that the state machine reaches. The views must have whole aggregates.
var SagaTwins = map[string]Twin{
	"unfinished": {ofSaga(sagastore.UnfinishedSQL), func(v sagaView, _ stepView) any { return v.Unfinished() }},
	"open set": {
		ofSaga(strings.Join(openSagas.parts, " OR ")), func(v sagaView, _ stepView) any { return v.State.Open() || v.Reopened() },
	},
	"stopped set": {ofSaga(stoppedSagas.parts[0]), func(v sagaView, _ stepView) any { return explain.NeedsAttention(v) }},
	"remaining set": {
		ofSaga(remainingSagas.parts[0]), func(v sagaView, _ stepView) any { return len(v.RemainingEffects()) > 0 },
	},
	"repeat": {ofSaga(sagastore.RepeatSQL), func(v sagaView, _ stepView) any { return v.Kind == saga.Repeat }},
	"status": {statusSQL("s"), func(v sagaView, _ stepView) any { return string(v.Aggregate.Status(v.Env)) }},
	"lacking step": {
		"(SELECT " + LackingStepSQL + " FROM ebb.sagas o WHERE o.id = s.id)", func(_ sagaView, t stepView) any { return t.Lacking },
	},
}

// StepTwins hold for any values of a step's columns.
var StepTwins = map[string]Twin{
	"held":          {heldStep, func(_ sagaView, t stepView) any { return t.Held() }},
	"unsent notice": {UnsentNoticeSQL, func(_ sagaView, t stepView) any { return t.IsUnsentNotice() }},
	"whole event":   {WholeEventSQL, func(_ sagaView, t stepView) any { return t.Code.ParksWholeEvent() }},
	"effect remains": {
		"(t.saga_id, t.destination, t.direction) IN (SELECT saga_id, destination, direction FROM " + remainingSteps + ")",
		func(_ sagaView, t stepView) any { return t.EffectRemains },
	},
	"awaits Ebb": {
		"coalesce(" + awaitsEbb + ", false)",
		func(v sagaView, t stepView) any {
			failed := t.Outage || t.Failure.Code != "" || t.Failure.Status != 0
			return !t.Pending() || t.Due != 0 && t.Due <= v.Env.Now || t.Response.Kind == saga.Polled && failed
		},
	},
	"failure name": {failureNameSQL, func(_ sagaView, t stepView) any { return redacting.Mask(t.Failure, t.Dest, t.SpecVersion).Name }},
	"error": {
		errorSQL,
		func(_ sagaView, t stepView) any {
			return cmp.Or(explain.ErrorOf(redacting.Mask(t.Failure, t.Dest, t.SpecVersion)), explain.NoError)
		},
	},
}
