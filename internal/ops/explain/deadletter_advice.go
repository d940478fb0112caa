package explain

import (
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// DeadLetterQuestion decides between retrying and dismissing a dead letter.
type DeadLetterQuestion struct {
	Text string
	// RetryIf and DismissIf are the conditions of the two answers. RetryIf is empty if a retry is impossible.
	RetryIf, DismissIf string
	// Instead is what to do in place of an impossible retry, and InsteadIf is its condition.
	Instead, InsteadIf string
	// Before is what to do before answering, or "".
	Before string
	// OneCause is set if the dead letters with the code usually need the same answer, so that they may be retried together.
	OneCause bool
}

// deadLetterQuestions has the question for each code.
var deadLetterQuestions = map[sagastore.DeadLetterCode]DeadLetterQuestion{
	sagastore.DeadLetterUnprocessable: {
		Text: "Does the event still need delivery?", OneCause: true,
		RetryIf: "it does, and you have fixed the cause", DismissIf: "it is old or invalid, or was handled elsewhere",
	},
	sagastore.DeadLetterDelayedOutcome: {
		Text: "Does the service still need the outcome?", OneCause: true, Before: "Ebb keeps retrying by itself",
		RetryIf: "it does, and it should not wait for the next try", DismissIf: "it does not",
	},
	sagastore.DeadLetterUnmentioned: {
		Text: "Does the event need delivery?", OneCause: true,
		Before: "first add the name to the destination files, and " + suggest.ApplyUnlessWatched() + "; " +
			"if the event was renamed, list both names, also under `created_by`, `canceled_by` and `unique_by` in the source file, " +
			"and write each event under only one; " +
			"if the name never needs delivery, list it under `ignore` there instead",
		RetryIf: "it does, and you have corrected the destination files and the source file", DismissIf: "it is old, or was handled elsewhere",
	},
	sagastore.DeadLetterReusedID: {
		Text:    "Is it a new event, despite its ID?",
		Before:  "if the outbox's ID sequence was restarted, first advance it past the old IDs",
		RetryIf: "the service confirms that it is", DismissIf: "it is a copy of the known event",
	},
	sagastore.DeadLetterDoubtfulEvent: {
		Text:    "Is the event new?",
		RetryIf: "it is new, and the destinations have no trace of it", DismissIf: eventIsOld,
	},
	sagastore.DeadLetterHeld: {
		Text:    "Is the event new?",
		RetryIf: "it is, and the destinations have no trace of it", DismissIf: eventIsOld,
	},
	sagastore.DeadLetterDoubtfulCancel: {
		Text:    "Is the cancel meant for what is now in effect?",
		RetryIf: "it is, and that must be undone", DismissIf: "it is not",
	},
	sagastore.DeadLetterUnmatchedCancel: {
		Text:      "Is anything that it cancels still in effect at its destinations?",
		InsteadIf: "something is", Instead: "undo it there first",
		DismissIf: "nothing is",
	},
	sagastore.DeadLetterExpiredOutcome: {
		Text:      "Does the service know how the event ended?",
		InsteadIf: "it does not", Instead: "tell it the outcome in the record first",
		DismissIf: "it does",
	},
}

const eventIsOld = "it was already handled, for example before Ebb was installed"

// QuestionAbout returns the question that decides what to do about the dead letters with a code.
func QuestionAbout(code sagastore.DeadLetterCode) DeadLetterQuestion {
	return deadLetterQuestions[code]
}

// Ask returns the choice between two commands on the same dead letters.
func (q DeadLetterQuestion) Ask(retry, dismiss suggest.Command) suggest.Choice {
	if q.RetryIf == "" {
		return suggest.Ask(q.Text, suggest.Answer{If: q.InsteadIf, Note: q.Instead}, dismiss.If(q.DismissIf))
	}
	return suggest.Ask(q.Text, retry.If(q.RetryIf), dismiss.If(q.DismissIf))
}

// DeadLettersAdvice returns what to do about the open dead letters with a code. If topic is empty, it covers all topics.
func DeadLettersAdvice(code sagastore.DeadLetterCode, topic string) suggest.Fix {
	q := deadLetterQuestions[code]
	retry := suggest.RetryDeadLetters(topic).WithCause(string(code))
	dismiss := suggest.DismissDeadLetters(topic).WithCause(string(code))
	if q.OneCause {
		return retry.DryRun().WithChoice(q.Ask(retry, dismiss)).AddNote(q.Before)
	}
	each := suggest.Answer{If: "you have not checked all of them", Note: "decide each by its ID, which `ebb dlq show` explains"}
	const ofAll = ", and that is true of every one"
	var more []suggest.Answer
	// After an ID sequence has restarted, every new event has one of these codes.
	if code == sagastore.DeadLetterDoubtfulEvent || code == sagastore.DeadLetterReusedID {
		more = append(more, retry.If(q.RetryIf+ofAll))
	}
	choice := suggest.Ask(q.Text, each, dismiss.If(q.DismissIf+ofAll), more...)
	return suggest.ListDeadLetters().WithCause(string(code)).WithChoice(choice).AddNote(q.Before)
}

// DeadLetterAdvice returns what to do about an open dead letter.
func DeadLetterAdvice(id int64, code sagastore.DeadLetterCode) suggest.Fix {
	if code == sagastore.DeadLetterHeld { // the advice depends on the aggregate's other events
		return suggest.Run(suggest.ShowDeadLetter(id))
	}
	q := deadLetterQuestions[code]
	retry := suggest.RetryDeadLetter(id)
	evidence := retry.DryRun()
	if q.RetryIf == "" {
		evidence = suggest.ShowDeadLetter(id)
	}
	return evidence.WithChoice(q.Ask(retry, suggest.DismissDeadLetter(id))).AddNote(q.Before)
}
