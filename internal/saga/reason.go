package saga

import (
	"cmp"
	"slices"
)

// ReasonCode classifies a step's Reason or its Failure. Logic and headlines depend on the code,
// never on the text, which is a detail for operators and may change. An operator may also have
// written the text, and an erasure removes it.
//
// The values are stored in the database and in journal checkpoints. Step events have no code field,
// because the code of a terminal step comes with a checkpoint, or follows from the order of the
// events.
type ReasonCode string

const (
	// ReasonRejected marks a step that is parked with a definitive rejection. For a do step,
	// CodeArg is the destination's reason.
	ReasonRejected ReasonCode = "rejected"
	// ReasonHeld is like ReasonRejected for a rejection or timeout that a compensation hold keeps
	// from compensating its saga.
	ReasonHeld ReasonCode = "held"
	// ReasonRejectedResend marks a parked step that stays in doubt despite a rejection.
	ReasonRejectedResend ReasonCode = "rejected_resend"
	// ReasonCanceledFirst marks a parked step of a create that arrived after a cancel which
	// canceled no create.
	ReasonCanceledFirst ReasonCode = "canceled_first"
	// ReasonCreateCompensated marks a step whose create has been compensated. It is parked if its
	// call may be owed, and abandoned if its event arrived afterward. It also parks an owed call
	// that runs after another undone event.
	ReasonCreateCompensated ReasonCode = "create_compensated"
	// ReasonRepeated marks a skipped step of a [Repeat].
	ReasonRepeated ReasonCode = "repeated"
	// ReasonSkippedByCondition marks a do step that is skipped because its condition was false, or
	// because none of its routes matched.
	ReasonSkippedByCondition ReasonCode = "skipped_by_condition"
	// ReasonUncompared marks a parked step of an event that may or may not be a [Repeat].
	ReasonUncompared ReasonCode = "uncompared"
	// ReasonExtraCreate marks a parked step of a saga that is or was an [ExtraCreate].
	ReasonExtraCreate ReasonCode = "extra_create"
	// ReasonAfterPartialUndo marks a parked step of a create that follows a compensation which has
	// left an effect.
	ReasonAfterPartialUndo ReasonCode = "after_partial_undo"
	// ReasonMissingResponse marks a parked step that reads a response which never existed or is no
	// longer stored.
	ReasonMissingResponse ReasonCode = "missing_response"
	// ReasonDependencyGivenUp marks a step that is parked because it depends on a given-up call.
	// CodeArg is the destination of that call.
	ReasonDependencyGivenUp ReasonCode = "dependency_given_up"
	// ReasonConditionFalse marks a parked step that may be owed, although its condition is false.
	// CodeArg lists the removed destinations whose calls the condition may overlook, if any.
	ReasonConditionFalse ReasonCode = "condition_false"
	// ReasonLaterCalls marks a resend, or the undo of a redo, that is parked because a later event may
	// have replaced or reversed its call. CodeArg lists the destinations of the later calls.
	ReasonLaterCalls ReasonCode = "later_calls"
	// ReasonWrittenDuringRedo marks a parked call of an event that may name the ID which a redo has
	// replaced. CodeArg lists the destinations of the redone calls.
	ReasonWrittenDuringRedo ReasonCode = "written_during_redo"
	// ReasonMayBeRepaid marks an undo that is parked because an owed call of a later event may have
	// paid back a part of its call. CodeArg lists the destinations of the owed calls.
	ReasonMayBeRepaid ReasonCode = "may_be_repaid"
	// ReasonConditionChanged marks a step that is parked because a deployment has changed whether its
	// call is made. CodeArg holds a [ConditionQuestion].
	ReasonConditionChanged ReasonCode = "condition_changed"
	// ReasonOtherDestinations marks a step that is parked because an operator has chosen new
	// conditions, which its aggregate must not follow; see [Mismatch].
	ReasonOtherDestinations ReasonCode = "other_destinations"
	// ReasonUnsafeToResend marks a step that is parked in doubt because its destination is not
	// idempotent.
	ReasonUnsafeToResend ReasonCode = "unsafe_to_resend"
	// ReasonKeyExpired marks a step that is parked in doubt because the destination has forgotten
	// its key.
	ReasonKeyExpired ReasonCode = "key_expired"
	// ReasonAddressChanged marks a step that is parked because its new address may not know its
	// earlier request, or the call that it undoes. See [Connection].
	ReasonAddressChanged ReasonCode = "address_changed"
	// ReasonCredentialChanged is the equivalent of ReasonAddressChanged for a new credential.
	ReasonCredentialChanged ReasonCode = "credential_changed"
	// ReasonUnresolved marks a step that is parked in doubt after its resends or lookups.
	ReasonUnresolved ReasonCode = "unresolved"
	// ReasonRetriesExhausted marks a step that had no effect and has no attempts or time left.
	ReasonRetriesExhausted ReasonCode = "retries_exhausted"
	// ReasonPendingTimeout marks a step that is parked because its result did not arrive in time.
	ReasonPendingTimeout ReasonCode = "pending_timeout"
	// ReasonWorkerCrashed marks a step that is parked after MaxExpiredLeases.
	ReasonWorkerCrashed ReasonCode = "worker_crashed"
	// ReasonHistoryLost marks a parked step that may have been sent in a period which a restore has
	// lost.
	ReasonHistoryLost ReasonCode = "history_lost"
	// ReasonSuperseded marks a step that is parked because a later event was sent first.
	ReasonSuperseded ReasonCode = "superseded"
	// ReasonNoRequest marks a parked step that has no request to send.
	ReasonNoRequest ReasonCode = "no_request"
	// ReasonErased marks a parked undo whose request was erased.
	ReasonErased ReasonCode = "erased"
)

