package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// printMatch says what a reference matched, unless it is the target's own ID. An event ID can look like an aggregate's.
func printMatch(w io.Writer, ref string, t inspect.Target) {
	if t.Match == "" {
		return
	}
	location := inspect.Match{Kind: t.Match}.Location()
	fmt.Fprintf(w, "%s matched an %s in %s %s\n\n", escape(ref), location, t.Key.Type, escape(t.Key.ID))
}

// printUndelivered prints an event of an aggregate that is a dead letter, and therefore has no saga.
func printUndelivered(w io.Writer, key sagastore.Key, event inspect.UndeliveredEvent) {
	fmt.Fprintf(w, "%s %s  %s\n", key.Type, escape(key.ID), escape(event.Headline.String()))
	printLine(w, "  ", "reason", event.Reason)
	printFix(w, "  ", event.Fix)
	fmt.Fprintln(w)
}

// printSagas prints sagas with their steps, attempts and wait reasons.
func printSagas(w io.Writer, sagas []sagastore.SagaView) {
	for i, s := range sagas {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintf(w, "%s %s  %s, version %d  %s\n",
			s.Aggregate.Type, escape(s.Aggregate.Key), escape(s.EventType), s.Version, explain.StatusOf(s).Title())
		if len(sagas) > 1 { // the aggregate's ID is then not enough to name one
			printLine(w, "  ", "saga ID", s.ID.String())
		}
		fmt.Fprintf(w, "  started %s, updated %s\n", formatTime(s.CreatedAt), formatTime(s.UpdatedAt))
		fmt.Fprintf(w, "  %s\n", escape(s.Headline.String()))
		for _, note := range explain.Notes(s) {
			printLine(w, "  ", "note", note)
		}
		if s.RejectedBy() == "" { // otherwise the rejected step has it as its detail
			printLine(w, "  ", "reason", s.Reason)
		}
		if !slices.ContainsFunc(s.Steps, func(t sagastore.StepView) bool { return t.Next.Equal(s.Next.Fix) }) {
			printFix(w, "  ", s.Next.After(suggest.ShowSaga(s.Key().String())))
		}
		for _, t := range s.Steps {
			printStep(w, s, t)
		}
	}
}

// printStep prints a step with its details, which are the only place for rule text.
func printStep(w io.Writer, s sagastore.SagaView, t sagastore.StepView) {
	const indent = "      "
	printStepLine(w, s.Steps, t)
	if t.Waits != "" || t.Headline.Detail != "" || t.State == saga.Abandoned {
		fmt.Fprintln(w, indent+escape(t.Headline.String()))
	}
	printLine(w, indent, "detail", t.Reason)
	if t.StepDetails != nil {
		printAttempts(w, s.CreatedAt, t.Attempts, t.Rules.Handler)
		printRequest(w, t.Request)
	}
	switch {
	case t.State == saga.Parked:
		fmt.Fprintf(w, "%sin doubt: %t; Idempotency-Key %s\n", indent, t.InDoubt(), t.Key)
	case t.Deadline != nil:
		printLine(w, indent, "deadline", formatTime(*t.Deadline))
	case t.NextTry != nil:
		printLine(w, indent, "next try", formatNextTry(*t.NextTry, time.Now()))
	}
	printFix(w, indent, t.Next.After(suggest.ShowSaga(s.Key().String())))
}

// formatNextTry formats when a call is due. That time passes during an outage, because only a few calls probe the API.
func formatNextTry(due, now time.Time) string {
	if due.After(now) {
		return formatTime(due)
	}
	return "as soon as it is this call's turn"
}

// printLine prints a labeled line unless text is empty.
func printLine(w io.Writer, indent, label, text string) {
	if text != "" {
		fmt.Fprintf(w, "%s%s: %s\n", indent, label, escape(text))
	}
}

// printFix prints what to do next, and any question that an operator has to decide.
func printFix(w io.Writer, indent string, fix suggest.Fix) {
	for _, line := range fix.Lines() {
		fmt.Fprintln(w, indent+escape(line))
	}
}

