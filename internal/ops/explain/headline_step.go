package explain

import (
	"cmp"
	"net/http"
	"strconv"
	"time"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// stepFacts is everything that a step's headline depends on. Its Failure must be masked.
type stepFacts struct {
	sagastore.StepView
	overdueRecheck *saga.OpenRecheck // what the step waits for, or nil
	ownEventUndone bool              // see saga.Saga.AsksAboutOwnCall
	labels         wording.Labels
	now            time.Time
	// stall is why calls to the destination are stalled, or nil.
	stall *Stall
	// blocker applies to a WAITING step.
	blocker blocker
	// overdue is set if an EXPECTED step requires operator action.
	overdue bool
	// nextIsLookup and nextIsAbort tell what the next attempt is.
	nextIsLookup, nextIsAbort bool
	// missingUndoValue applies to an undo that has no request; see Surroundings.MissingUndoValues.
	missingUndoValue string
}

// blocker is what a step has to wait for before it can start.
type blocker struct {
	steps     []string   // destinations of the same saga
	held      bool       // a compensation hold
	rechecked bool       // the poll that a webhook has caused
	disputed  *saga.Saga // a saga with a conflicting result, or nil
	other     saga.Wait  // another saga of the aggregate, if its Saga is not nil
}

func isUndo(t sagastore.StepView) bool { return t.Dir == saga.Undo }

func (f stepFacts) noun() string { return callNoun(f.labels, f.Dir) }

// title returns a title such as "Refund blocked".
func (f stepFacts) title(predicate string) string {
	return wording.Capitalize(f.noun()) + " " + predicate
}

// describe returns the step's status and its headline, which has no Effect.
func (f stepFacts) describe() (wording.Status, wording.Headline) {
	switch {
	case f.HasConflict():
		return wording.NeedsAction, wording.Headline{Title: "Conflicting result", Detail: f.describeConflict()}
	case f.State == saga.Parked:
		return wording.NeedsAction, f.stopped()
	case f.State.Terminal():
		return f.finished()
	case f.overdueRecheck != nil:
		return wording.NeedsAction, overdueRecheckHeadline(f.overdueRecheck)
	case f.State == saga.Waiting && f.Doubt == saga.HistoryInDoubt:
		return "", wording.Headline{Title: titleUnknown, Detail: f.blocker.describe(f.Dest)}
	case f.State == saga.Waiting:
		return "", wording.Headline{Title: "Not started", Detail: f.blocker.describe(f.Dest)}
	case f.overdue:
		return wording.NeedsAction, f.unread()
	}
	return f.active()
}

// describeConflict returns a sentence such as "Charge at billing: recorded as paid, now reported as failed".
func (f stepFacts) describeConflict() string {
	success := "succeeded"
	if !isUndo(f.StepView) {
		success = cmp.Or(f.labels.Effect, success)
	}
	direction := saga.DescribeConflict(f.State, f.CompletedManually, f.Reported, success)
	if awaitsOwnRequest(f.StepView) {
		return f.title("at "+f.Dest) + ": " + saga.ReasonOwnRequest
	}
	if direction == "" {
		return f.Dest + " reported a result that contradicts the recorded one"
	}
	return f.title("at "+f.Dest) + ": " + direction
}

// awaitsOwnRequest reports whether a step's conflict is only that its own request may take effect too.
func awaitsOwnRequest(t sagastore.StepView) bool {
	return t.CompletedBesideOwnRequest() && t.Reported == 0
}

func (f stepFacts) finished() (wording.Status, wording.Headline) {
	done := wording.Headline{Title: f.title("succeeded")}
	if f.CompletedManually {
		done.Title = f.title("completed manually")
	}
	switch {
	case f.State == saga.Succeeded && isUndo(f.StepView):
		return wording.Undone, done
	case f.State == saga.Succeeded:
		return wording.Completed, done
	case f.Lacking:
		return wording.PartlyCompleted, wording.Headline{Title: f.title("given up"), Detail: "An operator gave up on the " + f.noun()}
	case f.IsUnsentNotice():
		h := describeFailure(f.title("not sent"), f.Dest, f.Failure)
		h.Detail = cmp.Or(h.Detail, "Ebb could not complete the request to "+f.Dest)
		return "", h
	case f.State == saga.Rejected:
		return "", f.rejection(f.title("rejected"))
	case f.EffectRemains:
		return wording.PartlyUndone, wording.Headline{Title: f.title("skipped"), Detail: "An operator skipped the " + f.noun()}
	case f.InDoubt():
		return "", wording.Headline{Title: titleUnknown, Detail: f.Dest + " may have processed the request"}
	case f.Code == saga.ReasonRepeated:
		return "", wording.Headline{Title: titleRepeatIgnored}
	case f.State == saga.Abandoned:
		return "", wording.Headline{Title: "No longer needed"}
	case isUndo(f.StepView):
		return "", wording.Headline{Title: "Nothing to undo"}
	}
	return "", wording.Headline{Title: "Skipped"}
}

const (
	titleUnknown       = "Outcome unknown"
	titleChecking      = "Checking the outcome"
	titleRetrying      = "Retrying"
	titlePanicked      = "Handler panicked"
	titleTimedOut      = "Handler timed out"
	titleHeld          = "Undo on hold"
	titleRepeatIgnored = "Repeat ignored"
)

// HasUnknownOutcome reports whether a parked step raises the question whether its call was processed. A step
// with a conflict or an overdue result raises another question first, and so does a resend that may not be needed.
func HasUnknownOutcome(t sagastore.StepView) bool {
	overdue := t.Pending() && (t.Code == saga.ReasonPendingTimeout || t.Code == saga.ReasonHeld)
	return IsParked(t) && t.InDoubt() && !t.HasConflict() && !overdue && !t.AsksIfStillNeeded()
}

// stopped describes a parked step. Whatever has stopped a step in doubt, its title says that the call may have
// taken effect. The title of an overdue result already does.
func (f stepFacts) stopped() wording.Headline {
	if !HasUnknownOutcome(f.StepView) {
		return f.obstacle(f.Code)
	}
	code := f.Code
	if code.NeedsApproval() { // only a restore puts such a step in doubt
		code = saga.ReasonHistoryLost
	}
	h := f.obstacle(code)
	h.Title = titleUnknown
	switch {
	case f.Doubt == saga.ResendInDoubt: // the resend itself may have taken effect
	case f.AwaitsConfirmation() && code == saga.ReasonAddressChanged:
		h.Detail = "The " + f.noun() + " succeeded at an earlier address, and Ebb resends it only if you confirm that the address was wrong"
	case f.AwaitsConfirmation():
		h.Detail = "The " + f.noun() + " succeeded earlier, and Ebb resends it only if you confirm that " + f.Dest + " does not have it"
	}
	return h
}

// obstacle says what has stopped a step that is parked with the given code.
func (f stepFacts) obstacle(code saga.ReasonCode) wording.Headline {
	name := f.Dest
	title := f.title("blocked")
	say := func(title, detail string) wording.Headline { return wording.Headline{Title: title, Detail: detail} }
	if f.Debt {
		return f.rejection(f.title("rejected and still open"))
	}
	switch code {
	case saga.ReasonHeld:
		if f.Pending() {
			return say(titleHeld, name+" did not report a result in time")
		}
		return f.rejection(titleHeld)
	case saga.ReasonRejected:
		return f.rejection(title)
	case saga.ReasonRejectedResend:
		h := f.rejection(title)
		h.Detail = "When the request was sent again, " + h.Detail
		return h
	case saga.ReasonRetriesExhausted:
		title = f.title("out of retries")
	case saga.ReasonPendingTimeout:
		if f.Failure.Code == saga.ReasonMissingValue {
			return describeFailure("Result overdue", name, f.Failure)
		}
		return say("Result overdue", name+" did not report a result in time")
	case saga.ReasonKeyExpired:
		return say(title, name+" no longer remembers the idempotency key")
	case saga.ReasonAddressChanged:
		return say(title, name+" may not know the earlier request, because the address has changed")
	case saga.ReasonCredentialChanged:
		return say(title, name+" may not know the earlier request, because the credential has changed")
	case saga.ReasonWorkerCrashed:
		return say(title, "Ebb crashed or froze "+strconv.Itoa(saga.MaxExpiredLeases)+" times while calling "+name)
	case saga.ReasonHistoryLost:
		return say(title, "A failover or restore of Ebb's database may have lost the record of calls to "+name)
	case saga.ReasonSuperseded:
		return say("Event out of order", name+" has already received a later event")
	case saga.ReasonCanceledFirst:
		return say("Canceled before it was created", name+" has not been called, because the cancel may be meant for it")
	case saga.ReasonExtraCreate:
		return say("Created twice", "The second event has not been sent")
	case saga.ReasonAfterPartialUndo:
		return laterAttemptHeadline
	case saga.ReasonUncompared:
		return say("Possible repeat", "The event has not been sent, because Ebb cannot tell whether it repeats an earlier one")
	case saga.ReasonCreateCompensated:
		if f.ownEventUndone {
			return say(f.title("may still be owed"), "Its event was undone before "+name+" succeeded")
		}
		return say(f.title("may still be owed"), "The event that "+name+" builds on was undone")
	case saga.ReasonDependencyGivenUp:
		return say(f.title("depends on a given-up call"), name+" runs after "+f.CodeArg+", which an operator gave up on")
	case saga.ReasonConditionFalse:
		return say(f.title("may still be owed"), falseConditionDetail(f.Step))
	case saga.ReasonOtherDestinations:
		return otherDestinationsHeadline(f.Step)
	case saga.ReasonMayBeRepaid:
		return mayBeRepaidHeadline(f.Step)
	case saga.ReasonLaterCalls:
		return laterCallsHeadline(f.Step)
	case saga.ReasonWrittenDuringRedo:
		return writtenDuringRedoHeadline(f.Step)
	case saga.ReasonConditionChanged:
		return f.changedConditions()
	case saga.ReasonMissingResponse:
		return say(title, name+" needs an earlier response that Ebb does not have")
	case saga.ReasonNoRequest:
		if f.missingUndoValue != "" {
			return missingValueHeadline(title, name, f.missingUndoValue)
		}
		return say(title, "Ebb has no request to send to "+name)
	case saga.ReasonErased:
		return say(title, "The request for "+name+" was erased")
	case saga.ReasonUnreadableEvent, saga.ReasonEventTooLarge:
		title = "Event unreadable"
	}
	h := describeFailure(title, name, f.Failure)
	switch {
	case h.Detail != "":
	case f.InDoubt():
		h.Detail = name + " has not confirmed the request"
	default:
		h.Detail = "Ebb could not complete the request to " + name
	}
	return h
}

func (f stepFacts) rejection(title string) wording.Headline {
	return rejectionHeadline(title, f.Dest, f.Failure)
}

// rejectionHeadline describes a definitive rejection. It ignores a failure that preceded it, such as a timeout.
func rejectionHeadline(title, name string, f saga.Failure) wording.Headline {
	answered := f.Status != 0 || f.Code == saga.ReasonHandlerError
	switch {
	case f.Status >= 300, f.Code == saga.ReasonNoRoute:
		return describeFailure(title, name, f)
	case answered && isNamed(f) && f.Name != apierror.Unnamed(f.Status): // a success status would only confuse
		return wording.Headline{Title: title, Detail: name + " reported", Error: f.Name}
	case answered, f.Code == "":
		return wording.Headline{Title: title, Detail: name + " rejected the request"}
	}
	return wording.Headline{Title: title, Detail: name + " did not process the request"}
}

func isNamed(f saga.Failure) bool { return f.Name != "" && f.Name != render.Mask }

// describeFailure says what a destination did in a failed attempt. Detail is empty if that is unknown.
func describeFailure(title, name string, f saga.Failure) wording.Headline {
	h := wording.Headline{Title: title}
	if !isNamed(f) {
		f.Name = ""
	}
	if i, impeded := impedimentOf(name, f); impeded {
		h.Detail = i.headline.Detail
		h.Error = i.headline.Error
		return h
	}
	if f.Code == saga.ReasonProxiedStatus {
		name += " or its proxy"
	}
	if f.Status != 0 {
		h.Detail = name + " returned"
		h.Error = ErrorOf(f)
		return h
	}
	if f.Code == saga.ReasonHandlerError && f.Name != "" {
		h.Detail = name + " returned"
		h.Error = f.Name
		return h
	}
	switch f.Code {
	case saga.ReasonTimeout:
		h.Detail = name + " did not answer in time"
	case saga.ReasonConnectionClosed:
		h.Detail = name + " closed the connection without answering"
	case saga.ReasonUnreachable:
		h.Detail = name + " could not be reached"
	case saga.ReasonBadResponse:
		h.Detail = name + " sent a response that Ebb could not read"
	case saga.ReasonMissingValue:
		return missingValueHeadline(title, name, f.Name)
	case saga.ReasonInterrupted:
		h.Detail = "Ebb was interrupted while calling " + name
	case saga.ReasonHandlerError, saga.ReasonProxiedStatus:
		h.Detail = name + " returned an error"
	case saga.ReasonHandlerPanicked:
		h.Detail = "The Go handler " + name + " has a bug"
	case saga.ReasonHandlerTimeout:
		h.Detail = "The Go handler " + name + " did not finish in time"
	case saga.ReasonAbortFailed:
		h.Detail = "The request to " + name + " ended with"
		h.Error = f.Name
	case saga.ReasonUnauthorized:
		h.Detail = name + " rejected Ebb's credentials"
	case saga.ReasonInvalidEnv:
		h.Detail = name + " needs a valid value in " + cmp.Or(f.Name, "an environment variable")
	case saga.ReasonMisconfigured:
		h.Detail = "Ebb cannot call " + name + " with its current settings"
	case saga.ReasonNoEncryptionKey:
		h.Detail = "Ebb cannot decrypt the data that it needs to call " + name
	case saga.ReasonRenderFailed:
		h.Detail = "Ebb could not build " + cmp.Or(f.Name, "the request") + " for " + name
	case saga.ReasonInvalidDelay:
		h.Detail = "The event has no valid time for the call to " + name
	case saga.ReasonNoRoute:
		h.Detail = name + " has no route for the event"
	case saga.ReasonUnreadableEvent:
		h.Detail = "Ebb could not decode the event for " + name
	case saga.ReasonEventTooLarge:
		h.Detail = "The event is too large to send to " + name
	}
	return h
}

// Diagnosis returns the reason of a step if it adds to the headline of its failure and has no rule text, or "".
func Diagnosis(f saga.Failure, reason string) string {
	switch f.Code {
	case saga.ReasonUnreachable, saga.ReasonMisconfigured, saga.ReasonInvalidEnv, saga.ReasonUnreadableEvent, saga.ReasonEventTooLarge,
		saga.ReasonHandlerError, saga.ReasonHandlerPanicked, saga.ReasonHandlerTimeout,
		saga.ReasonProxyFailed, saga.ReasonOutOfFiles,
		saga.ReasonMissingResponse, saga.ReasonNoEncryptionKey, saga.ReasonInvalidDelay:
		return reason
	}
	return ""
}

// unread describes a step whose destination is overdue to read the event.
func (f stepFacts) unread() wording.Headline {
	if f.stall != nil && f.stall.Kind == Unattended {
		return f.stall.Headline
	}
	return wording.Headline{Title: "Event not read", Detail: f.Dest + " has not read the event"}
}

// isScheduled reports whether the step is asleep, and its time has not come.
func (f stepFacts) isScheduled() bool { return f.Asleep && f.NotBefore.Time().After(f.now) }

// isStalled reports whether the step has the problem of its whole destination. A handler's panic or timeout is never
// explained by an API that is down, nor the other way around.
func (f stepFacts) isStalled() bool {
	switch {
	case f.stall == nil, f.stall.Kind == Behind:
		return false
	case f.Failure == saga.Failure{}:
		return true
	case blamesHandler(f.stall.Code):
		return f.Failure.Code == f.stall.Code
	case f.stall.Kind == Failing:
		return !blamesHandler(f.Failure.Code)
	}
	return true
}

func blamesHandler(code saga.ReasonCode) bool {
	return code == saga.ReasonHandlerPanicked || code == saga.ReasonHandlerTimeout
}

// active describes a step that proceeds without an operator.
func (f stepFacts) active() (wording.Status, wording.Headline) {
	stopped := f.isStalled()
	failed := f.Failure != saga.Failure{}
	switch {
	case f.isScheduled():
		detail := "Ebb calls " + f.Dest + " at " + wording.UTC(f.NotBefore.Time()) + " UTC"
		return wording.Waiting, wording.Headline{Title: "Scheduled", Detail: detail}
	case f.Pending() && (!stopped || f.Response.Kind == saga.Awaited):
		return wording.Waiting, f.pending()
	case f.State == saga.Calling && !f.Outage && !failed && isUndo(f.StepView):
		return wording.InProgress, wording.Headline{Title: "Undoing " + f.Dest}
	case f.State == saga.Calling && !f.Outage && !failed:
		return wording.InProgress, wording.Headline{Title: "Calling " + f.Dest}
	case stopped && f.stall.Kind == Failing && failed:
		return wording.Waiting, describeFailure(f.stall.Headline.Title, f.Dest, f.Failure)
	case stopped:
		return wording.Waiting, f.stall.Headline
	case f.Asleep:
		return wording.Waiting, wording.Headline{Title: "Queued", Detail: "The call to " + f.Dest + " is due"}
	case f.State == saga.Expected:
		return wording.InProgress, wording.Headline{Title: "Queued", Detail: f.Dest + " has not read the event yet"}
	case f.nextIsLookup:
		return wording.Waiting, f.retrying(titleChecking)
	case failed || f.Attempt > 0 || f.Outage || f.State == saga.Resolving:
		return wording.Waiting, f.retrying(titleRetrying)
	case f.stall != nil && f.stall.Steps > 1:
		return wording.InProgress, f.stall.Headline
	}
	return wording.InProgress, wording.Headline{Title: "Queued", Detail: f.Dest + " is next"}
}

// retrying describes the step's failure. It uses the given title unless the failure has one of its own.
func (f stepFacts) retrying(title string) wording.Headline {
	switch {
	case f.Failure.Code == saga.ReasonAbortFailed:
		title = "Abort failing"
	case f.Failure.Code == saga.ReasonHandlerPanicked:
		title = titlePanicked
	case f.Failure.Code == saga.ReasonHandlerTimeout && title == titleRetrying: // a lookup or poll under way matters more
		title = titleTimedOut
	case IsUndoNotFound(f.Step):
		title = f.title("finds nothing to undo")
	}
	h := describeFailure(title, f.Dest, f.Failure)
	h.Detail = cmp.Or(h.Detail, f.Dest+" has not confirmed the request")
	return h
}

// IsUndoNotFound reports whether t is an undo that its destination answers with 404 or 410. That may be
// about this one order, whose charge the destination no longer has.
func IsUndoNotFound(t *saga.Step) bool {
	return t.Dir == saga.Undo && !t.InDoubt() && (t.Failure.Status == http.StatusNotFound || t.Failure.Status == http.StatusGone)
}

// pending describes a request that the destination has accepted.
func (f stepFacts) pending() wording.Headline {
	h := wording.Headline{Title: "Waiting for a result"}
	if f.Response.Kind == saga.Awaited {
		h.Title = "Waiting for a callback"
	}
	switch {
	case f.nextIsAbort && f.Failure.Code != saga.ReasonAbortFailed:
		return wording.Headline{Title: "Stopping the " + f.noun(), Detail: f.Dest + " has not finished it"}
	case f.Response.Kind == saga.Polled && f.Failure != saga.Failure{}:
		return f.retrying(titleChecking)
	case f.Failure.Code == saga.ReasonMissingValue:
		return describeFailure(h.Title, f.Dest, f.Failure)
	case f.Deadline == nil:
		h.Detail = f.Dest + " has accepted the request"
	case !f.Deadline.After(f.now):
		h.Detail = f.Dest + " has no time left"
	default:
		h.Detail = f.Dest + " has " + timeLeft(f.Deadline.Sub(f.now)) + " left"
	}
	return h
}

// timeLeft has no unit below a minute, so that a live page rarely changes.
func timeLeft(d time.Duration) string {
	if d < time.Minute {
		return "less than a minute"
	}
	return wording.Duration(d)
}

func (b blocker) describe(name string) string {
	switch {
	case len(b.steps) > 0:
		return name + " waits for " + wording.List(b.steps)
	case b.disputed != nil:
		return name + " waits for a decision about the conflicting result of the " + b.disputed.EventType + " event"
	case b.rechecked:
		return name + " waits until Ebb has checked a webhook about an earlier call"
	case b.held:
		return name + " waits for a decision about the undo that is on hold"
	case b.other.Kind == saga.ForCreate:
		return name + " waits to see whether the earlier " + b.other.Saga.EventType + " event stands"
	case b.other.Kind == saga.ForCompensation:
		return name + " waits for the earlier " + b.other.Saga.EventType + " event to be undone"
	case b.other.Kind == saga.ForStep && b.other.Saga.State.BeingCompensated():
		return name + " waits for the " + b.other.Saga.EventType + " event to be undone at " + b.other.Step.Dest
	case b.other.Kind == saga.ForStep && b.other.Saga.IsDebt(b.other.Step):
		return name + " waits behind the earlier " + b.other.Saga.EventType + " event, which " + b.other.Step.Dest + " has rejected"
	case b.other.Kind == saga.ForStep:
		return name + " waits for the earlier " + b.other.Saga.EventType + " event to finish at " + b.other.Step.Dest
	}
	return name + " waits for other steps"
}

// RetryingHeadline names the error of an explained step, whose own headline may be about its whole destination.
func RetryingHeadline(t sagastore.StepView, labels wording.Labels) wording.Headline {
	f := stepFacts{StepView: t, labels: labels}
	if t.Pending() || t.LookingUp || t.State == saga.Resolving && t.Rules.HasLookup(t.Dir) {
		return f.retrying(titleChecking)
	}
	return f.retrying(titleRetrying)
}
