package inspect

import (
	"cmp"
	"strings"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
)

var filterWords = map[string]string{
	"OPEN":                    "unfinished",
	"RUNNING":                 "being sent",
	"FAILING":                 "about to be undone",
	"COMPENSATING":            "being undone",
	"FINISHED":                "finished",
	"COMPLETED":               "completed",
	"COMPENSATED":             "undone",
	saga.PartiallyCompensated: "partly undone",

	StepActive:   "in progress",
	StepParked:   "blocked",
	StepHeld:     "on hold",
	StepRejected: "rejected",
}

// FilterWords returns a value of Filter.State or Filter.Step in plain words, such as "being undone". It
// returns an unknown value unchanged.
func FilterWords(value string) string { return cmp.Or(filterWords[strings.ToUpper(value)], value) }

func statusWords(value string) string { return wording.Status(value).Title() }
