package flow

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/wording"
)

// Report returns the lines that describe results. With whatIf, they list the calls and the variations of each flow that
// has passed. The lines can contain control characters from the project's files.
func Report(results []Result, whatIf bool) []string {
	r := report{listed: map[string]bool{}, payloads: map[string]string{}}
	for _, result := range results {
		switch {
		case result.Failure != nil:
			r.addFailure(result)
		case whatIf:
			r.addWhatIf(result)
		default:
			r.add("", result.File+": ok, "+result.Ending.Title())
			r.add("  ", delayLines(result.Ending)...)
		}
	}
	failed := CountFailed(results)
	return append(r.lines, fmt.Sprintf("%s passed, %d failed", wording.Quantity(len(results)-failed, "flow"), failed))
}

// CountFailed returns the number of flows that have failed.
func CountFailed(results []Result) (failed int) {
	for _, r := range results {
		if r.Failure != nil {
			failed++
		}
	}
	return failed
}

// report collects the lines of [Report].
type report struct {
	lines []string
	// listed holds the key of each variation so far. See variationKey.
	listed map[string]bool
	// payloads holds the payload that was last listed for each type of cancel.
	payloads map[string]string
}

func (r *report) add(indent string, lines ...string) {
	for _, line := range lines {
		r.lines = append(r.lines, strings.TrimRight(indent+line, " "))
	}
}

func (r *report) addFailure(result Result) {
	f := result.Failure
	r.add("", dryrun.FailureLines(fmt.Sprintf("%s:%d: FAIL %s", result.File, f.Line, f.Subject), f.Changes, f.Note)...)
	calls := callLines(result.Calls)
	if len(calls) == 0 {
		calls = []string{"none"}
	}
	r.add("  ", "calls so far:")
	r.add("    ", calls...)
	if result.Ending != nil {
		r.add("  ", "status: "+result.Ending.Title())
		r.add("    ", endingLines(result.Ending)...)
	}
	r.add("", "")
}

func (r *report) addParagraph(title string, lines []string) {
	r.add("", title)
	r.add("  ", lines...)
	r.add("", "")
}

// notableCalls omits the skipped requests, and the polls that found no result.
func notableCalls(calls []Call) []Call {
	return slices.DeleteFunc(slices.Clone(calls), func(c Call) bool {
		_, purpose := config.SplitCallKind(c.Kind)
		return c.Result == "skipped" || c.Result == "pending" && (purpose == "poll" || purpose == "lookup")
	})
}

// callLines returns a line for each call, with the requests aligned.
func callLines(calls []Call) []string {
	width := 0
	for _, c := range calls {
		width = max(width, len(callName(c)))
	}
	var lines []string
	for _, c := range calls {
		lines = append(lines, fmt.Sprintf("%-*s  %s", width, callName(c), describeCall(c)))
	}
	return lines
}

// callName returns the destination of a request, and the kind and the destination of any other call.
func callName(c Call) string {
	return strings.TrimPrefix(c.Kind+" "+c.Destination, "request ")
}

// describeCall returns a call's method, path and body, its time if it has a delay, and its result unless it has succeeded.
func describeCall(c Call) string {
	var words []string
	switch {
	case c.Request != nil:
		words = []string{c.Request.Method, c.Request.URL, string(c.Request.Payload())}
	case config.IsCallback(c.Kind):
		words = []string{c.VendorID}
	case c.Result == "parked": // the ending says that the order needs action
		return "not sent: " + c.Reason
	default:
		return fmt.Sprintf("not sent (%s: %s)", c.Result, c.Reason)
	}
	if !c.SentAt.IsZero() {
		words = append(words, "at "+wording.ISO(c.SentAt))
	}
	if c.Result != "" && c.Result != "succeeded" {
		words = append(words, "("+c.Result+")")
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// endingLines returns what the status of an ending leaves unsaid.
func endingLines(e *Ending) []string {
	var lines []string
	if e.Headline != nil {
		lines = append(lines, "why: "+e.Headline.String())
	}
	for _, reason := range e.DeadLetters {
		lines = append(lines, "dead letter: "+reason)
	}
	lines = append(lines, delayLines(e)...)
	if len(e.Waiting) > 0 {
		lines = append(lines, "waiting: "+strings.Join(e.Waiting, ", "))
	}
	if certain := describeEffects(e.Effects, false); certain != "" {
		lines = append(lines, "in effect: "+certain)
	}
	if uncertain := describeEffects(e.Effects, true); uncertain != "" {
		lines = append(lines, "may be in effect: "+uncertain)
	}
	return lines
}

func delayLines(e *Ending) []string {
	var lines []string
	for _, delay := range e.Delays {
		lines = append(lines, "delayed: "+delay.Destination+" until "+wording.ISO(delay.Until))
	}
	return lines
}

// describeEffects lists the effects that are uncertain, or those that are not.
func describeEffects(effects []Effect, uncertain bool) string {
	var names []string
	for _, e := range effects {
		if e.Uncertain != uncertain {
			continue
		}
		name := strings.TrimSpace(e.Destination + " " + e.Record)
		if e.Twice {
			name += " (twice)"
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}
