package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

func (c *recoverCmd) print(w io.Writer, r recovery.Result) {
	for _, f := range r.Failovers {
		fmt.Fprintf(w, "the monitor recovered from a failover; commits between %s and %s that had not reached Kafka may be lost, "+
			"so check the operator actions of that period\n", formatTime(f.From), formatTime(f.To))
		printAllInDoubt(w, f.AllInDoubt)
	}
	switch {
	case r.Reason != "":
		printRecovery(w, r.Report)
	case r.Err() == nil && !c.AcceptLoss && len(r.Failovers) == 0:
		fmt.Fprintf(w, "the database matches Kafka (%s); no data was lost\n", r.Server)
	default:
		fmt.Fprintf(w, "the database matches Kafka (%s)\n", r.Server)
	}
	printOwnStream(w, r.Stream)
	for _, s := range r.Sources {
		c.printSource(w, s)
	}
	printComparison(w, r.Rows)
}

func printOwnStream(w io.Writer, s *recovery.StreamResult) {
	if len(s.Reasons) > 0 {
		fmt.Fprintf(w, "%s: %s\n", audit.StreamName(""), strings.Join(s.Reasons, "; "))
		fmt.Fprintf(w, "rows %s: %d\n", republishVerb(s), s.Events)
	}
	printLosses(w, s)
}

func republishVerb(s *recovery.StreamResult) string {
	if s.Finished {
		return "republished"
	}
	return "to republish"
}

func printConnectorState(w io.Writer, s *recovery.StreamResult) {
	switch con := s.Connector; {
	case con == nil:
	case con.State == connector.Running && con.OffsetsDeleted:
		fmt.Fprintf(w, "connector %s was restarted from its slot\n", con.Name)
	case con.Resumed:
		fmt.Fprintf(w, "connector %s was resumed\n", con.Name)
	case con.State == connector.Stopped && (s.Err() == nil || s.OnlyHeld()):
		fmt.Fprintf(w, "connector %s is stopped: run %s to resume it, unless you use the relay\n",
			con.Name, suggest.RestartConnector(s.Source).Code())
	}
}

func printRecovery(w io.Writer, r *recovery.Report) {
	var events []string
	for _, topic := range slices.Sorted(maps.Keys(r.Events)) {
		events = append(events, fmt.Sprintf("%d in %s", r.Events[topic], topic))
	}
	fmt.Fprintf(w, "reason      %s\n", r.Reason)
	if !r.From.IsZero() {
		fmt.Fprintf(w, "period      %s to %s\n", formatTime(r.From), formatTime(r.To))
	}
	found := cmp.Or(strings.Join(events, ", "), "0")
	if len(r.Losses) == 0 {
		fmt.Fprintf(w, "events lost %s\n", found)
	} else {
		fmt.Fprintf(w, "events lost unknown (found in Kafka: %s)\n", found)
	}
	printForeign(w, r.Foreign)
	for _, loss := range r.Losses {
		fmt.Fprintf(w, "LOSS        %s  %s\n", formatTime(loss.From), loss.Description)
	}
	for _, source := range r.SourcesInDoubt {
		fmt.Fprintf(w, "in doubt    unknown events of source %s written until %s; each call is looked up, resent if idempotent, or left to you\n",
			source, formatTime(r.To))
	}
	d := r.Changes
	if d == nil {
		return
	}
	fmt.Fprintf(w, "in doubt    %d steps, of which %d need action now; Ebb asks about the others only if it cannot settle them\n",
		d.InDoubt, d.Parked)
	printAllInDoubt(w, d.AllInDoubt)
	for _, decision := range d.Decisions {
		fmt.Fprintf(w, "restored    %s\n", decision)
	}
	printManualSteps(w, d.Manual)
	if r.Err() == nil {
		fmt.Fprintf(w, "services can be started; run %s to list sagas that require operator action\n",
			suggest.ListSagasNeedingAttention().Code())
	}
}

// printManualSteps lists the steps that require operator action. Undos that depend on a future
// cancel are only counted, since there can be one for every restored aggregate.
func printManualSteps(w io.Writer, steps []recovery.ManualStep) {
	ifCanceled := map[string]int{}
	for _, t := range steps {
		if t.IfCanceled {
			ifCanceled[t.Destination]++
		} else {
			fmt.Fprintf(w, "operator    %s/%s: %s %s needs action, now or when its turn comes: %s\n",
				t.Source, escape(t.AggregateID), t.Destination, t.Direction, t.Reason)
		}
	}
	for _, dest := range slices.Sorted(maps.Keys(ifCanceled)) {
		fmt.Fprintf(w, "operator    %s undo steps that will require operator action if their aggregate is canceled: %d\n", dest, ifCanceled[dest])
	}
}

func (c *recoverCmd) printSource(w io.Writer, s *recovery.StreamResult) {
	if len(s.Reasons) > 0 {
		fmt.Fprintf(w, "source %s: %s\n", s.Source, strings.Join(s.Reasons, "; "))
	}
	if len(s.Reasons) == 0 && s.Err() == nil {
		fmt.Fprintf(w, "source %s: nothing to recover\n", s.Source)
	}
	if s.Window != nil {
		fmt.Fprintf(w, "rows compared: %s\n", describeWindow(*s.Window))
	}
	if s.Planned {
		fmt.Fprintf(w, "rows %s: %d, of which %d new events that can cause calls; not sent: %d from before the source, %d past retention, "+
			"%d held\n", republishVerb(s), s.Events, s.New, s.Prior, s.Expired, s.HeldCount)
	}
	printListedRows(w, s)
	printLosses(w, s)
	if s.Outcomes > 0 {
		fmt.Fprintf(w, "outcomes resent: %d\n", s.Outcomes)
	}
	printConnectorState(w, s)
	printComparison(w, s.Rows)
}

