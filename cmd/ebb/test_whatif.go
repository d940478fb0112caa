package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/flow"
)

// whatIfList prints flows with their variations, and omits what it has printed for an earlier flow.
type whatIfList struct {
	w io.Writer
	// printed holds the key of each variation so far. See variationKey.
	printed map[string]bool
	// payloads holds the payload that was last printed for each type of cancel.
	payloads map[string]string
}

func newWhatIfList(w io.Writer) *whatIfList {
	return &whatIfList{w: w, printed: map[string]bool{}, payloads: map[string]string{}}
}

func (l *whatIfList) printFlow(r flow.Result) {
	printParagraph(l.w, r.File+": "+r.Ending.Title(), runLines(r.Calls, r.Ending))
	l.printCancels(r.Cancels)
	var harmless []string
	omitted := 0
	for _, v := range r.Variations {
		key := variationKey(v, r.Ending)
		switch {
		case l.printed[key]:
			omitted++
		case isHarmlessRepeat(v, r.Ending):
			harmless = append(harmless, v.Repeated)
		default:
			status, lines := describeVariation(v)
			printParagraph(l.w, "If "+v.If+": "+status, lines)
		}
		l.printed[key] = true
	}
	if len(harmless) > 0 {
		printParagraph(l.w, "Nothing is sent if an event is written again: "+strings.Join(harmless, ", "), nil)
	}
	if omitted > 0 {
		printParagraph(l.w, "Omitted "+wording.Quantity(omitted, "variation")+" already listed above.", nil)
	}
}

func (l *whatIfList) printCancels(cancels []flow.Cancel) {
	for _, cancel := range cancels {
		payload := string(cancel.Payload)
		if cancel.Attempt != "" {
			payload += ", with the " + cancel.Attempt + " of the latest attempt"
		}
		if l.payloads[cancel.Event] != payload {
			printParagraph(l.w, fmt.Sprintf("Below, an added %s has the payload %s.", cancel.Event, payload), nil)
		}
		l.payloads[cancel.Event] = payload
	}
}

// variationKey returns a text that is equal for two variations that tell the reader the same. What one flow calls
// "refund #1", a flow with a single refund calls "refund". For a rejected undo, it does not matter what caused the undo.
func variationKey(v flow.Variation, flowEnding *flow.Ending) string {
	title := firstOrdinal.ReplaceAllString(cmp.Or(v.RejectedUndo, v.If), "")
	if isHarmlessRepeat(v, flowEnding) {
		return title
	}
	status, lines := describeVariation(v)
	return title + "\n" + status + "\n" + strings.Join(lines, "\n")
}

var firstOrdinal = regexp.MustCompile(` #1\b`)

// isHarmlessRepeat reports whether a variation repeats an event, sends nothing, and ends as its flow does.
func isHarmlessRepeat(v flow.Variation, flowEnding *flow.Ending) bool {
	status, lines := describeVariation(v)
	return v.Repeated != "" && status == flowEnding.Title() && slices.Equal(lines, endingLines(flowEnding))
}

func describeVariation(v flow.Variation) (status string, lines []string) {
	if v.NotRun != "" {
		return "not run", []string{v.NotRun}
	}
	return v.Ending.Title(), runLines(v.Calls, v.Ending)
}

func runLines(calls []flow.Call, ending *flow.Ending) []string {
	return slices.Concat(callLines(notableCalls(calls)), endingLines(ending))
}