// printNext prints a next step that is described in words.
func printNext(w io.Writer, indent, step string) { printFix(w, indent, suggest.Fix{Note: step}) }

// printRequest prints the request that every attempt of a step sends.
func printRequest(w io.Writer, r *sagastore.RequestView) {
	if r == nil {
		return
	}
	printLine(w, "      ", "request", strings.TrimSpace(r.Method+" "+r.URL+" "+r.Body))
	for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
		fmt.Fprintf(w, "        %s: %s\n", escape(name), escape(r.Headers[name]))
	}
}

// printStepLine prints a step and its position in completion order. Steps are undone in the reverse
// of that order.
func printStepLine(w io.Writer, all []sagastore.StepView, t sagastore.StepView) {
	line := fmt.Sprintf("  %-14s %-4s %-12s", t.Dest, t.Dir, explain.MarkOf(t).Title())
	if t.Dir == saga.Do && t.Seq > 0 {
		line += "  completed " + ordinal(completionRank(all, t))
	}
	if t.Resolution != "" && !strings.EqualFold(t.Resolution, t.State.String()) {
		line += "  resolution " + escape(t.Resolution)
	}
	fmt.Fprintln(w, trimRight(line))
}

// completionRank returns t's position in completion order among steps with the same direction.
func completionRank(all []sagastore.StepView, t sagastore.StepView) (n int) {
	for _, other := range all {
		if other.Dir == t.Dir && other.Seq > 0 && other.Seq <= t.Seq {
			n++
		}
	}
	return n
}

func ordinal(n int) string {
	suffix := "th"
	if n%100 < 11 || n%100 > 13 {
		switch n % 10 {
		case 1:
			suffix = "st"
		case 2:
			suffix = "nd"
		case 3:
			suffix = "rd"
		}
	}
	return strconv.Itoa(n) + suffix
}

// maxPrintedAttempts limits the attempts printed per step, because an outage can produce a large
// number.
const maxPrintedAttempts = 20

func printAttempts(w io.Writer, start time.Time, attempts []sagastore.AttemptView, isHandler bool) {
	if omitted := len(attempts) - maxPrintedAttempts; omitted > 0 {
		fmt.Fprintf(w, "      … %d earlier attempts omitted; use --json to show all\n", omitted)
		attempts = attempts[omitted:]
	}
	for _, a := range attempts {
		printAttempt(w, start, a, isHandler)
	}
}

// printAttempt prints an attempt with its offset from the start of the saga. JSON output uses the
// absolute time.
func printAttempt(w io.Writer, start time.Time, a sagastore.AttemptView, isHandler bool) {
	latency := time.Duration(a.Micros) * time.Microsecond
	offset := roundMillis(max(0, a.StartedAt.Sub(start))) // a recovery starts a saga after its restored attempts
	outcome := wording.ForCode(a.Outcome)
	status := "no response"
	if a.Status > 0 {
		status = fmt.Sprintf("status %d", a.Status)
	}
	result := outcome + "  " + status
	if isHandler {
		result = explain.HandlerResult(a)
	}
	line := fmt.Sprintf("      attempt %d  %s  +%s  %s  took %s",
		a.Attempt, formatTime(a.StartedAt), offset, result,
		latency.Round(100*time.Microsecond))
	if a.Delivered {
		line = fmt.Sprintf("      delivered  %s  +%s  %s", formatTime(a.StartedAt), offset, outcome)
	} else if !isHandler && !a.Sent && a.Outcome != saga.OutcomeNotSent.String() {
		line += "  not sent"
	}
	if a.Conflict() {
		line += "  not applied (conflict)"
	} else if a.Fenced {
		line += "  ignored (late result)"
	}
	if a.Error != "" {
		line += "  " + escape(a.Error)
	}
	fmt.Fprintln(w, line)
	if a.Response != "" {
		fmt.Fprintf(w, "        response: %s\n", escape(a.Response))
	}
}

func roundMillis(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