func printListedRows(w io.Writer, s *recovery.StreamResult) {
	printRows(w, "IN DOUBT", s.InDoubt)
	printUnlisted(w, "rows in doubt", s.InDoubtCount-len(s.InDoubt))
	printRows(w, "IN SLOT", s.InSlot)
	printUnlisted(w, "rows in the slot", s.InSlotCount-len(s.InSlot))
	printRows(w, "HELD", s.Held)
	printUnlisted(w, "held events", s.HeldCount-len(s.Held))
}

func describeWindow(window republish.Window) string {
	text := "all"
	if !window.Since.IsZero() {
		text = "those written since " + formatTime(window.Since)
	}
	if window.Reason != "" {
		text += ", because " + escape(window.Reason)
	}
	return text
}

func printUnlisted(w io.Writer, what string, n int) {
	if n > 0 {
		fmt.Fprintf(w, "and %d more %s\n", n, what)
	}
}

func printRows(w io.Writer, label string, rows []republish.ListedRow) {
	for _, r := range rows {
		line := fmt.Sprintf("%-11s %s:%s  %s/%s  %s  %s", label, r.Source, r.ID, r.Source, r.AggregateID, r.Type, r.Reason)
		if r.DeadLetter != 0 {
			line += fmt.Sprintf(" (dead letter %d)", r.DeadLetter)
		}
		fmt.Fprintln(w, escape(strings.TrimSpace(line)))
	}
}

func printLosses(w io.Writer, s *recovery.StreamResult) {
	for _, lost := range s.Lost {
		what := lost.Type
		if lost.Amount != "" {
			what += "  " + describeTotal([]string{lost.Source}, lost.Amount, lost.Currency)
		}
		fmt.Fprintf(w, "LOST        %s  event %s  %s/%s  %s  %s\n", formatTime(lost.Time), lost.ID, lost.Source, escape(lost.AggregateID),
			what, cmp.Or(wording.ForCode(lost.State), "no saga"))
	}
	printUnlisted(w, "lost events", s.LostCount-len(s.Lost))
	if s.HighestEventID > 0 {
		fmt.Fprintf(w, "highest event ID: %d\n", s.HighestEventID)
	}
	if s.HighestAggregateID > 0 {
		fmt.Fprintf(w, "highest %s ID: %d; the service must not issue it or a lower one again\n", s.Source, s.HighestAggregateID)
	}
	if s.SQL != "" {
		fmt.Fprintf(w, "run this in the service's database, so that new events do not reuse IDs:\n  %s\n", s.SQL)
	}
	for _, p := range s.Periods {
		from := "an unknown time"
		if !p.From.IsZero() {
			from = formatTime(p.From)
		}
		fmt.Fprintf(w, "LOSS        from %s to %s  %s\n", from, formatTime(p.To), p.Reason)
	}
	for _, note := range s.Notes {
		fmt.Fprintf(w, "note        %s\n", note)
	}
}

// maxPrintedRows is the maximum number of rows to print. It does not apply to --json.
const maxPrintedRows = 50

// printComparison prints the rows that a dry run did not find in Kafka. c is nil if it did not look.
func printComparison(w io.Writer, c *audit.Report) {
	if c == nil {
		return
	}
	fmt.Fprintf(w, "%d rows from %s to %s, %d records read\n", c.Rows, formatTime(c.From), formatTime(c.To), c.Records)
	scope := ""
	for _, s := range c.Skipped {
		fmt.Fprintf(w, "%s was not compared: %s\n", s.Stream(), s.Reason)
		scope = " in the compared outboxes"
	}
	if len(c.Missing) == 0 {
		fmt.Fprintln(w, "no missing rows"+scope)
		return
	}
	rows := [][]string{}
	var types []string
	for _, m := range c.Missing[:min(maxPrintedRows, len(c.Missing))] {
		types = append(types, m.AggregateType)
		note := "lost"
		if m.Expired {
			note = "past Kafka retention"
		}
		written := "unknown"
		if !m.CreatedAt.IsZero() {
			written = formatTime(m.CreatedAt)
		}
		rows = append(rows, []string{m.AggregateType + "/" + m.AggregateID, m.ID, m.Type, written, note})
	}
	printTable(w, "missing rows", []string{strings.ToUpper(explain.IDHeading(types)), "EVENT ID", "EVENT", "WRITTEN", "NOTE"}, rows)
	if more := len(c.Missing) - maxPrintedRows; more > 0 {
		fmt.Fprintf(w, "and %d more; use --json to list all\n", more)
	}
	if len(c.Missing) > 1 {
		fmt.Fprintln(w, "the rows are not in commit order: WRITTEN may be when a transaction began")
	}
	fmt.Fprintf(w, "%d missing, %d confirmed lost\n", len(c.Missing), c.Lost())
}

// printAllInDoubt says why a recovery has put the events of the outage in doubt, if it has.
func printAllInDoubt(w io.Writer, reason string) {
	if reason != "" {
		fmt.Fprintf(w, "in doubt    all new events until the recovery, because %s\n", reason)
	}
}