// Codes of a [Result].
const (
	// ReasonUnreadableEvent means that the step's event could not be decoded.
	ReasonUnreadableEvent ReasonCode = "unreadable_event"
	// ReasonNoEncryptionKey means that the process lacks the key with which the step's data was
	// stored.
	ReasonNoEncryptionKey ReasonCode = "no_encryption_key"
	// ReasonEventTooLarge means that the step's event exceeds a size limit, so a retry cannot help.
	ReasonEventTooLarge ReasonCode = "event_too_large"
	// ReasonUnauthorized means that the destination responded with status 401 or 403.
	ReasonUnauthorized ReasonCode = "unauthorized"
	// ReasonUnmatched means that the destination's response matched no result rule; see
	// [Step.Unmatched].
	ReasonUnmatched ReasonCode = "unmatched"
	// ReasonMissingValue means that a result rule has accepted a response, which lacks a value that
	// a destination file reads. CodeArg names both, as in "response.id in undo.url".
	ReasonMissingValue ReasonCode = "missing_value"
	// ReasonHTTPStatus covers all other complete but unsuccessful HTTP responses.
	ReasonHTTPStatus ReasonCode = "http_status"
	// ReasonInvalidEnv means that an environment variable is unset or invalid. CodeArg is its name.
	ReasonInvalidEnv ReasonCode = "invalid_env"
	// ReasonMisconfigured covers the other errors in an address, a certificate or a destination
	// file.
	ReasonMisconfigured ReasonCode = "misconfigured"
	// ReasonUnreachable means that no connection could be made.
	ReasonUnreachable ReasonCode = "unreachable"
	// ReasonTimeout means that the destination did not respond in time.
	ReasonTimeout ReasonCode = "timeout"
	// ReasonConnectionClosed means that the connection ended before the response did.
	ReasonConnectionClosed ReasonCode = "connection_closed"
	// ReasonBadResponse means that the response was malformed.
	ReasonBadResponse ReasonCode = "bad_response"
	// ReasonResponseTooLarge means that the response's header or body exceeds Ebb's limit.
	ReasonResponseTooLarge ReasonCode = "response_too_large"
	// ReasonRuleTooCostly means that a result rule exceeds Ebb's cost limit for the response.
	ReasonRuleTooCostly ReasonCode = "rule_too_costly"
	// ReasonOutOfFiles means that Ebb's process is at its limit of open files.
	ReasonOutOfFiles ReasonCode = "out_of_files"
	// ReasonProxyFailed means that the request did not get past the destination's proxy.
	ReasonProxyFailed ReasonCode = "proxy_failed"
	// ReasonProxiedStatus means that an error status may be the proxy's own, because the request had
	// no tunnel.
	ReasonProxiedStatus ReasonCode = "proxied_status"
	// ReasonInterrupted means that the worker stopped during the attempt.
	ReasonInterrupted ReasonCode = "interrupted"
	// ReasonRenderFailed means that the request could not be built. CodeArg is its field, such as
	// "body.amount", if that is known.
	ReasonRenderFailed ReasonCode = "render_failed"
	// ReasonInvalidDelay means that the event has no valid time where the destination's delay
	// expects one.
	ReasonInvalidDelay ReasonCode = "invalid_delay"
	// ReasonNoRoute means that no route of the destination file matches the event.
	ReasonNoRoute ReasonCode = "no_route"
	// ReasonHandlerError means that a Go handler returned an error. CodeArg is its code, or else its
	// message in quotation marks, unless that is withheld.
	ReasonHandlerError ReasonCode = "handler_error"
	// ReasonHandlerPanicked means that a Go handler panicked, or ended its goroutine.
	ReasonHandlerPanicked ReasonCode = "handler_panicked"
	// ReasonHandlerTimeout means that a Go handler did not finish in time. Unlike ReasonTimeout, it
	// does not show that a request has reached the API.
	ReasonHandlerTimeout ReasonCode = "handler_timeout"
	// ReasonAbortFailed means that the destination did not accept an abort. Without a response,
	// CodeArg is a handler's error, or else a code such as "timeout".
	ReasonAbortFailed ReasonCode = "abort_failed"
)

