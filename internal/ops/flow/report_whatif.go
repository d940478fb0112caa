package flow

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/wording"
)

// addWhatIf adds a flow with its variations, except those that are listed for an earlier flow.
func (r *report) addWhatIf(result Result) {
	r.addParagraph(result.File+": "+result.Ending.Title(), runLines(result.Calls, result.Ending))
	r.addCancels(result.Cancels)
	var harmless []string
	omitted := 0
	for _, v := range result.Variations {
		key := variationKey(v, result.Ending)
		switch {
		case r.listed[key]:
			omitted++
		case isHarmlessRepeat(v, result.Ending):
			harmless = append(harmless, v.Repeated)
		default:
			status, lines := describeVariation(v)
			r.addParagraph("If "+v.If+": "+status, lines)
		}
		r.listed[key] = true
	}
	if len(harmless) > 0 {
		r.addParagraph("Nothing is sent if an event is written again: "+strings.Join(harmless, ", "), nil)
	}
	if omitted > 0 {
		r.addParagraph("Omitted "+wording.Quantity(omitted, "variation")+" already listed above.", nil)
	}
}

func (r *report) addCancels(cancels []Cancel) {
	for _, cancel := range cancels {
		payload := string(cancel.Payload)
		if cancel.Attempt != "" {
			payload += ", with the " + cancel.Attempt + " of the latest attempt"
		}
		if r.payloads[cancel.Event] != payload {
			r.addParagraph(fmt.Sprintf("Below, an added %s has the payload %s.", cancel.Event, payload), nil)
		}
		r.payloads[cancel.Event] = payload
	}
}

// variationKey returns a text that is equal for two variations that tell the reader the same. What one flow calls
// "refund #1", a flow with a single refund calls "refund". For a rejected undo, it does not matter what caused the undo.
func variationKey(v Variation, flowEnding *Ending) string {
	title := firstOrdinal.ReplaceAllString(cmp.Or(v.RejectedUndo, v.If), "")
	if isHarmlessRepeat(v, flowEnding) {
		return title
	}
	status, lines := describeVariation(v)
	return title + "\n" + status + "\n" + strings.Join(lines, "\n")
}

var firstOrdinal = regexp.MustCompile(` #1\b`)

// isHarmlessRepeat reports whether a variation repeats an event, sends nothing, and ends as its flow does.
func isHarmlessRepeat(v Variation, flowEnding *Ending) bool {
	status, lines := describeVariation(v)
	return v.Repeated != "" && status == flowEnding.Title() && slices.Equal(lines, endingLines(flowEnding))
}

func describeVariation(v Variation) (status string, lines []string) {
	if v.NotRun != "" {
		return "not run", []string{v.NotRun}
	}
	return v.Ending.Title(), runLines(v.Calls, v.Ending)
}

func runLines(calls []Call, ending *Ending) []string {
	return slices.Concat(callLines(notableCalls(calls)), endingLines(ending))
}
