package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// statusPrinter prints the status as text.
type statusPrinter struct{ links helpLinks }

func (p statusPrinter) printWatched(w io.Writer, s health.Status) {
	fmt.Fprintf(w, "status at %s\n\n", formatTime(s.CheckedAt))
	p.print(w, s)
	fmt.Fprintln(w)
}

func (p statusPrinter) print(w io.Writer, s health.Status) {
	summary := s.Summary()
	fmt.Fprintln(w, escape(summary.Line()))
	if summary.Detail != "" {
		fmt.Fprintln(w, escape(summary.Detail))
	}
	if s.Withheld != "" {
		fmt.Fprintf(w, "No orders are shown: %s.\n", s.Withheld)
	}
	for _, section := range health.Sections(s.Findings) {
		var lines []string
		for _, f := range section.Findings {
			lines = append(lines, findingLines(f, s.CheckedAt)...)
			lines = append(lines, "  help: "+p.links.to(f.Headline))
		}
		printStatusSection(w, section.Group.Title(), lines)
	}
	if len(s.Pipeline) == 0 { // no check could run
		return
	}
	printStatusSection(w, "Notes", noteLines(s.Notes, s.CheckedAt))
	printStatusSection(w, "Destinations", destinationLines(s.Destinations))
	printStatusSection(w, "Sources", sourceLines(s.Sources, s.CheckedAt))
	printStatusSection(w, "Pipeline", pipelineLines(s))
	printStatusSection(w, "Checks", checkLines(s))
}

// printStatusSection prints indented lines under a title, unless there are none.
func printStatusSection(w io.Writer, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(w, "\n%s\n", title)
	}
	for _, line := range lines {
		fmt.Fprintf(w, "  %s\n", escape(trimRight(line)))
	}
}

func findingLines(f inspect.Finding, now time.Time) []string {
	lines := []string{wording.Shorten(f.Headline.String()) + checkedAgo(f.CheckedAt, now)}
	var extent []string
	if f.Impact != nil && f.Impact.Aggregates > 0 {
		extent = describeImpact(f.Impact)
	}
	if !f.Since.IsZero() {
		extent = append(extent, "for "+wording.Duration(now.Sub(f.Since)))
	}
	details := []string{strings.Join(extent, ", ")}
	details = append(details, strings.Split(suggest.BreakAnswers(escape(wording.ShortenParagraph(f.Detail()))), "\n")...)
	if f.Impact != nil && f.Impact.Hold != nil {
		details = append(details, holdLines(f.Impact.Hold)...)
	}
	details = append(details, f.Fix.Lines()...)
	for _, text := range details {
		if text != "" {
			lines = append(lines, "  "+text)
		}
	}
	return lines
}

// holdLines says what started a compensation hold, and how to list the orders that it came too late for.
func holdLines(hold *inspect.Hold) []string {
	if hold.Rejected == 0 {
		return []string{hold.Reason}
	}
	return []string{hold.Reason, hold.DescribeRejected() + ": " + suggest.Line(hold.ListRejected)}
}

// describeImpact returns phrases such as "5 bookings" and "booking total 612.50 EUR".
func describeImpact(impact *inspect.Impact) []string {
	phrases := []string{impact.Affected()}
	var amounts []string
	for _, currency := range slices.Sorted(maps.Keys(impact.Amounts)) {
		amounts = append(amounts, wording.Money(impact.Amounts[currency], currency))
	}
	if len(amounts) > 0 {
		phrases = append(phrases, explain.TotalNoun([]string{impact.Source})+" "+wording.List(amounts))
	}
	if impact.UnknownAmounts > 0 {
		phrases = append(phrases, wording.Number(impact.UnknownAmounts)+" with unknown total")
	}
	return phrases
}

// checkedAgo returns the age of a result that is cached or comes from the monitor, or else "".
func checkedAgo(at, now time.Time) string {
	age := now.Sub(at).Round(time.Second)
	if at.IsZero() || age <= 0 {
		return ""
	}
	return fmt.Sprintf(" (checked %s ago)", wording.Duration(age))
}

func noteLines(notes []inspect.Note, now time.Time) []string {
	var lines []string
	for _, n := range notes {
		lines = append(lines, wording.ShortenParagraph(n.Message)+" The latest was "+wording.Relative(now, n.Latest)+".")
		for _, text := range n.Fix.Lines() {
			lines = append(lines, "  "+text)
		}
	}
	return lines
}