// ParksWholeEvent reports whether the code stops all steps of a saga for one reason, which is that
// its event may have to make no calls at all.
func (c ReasonCode) ParksWholeEvent() bool {
	return c == ReasonUncompared || c == ReasonExtraCreate || c == ReasonAfterPartialUndo
}

// NeedsApproval reports whether the code parks a call or an undo because only an operator can know
// if the order wants it. Nothing has failed, so no advice leads with its retry, and an action by
// filter leaves it out unless the filter names the code.
func (c ReasonCode) NeedsApproval() bool {
	switch c {
	case ReasonCanceledFirst, ReasonConditionFalse, ReasonMayBeRepaid, ReasonOtherDestinations:
		return true
	}
	return c.ParksWholeEvent() || c.LacksBasis() || c.ConcernsRepeatedCall()
}

// ApprovalCodes returns the codes for which [ReasonCode.NeedsApproval] is true.
func ApprovalCodes() []ReasonCode {
	return slices.DeleteFunc(slices.Clone(ReasonCodes), func(c ReasonCode) bool { return !c.NeedsApproval() })
}

// ConcernsRepeatedCall reports whether the code parks a step because a resend or a redo has met a
// later event.
func (c ReasonCode) ConcernsRepeatedCall() bool {
	return c == ReasonLaterCalls || c == ReasonWrittenDuringRedo
}

// LacksBasis reports whether the code parks a step because what it builds on was given up or
// undone.
func (c ReasonCode) LacksBasis() bool {
	return c == ReasonDependencyGivenUp || c == ReasonCreateCompensated
}

// ReasonCodes lists the codes that a step can have while it is unfinished.
var ReasonCodes = []ReasonCode{
	ReasonRejected, ReasonHeld, ReasonRejectedResend, ReasonCanceledFirst, ReasonUncompared, ReasonExtraCreate, ReasonMissingResponse,
	ReasonUnsafeToResend, ReasonKeyExpired, ReasonCredentialChanged, ReasonUnresolved, ReasonRetriesExhausted, ReasonPendingTimeout,
	ReasonWorkerCrashed, ReasonHistoryLost, ReasonSuperseded, ReasonNoRequest, ReasonErased, ReasonUnreadableEvent, ReasonEventTooLarge,
	ReasonUnauthorized, ReasonUnmatched, ReasonHTTPStatus, ReasonInvalidEnv, ReasonMisconfigured, ReasonUnreachable, ReasonTimeout,
	ReasonConnectionClosed, ReasonBadResponse, ReasonInterrupted, ReasonRenderFailed, ReasonNoRoute, ReasonHandlerError,
	ReasonCreateCompensated, ReasonDependencyGivenUp, ReasonConditionFalse, ReasonNoEncryptionKey, ReasonInvalidDelay,
	ReasonHandlerPanicked, ReasonHandlerTimeout, ReasonAbortFailed, ReasonAddressChanged,
	ReasonLaterCalls, ReasonWrittenDuringRedo, ReasonConditionChanged, ReasonMissingValue, ReasonAfterPartialUndo,
	ReasonResponseTooLarge, ReasonRuleTooCostly, ReasonOutOfFiles, ReasonProxyFailed, ReasonProxiedStatus, ReasonMayBeRepaid,
	ReasonOtherDestinations,
}

// Failure is what an attempt got instead of a success. It outlasts the step's Code, which says what
// Ebb did about it. Only [Step.NeedsNewKey] depends on it.
type Failure struct {
	Code ReasonCode
	// Status is the HTTP status of a complete response, or zero.
	Status int
	// Name is the API's own error if there is a Status, and otherwise the argument of Code.
	Name string
}

// failure returns the zero Failure for a request that the destination has accepted, unless its
// result may be unable to reach the step.
func (r Result) failure() Failure {
	if r.Outcome == OutcomePending && r.Code != ReasonMissingValue {
		return Failure{}
	}
	return Failure{Code: cmp.Or(r.Cause, r.Code), Status: r.Status, Name: r.CodeArg}
}

// setReason sets a reason that has no code, and clears the previous code.
func (t *Step) setReason(text string) { t.setReasonFrom(Result{Reason: text}) }

func (t *Step) setReasonFrom(r Result) {
	t.Reason = r.Reason
	t.Code = r.Code
	t.CodeArg = ""
	if r.Code == ReasonHandlerError { // the Failure of a step omits the errors of its lookups
		t.CodeArg = r.CodeArg
	}
}
