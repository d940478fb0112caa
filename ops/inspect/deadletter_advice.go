package inspect

import (
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/store/sagastore"
)

// deadLetterQuestion decides between retrying and dismissing a dead letter.
type deadLetterQuestion struct {
	text string
	// retryIf and dismissIf are the conditions of the two answers. retryIf is empty if a retry is impossible.
	retryIf, dismissIf string
	// before is what to do before answering, or "".
	before string
	// oneCause is set if the dead letters with the code usually need the same answer, so that they may be retried together.
	oneCause bool
}

// deadLetterQuestions has the question for each code.
var deadLetterQuestions = map[sagastore.DeadLetterCode]deadLetterQuestion{
	sagastore.DeadLetterUnprocessable: {
		text: "Does the event still need delivery?", oneCause: true,
		retryIf: "it does, and you have fixed the cause", dismissIf: "it is old or invalid, or was handled elsewhere",
	},
	sagastore.DeadLetterDelayedOutcome: {
		text: "Does the service still need the outcome?", oneCause: true, before: "Ebb keeps retrying by itself",
		retryIf: "it does, and it should not wait for the next try", dismissIf: "it does not",
	},
	sagastore.DeadLetterUnmentioned: {
		text: "Does the event need delivery?", oneCause: true,
		before: "first add the name to the destination files and run `ebb apply`; " +
			"if a create or a cancel was renamed, also rename it under `created_by`, `canceled_by` and `unique_by` in the source file; " +
			"if the name never needs delivery, list it under `ignore` there instead",
		retryIf: "it does, and you have corrected the destination files and the source file", dismissIf: "it is old, or was handled elsewhere",
	},
	sagastore.DeadLetterReusedID: {
		text:    "Is it a new event, despite its ID?",
		retryIf: "the service confirms that it is", dismissIf: "it is a copy of the known event",
	},
	sagastore.DeadLetterDoubtfulEvent: {text: isEventNew, retryIf: eventIsNew, dismissIf: eventIsOld},
	sagastore.DeadLetterHeld:          {text: isEventNew, retryIf: eventIsNew, dismissIf: eventIsOld},
	sagastore.DeadLetterDoubtfulCancel: {
		text:    "Is the cancel meant for the order that is now in effect?",
		retryIf: "it is, and the order must be undone", dismissIf: "it is not",
	},
	sagastore.DeadLetterUnmatchedCancel: {
		text:      "Is anything of the canceled order still in effect at its destinations?",
		dismissIf: "nothing is",
	},
}

const (
	isEventNew = "Is the event new?"
	eventIsNew = "it is new, and the destinations have no trace of it"
	eventIsOld = "it was already handled, for example before Ebb was installed"
)

// ask returns the choice between two commands on the same dead letters.
func (q deadLetterQuestion) ask(retry, dismiss suggest.Command) suggest.Choice {
	if q.retryIf == "" {
		return suggest.Ask(q.text, suggest.Answer{If: "something is", Note: "undo it there first"}, dismiss.If(q.dismissIf))
	}
	return suggest.Ask(q.text, retry.If(q.retryIf), dismiss.If(q.dismissIf))
}

// DeadLettersAdvice returns what to do about the open dead letters with a code. If topic is empty, it covers all topics.
func DeadLettersAdvice(code sagastore.DeadLetterCode, topic string) suggest.Fix {
	q := deadLetterQuestions[code]
	retry := suggest.RetryDeadLetters(topic).WithCause(string(code))
	dismiss := suggest.DismissDeadLetters(topic).WithCause(string(code))
	if q.oneCause {
		return retry.DryRun().WithChoice(q.ask(retry, dismiss)).AddNote(q.before)
	}
	each := suggest.Answer{If: "you have not checked all of them", Note: "decide each by its ID, which `ebb dlq show` explains"}
	const ofAll = ", and that is true of every one"
	var more []suggest.Answer
	if code == sagastore.DeadLetterDoubtfulEvent { // a restarted ID sequence makes every new event doubtful
		more = append(more, retry.If(q.retryIf+ofAll))
	}
	choice := suggest.Ask(q.text, each, dismiss.If(q.dismissIf+ofAll), more...)
	return suggest.ListDeadLetters().WithCause(string(code)).WithChoice(choice)
}

// Advice returns what to do about an open dead letter.
func (l DeadLetter) Advice() suggest.Fix {
	if l.Code == sagastore.DeadLetterHeld { // see HeldAggregate.Advice
		return suggest.Run(suggest.ShowDeadLetter(l.ID))
	}
	q := deadLetterQuestions[l.Code]
	retry := suggest.RetryDeadLetter(l.ID)
	evidence := retry.DryRun()
	if q.retryIf == "" {
		evidence = suggest.ShowDeadLetter(l.ID)
	}
	return evidence.WithChoice(q.ask(retry, suggest.DismissDeadLetter(l.ID))).AddNote(q.before)
}
