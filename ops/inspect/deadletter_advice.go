package inspect

import (
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/store/sagastore"
)

// deadLetterRemedies says what to do about the dead letters with each code.
var deadLetterRemedies = map[sagastore.DeadLetterCode]struct {
	// retry is set if a retry is safe to suggest, and note is then its condition. Otherwise, note says how to decide.
	retry bool
	note  string
}{
	sagastore.DeadLetterUnprocessable:  {retry: true, note: afterFixHint},
	sagastore.DeadLetterDelayedOutcome: {retry: true, note: "retries now"},
	sagastore.DeadLetterUnmentioned: {retry: true, note: "after adding the name to the destination files and running `ebb apply`; " +
		"if a create or a cancel was renamed, also rename it under `created_by`, `canceled_by` and `unique_by` in the source file; " +
		"if it needs no delivery, list it under `ignore` there instead"},
	sagastore.DeadLetterReusedID:        {note: "retry it by ID only if the service confirms that it is new, and otherwise dismiss it"},
	sagastore.DeadLetterDoubtfulEvent:   {note: "it may be old or out of order, so check it first, and then retry or dismiss it by ID"},
	sagastore.DeadLetterDoubtfulCancel:  {note: "a retry undoes the order, so check it first, and then retry or dismiss the cancel by ID"},
	sagastore.DeadLetterUnmatchedCancel: {note: "undo the order at its destinations, and then dismiss the cancel by ID"},
	sagastore.DeadLetterHeld:            {note: "the list is not in commit order; show one to see how to retry or dismiss it"},
}

// DeadLettersAdvice returns what to do about the open dead letters with a code. If topic is empty, it covers all topics.
func DeadLettersAdvice(code sagastore.DeadLetterCode, topic string) suggest.Fix {
	remedy := deadLetterRemedies[code]
	if !remedy.retry {
		return suggest.ListDeadLetters().WithCause(string(code)).WithNote(remedy.note)
	}
	dismiss := suggest.DismissDeadLetters(topic).WithCause(string(code))
	return suggest.RetryDeadLetters(topic).WithCause(string(code)).WithNote(remedy.note).AddNote("to give up on them: " + dismiss.Code())
}

// Advice returns what to do about an open dead letter.
func (l DeadLetter) Advice() suggest.Fix {
	remedy := deadLetterRemedies[l.Code]
	switch {
	case remedy.retry:
		return suggest.RetryDeadLetter(l.ID).WithNote(remedy.note)
	case l.Code == sagastore.DeadLetterUnmatchedCancel:
		return unmatchedCancelAdvice(l.ID, l.Canceled())
	case l.Code == sagastore.DeadLetterHeld: // see HeldAggregate.Advice
		return suggest.Run(suggest.ShowDeadLetter(l.ID))
	}
	return suggest.Fix{Note: remedy.note}
}
