package saga

// ReasonCode classifies a step's Reason. Logic depends on the code, never on the text, which is for
// operators and may change. Reasons that nothing depends on have the empty code.
//
// The values are stored in the database and in journal checkpoints. Step events have no code field
// because [PublishedStep.Redo] carries ReasonUndoneByRedo, and the other codes of a terminal
// step result from an operator's action, which has a checkpoint.
type ReasonCode string

const (
	// ReasonUndoneByRedo marks a successful undo that [Aggregate.Redo] requested.
	ReasonUndoneByRedo ReasonCode = "undone_by_redo"
	// ReasonCompletedManually marks a success that an operator brought about outside Ebb.
	ReasonCompletedManually ReasonCode = "completed_manually"
	// ReasonRejected marks a step that is parked with a definitive rejection. For a do step, CodeArg
	// is the destination's reason.
	ReasonRejected ReasonCode = "rejected"
	// ReasonHeld is like ReasonRejected for a rejection or timeout that a compensation hold keeps from
	// compensating its saga.
	ReasonHeld ReasonCode = "held"
	// ReasonRejectedResend marks a parked step that stays in doubt despite a rejection.
	ReasonRejectedResend ReasonCode = "rejected_resend"
	// ReasonCanceledFirst marks a parked step of a create that arrived after a cancel which canceled no create.
	ReasonCanceledFirst ReasonCode = "canceled_first"
	// ReasonRepeated marks a skipped or parked step of a repeated create.
	ReasonRepeated ReasonCode = "repeated_create"
	// ReasonMissingResponse marks a parked step that reads a response which never existed or is no longer stored.
	ReasonMissingResponse ReasonCode = "missing_response"
	// ReasonEffectRemains marks a skipped step; see [Step.EffectRemains].
	ReasonEffectRemains ReasonCode = "effect_remains"
	// ReasonUnreadableEvent means that the step's event could not be decoded.
	ReasonUnreadableEvent ReasonCode = "unreadable_event"
	// ReasonEventTooLarge means that the step's event exceeds a size limit, so a retry cannot help.
	ReasonEventTooLarge ReasonCode = "event_too_large"
	// ReasonUnauthorized means that the destination responded with status 401 or 403.
	ReasonUnauthorized ReasonCode = "unauthorized"
	// ReasonUnmatched means that the destination's response matched no result rule.
	ReasonUnmatched ReasonCode = "unmatched"
	// ReasonHTTPStatus covers all other complete but unsuccessful HTTP responses.
	ReasonHTTPStatus ReasonCode = "http_status"
	// ReasonInvalidEnv means that an environment variable is unset or invalid. CodeArg is its name.
	ReasonInvalidEnv ReasonCode = "invalid_env"
)

// setReason sets a reason that has no code, and clears the previous code.
func (t *Step) setReason(text string) { t.setReasonFrom(Result{Reason: text}) }

func (t *Step) setReasonFrom(r Result) {
	t.Reason = r.Reason
	t.Code = r.Code
	t.CodeArg = r.CodeArg
}

func (t *Step) markUndoneByRedo() {
	t.setReasonFrom(Result{Code: ReasonUndoneByRedo, Reason: "undone for a redo"})
}
