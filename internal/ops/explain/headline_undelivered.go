package explain

import (
	"fmt"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// UndeliveredHeadline describes an aggregate that has an event among the open dead letters. eventType may be empty.
func UndeliveredHeadline(deadLetter int64, code sagastore.DeadLetterCode, eventType string, cancels bool) wording.Headline {
	event := "One of its events"
	switch {
	case cancels:
		event = "Its cancel"
	case eventType != "":
		event = "Its " + eventType + " event"
	}
	h := wording.Headline{Title: "Event not accepted", Detail: fmt.Sprintf("%s is dead letter %d", event, deadLetter)}
	if code == sagastore.DeadLetterHeld {
		h.Title = "Event on hold"
	}
	if code == sagastore.DeadLetterUnmatchedCancel {
		h.Title = "Canceled, but not undone"
	}
	return h
}
