package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/flow"
)

func printFlows(w io.Writer, results []flow.Result, whatIf bool) {
	list := newWhatIfList(w)
	for _, r := range results {
		switch {
		case r.Failure != nil:
			printFailedFlow(w, r)
		case whatIf:
			list.printFlow(r)
		default:
			fmt.Fprintf(w, "%s: ok, %s\n", escape(r.File), r.Ending.Title())
		}
	}
	failed := countFailedFlows(results)
	fmt.Fprintf(w, "%s passed, %d failed\n", wording.Quantity(len(results)-failed, "flow"), failed)
}

func printFailedFlow(w io.Writer, r flow.Result) {
	f := r.Failure
	printFailure(w, fmt.Sprintf("%s:%d: FAIL %s", r.File, f.Line, f.Subject), f.Changes, f.Note)
	lines := callLines(r.Calls)
	if len(lines) == 0 {
		lines = []string{"none"}
	}
	printSection(w, "  calls so far:", lines)
	if r.Ending != nil {
		printSection(w, "  status: "+r.Ending.Title(), endingLines(r.Ending))
	}
	fmt.Fprintln(w)
}

func printParagraph(w io.Writer, title string, lines []string) {
	fmt.Fprintln(w, escape(title))
	for _, line := range lines {
		fmt.Fprintln(w, "  "+escape(line))
	}
	fmt.Fprintln(w)
}

// notableCalls omits the skipped requests, and the polls that found no result.
func notableCalls(calls []flow.Call) []flow.Call {
	return slices.DeleteFunc(slices.Clone(calls), func(c flow.Call) bool {
		_, purpose := config.SplitCallKind(c.Kind)
		return c.Result == "skipped" || c.Result == "pending" && (purpose == "poll" || purpose == "lookup")
	})
}

// callLines returns a line for each call, with the requests aligned.
func callLines(calls []flow.Call) []string {
	width := 0
	for _, c := range calls {
		width = max(width, len(callName(c)))
	}
	var lines []string
	for _, c := range calls {
		lines = append(lines, trimRight(fmt.Sprintf("%-*s  %s", width, callName(c), describeCall(c))))
	}
	return lines
}

// callName returns the destination of a request, and the kind and the destination of any other call.
func callName(c flow.Call) string {
	return strings.TrimPrefix(c.Kind+" "+c.Destination, "request ")
}

// describeCall returns a call's method, path and body, and its result unless it has succeeded.
func describeCall(c flow.Call) string {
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
	if c.Result != "" && c.Result != "succeeded" {
		words = append(words, "("+c.Result+")")
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// endingLines returns what the status of an ending leaves unsaid.
func endingLines(e *flow.Ending) []string {
	var lines []string
	if e.Headline != nil {
		lines = append(lines, "why: "+e.Headline.String())
	}
	for _, reason := range e.DeadLetters {
		lines = append(lines, "dead letter: "+reason)
	}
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

// describeEffects lists the effects that are uncertain, or those that are not.
func describeEffects(effects []flow.Effect, uncertain bool) string {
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