func destinationLines(destinations []inspect.DestinationState) []string {
	width := 0
	for _, d := range destinations {
		width = max(width, len(d.Name))
	}
	var lines []string
	for _, d := range destinations {
		var counts []string
		if d.Parked > 0 {
			counts = append(counts, wording.NeedAction(d.Parked))
		}
		if d.Waiting > 0 {
			counts = append(counts, wording.Number(d.Waiting)+" waiting")
		}
		lines = append(lines, fmt.Sprintf("%-*s  %-6s  %s", width, d.Name, d.Health.Title(), strings.Join(counts, ", ")))
	}
	return lines
}

func sourceLines(sources []health.Source, now time.Time) []string {
	var lines []string
	for _, s := range sources {
		lines = append(lines, s.Aggregate+"  "+describeIndicator(s.Audit, now))
		if s.Coverage.SQL != "" {
			lines = append(lines, "  to audit it, run: "+s.Coverage.SQL)
		}
		lines = append(lines, "  "+describeSource(s, now))
	}
	return lines
}

// describeSource says where a source's events come from, and how current they are.
func describeSource(s health.Source, now time.Time) string {
	phrases := []string{s.Origin()}
	switch {
	case s.Stream == nil:
	case s.Stream.Reader == "":
		phrases = append(phrases, "not being read")
	default:
		phrases = append(phrases, "read by "+s.Stream.Reader, s.Stream.Lag()+" behind")
	}
	switch {
	case s.LastEvent == nil:
	case s.LastEvent.IsZero():
		phrases = append(phrases, "no events in Kafka")
	default:
		phrases = append(phrases, "last event "+wording.Relative(now, *s.LastEvent))
	}
	return strings.Join(phrases, ", ")
}

func describeIndicator(i health.Indicator, now time.Time) string {
	text := i.Text
	if !i.AsOf.IsZero() {
		text += ", as of " + wording.Duration(now.Sub(i.AsOf)) + " ago"
	}
	if i.Note != "" {
		text += " (" + i.Note + ")"
	}
	return text
}

func pipelineLines(s health.Status) []string {
	var lines []string
	for _, i := range s.Indicators {
		lines = append(lines, describeIndicator(i, s.CheckedAt))
	}
	stats := s.Sagas
	if stats.Since.IsZero() { // they are withheld, or a finding says why they could not be read
		return lines
	}
	open := "Unfinished events: " + wording.Number(stats.Open)
	if stats.OldestSince != nil {
		open += fmt.Sprintf(" (the oldest, of %s %s, for %s)",
			stats.OldestAggregate, wording.Shorten(stats.Oldest), wording.Duration(s.CheckedAt.Sub(*stats.OldestSince)))
	}
	if stats.Sleeping > 0 {
		open += ", plus " + stats.SleepingTally().String() + " waiting for a delay"
	}
	finished := "Finished in the last hour: 0"
	if stats.Finished > 0 {
		finished = fmt.Sprintf("Finished in the last %s: %s (%s rejected or canceled), %.3g per second",
			wording.Duration(s.CheckedAt.Sub(stats.Since)), wording.Number(stats.Finished), wording.Number(stats.Compensated), stats.PerSecond)
	}
	if stats.P99 > 0 {
		finished += fmt.Sprintf(", p50 %s, p99 %s", seconds(stats.Median), seconds(stats.P99))
	}
	return append(lines, open, finished)
}

// checkLines lists the checks by subject, with what they have observed.
func checkLines(s health.Status) []string {
	var subjects []string
	for _, k := range s.Checks {
		if !slices.Contains(subjects, k.Subject) {
			subjects = append(subjects, k.Subject)
		}
	}
	observed := map[string]string{}
	for _, c := range s.Pipeline {
		observed[c.Name] = c.State
	}
	var lines []string
	for _, subject := range subjects {
		lines = append(lines, subject+"  "+observed[subject])
		for _, k := range s.Checks {
			if k.Subject == subject {
				detail := wording.ShortenParagraph(k.Detail)
				lines = append(lines, fmt.Sprintf("  %-7s  %-14s  %s%s", k.State, k.Check, detail, checkedAgo(k.CheckedAt, s.CheckedAt)))
			}
		}
	}
	return lines
}

func seconds(s float64) time.Duration { return roundMillis(time.Duration(s * float64(time.Second))) }
