package main

import (
	"cmp"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// bulkFlags holds the flags shared by commands that start a bulk operation.
type bulkFlags struct {
	changeFlags
	Rate int  `help:"Maximum items per second. By default, the operation runs as fast as the destination responds." placeholder:"N"`
	Wait bool `help:"Wait until every item has finished, and exit 1 if any failed." xor:"dry-run"`
}

// approveSelection calls approve with the plan for s. A replay requires scan.
func (f bulkFlags) approveSelection(e *env, cfg inspect.StatusConfig, s bulk.Selection, scan bulk.Backfill) (string, error) {
	return f.approve(e, cfg.Pool, s.Action, s.Target(), func() (preview, error) {
		plan, err := bulk.Preview(e.ctx, cfg, s, f.Rate, scan)
		if blocked := plan.Blocked(); blocked != nil && !f.DryRun {
			err = fmt.Errorf("%w; see %s", blocked, suggest.Why(plan.Aggregate().String()).Code())
		}
		return previewOf(plan), err
	})
}

func previewOf(plan bulk.Plan) preview {
	return preview{plan.Header, plan, func(w io.Writer) { printPlan(w, plan) }}
}

// startOperation previews an operation and starts it after confirmation.
func (f bulkFlags) startOperation(e *env, db dbFlags, s bulk.Selection, scan bulk.Backfill) error {
	if err := f.checkSelection(s); err != nil {
		return err
	}
	r, err := e.openOrders(db)
	if err != nil {
		return err
	}
	defer r.Close()
	plan, err := f.approveSelection(e, inspectConfig(r.Env, r.Store), s, scan)
	if err != nil {
		return err
	}
	if plan == "" {
		return nil
	}
	id, err := bulk.Start(e.ctx, r.Pool, plan, e.auditInfo(f.Reason))
	if err != nil {
		return err
	}
	o, err := bulk.Get(e.ctx, r.Pool, id)
	if err != nil {
		return err
	}
	follow := f.Wait || e.live && !f.Yes // a script waits only if it asks to, even on a terminal
	if !follow {
		return printOne(e, o, printStartedOperation)
	}
	if !e.json { // the only JSON document is the result
		printStartedOperation(e.stdout, o)
	}
	return e.awaitOperation(id, bulk.TrackOperation(r.Pool, r.Store, id))
}

// checkSelection validates the flags together with the selection that they describe.
func (f bulkFlags) checkSelection(s bulk.Selection) error {
	if err := f.check(s.HasFilters() || f.Rate != 0); err != nil {
		return err
	}
	if f.Plan != "" {
		return nil
	}
	return s.Validate()
}

func printStartedOperation(w io.Writer, o bulk.Operation) {
	fmt.Fprintf(w, "operation %d: %s %s, %d total; see %s\n", o.ID, o.Verb(), escape(o.Selection), o.Items, suggest.ShowOperation(o.ID).Code())
	if bulk.Action(o.Action) == bulk.Cancel {
		fmt.Fprintln(w, "Anything that changes before its turn is not canceled, and is reported by `ebb status`.")
	}
}

func printPlan(w io.Writer, plan bulk.Plan) {
	for _, note := range plan.Notes {
		fmt.Fprintln(w, escape(note))
	}
	if plan.Rows != nil {
		printSheetRows(w, plan.Rows)
		fmt.Fprintln(w)
	}
	rows := make([][]string, len(plan.Steps))
	for i, p := range plan.Steps {
		rows[i] = []string{orDash(p.Destination), string(p.Effect), strconv.Itoa(p.Steps), orDash(escape(p.Reason))}
	}
	printTable(w, "steps selected", []string{"DESTINATION", "EFFECT", "STEPS", "REASON"}, rows)
	if plan.Rows == nil {
		printAggregates(w, plan)
	}
	for _, x := range plan.Totals {
		fmt.Fprintf(w, "%s: %d  %s\n", explain.Nouns(plan.TotalSources), x.Aggregates, describeTotal(plan.TotalSources, x.Amount, x.Currency))
	}
	if plan.Seconds > 0 {
		fmt.Fprintf(w, "estimated duration: at least %s due to rate limits\n", time.Duration(plan.Seconds)*time.Second)
	}
}

// printAggregates lists what a plan sends for each aggregate.
func printAggregates(w io.Writer, plan bulk.Plan) {
	for _, o := range plan.Aggregates {
		if undos := o.Undos(); len(undos) > 0 {
			fmt.Fprintf(w, "%s %s: %s\n", o.Aggregate, escape(o.AggregateID), escape(strings.Join(undos, ", ")))
		}
	}
	for _, event := range plan.LaterEvents {
		fmt.Fprintf(w, "%s %s (%s): %s\n",
			wording.Quantity(event.Events, "later event"), escape(event.Type), escape(event.Subjects()), event.Effect)
	}
	printResolvedCalls(w, plan)
	printResolutionExamples(w, plan)
}

// printResolvedCalls lists every call that the resolutions of an operation let Ebb send.
func printResolvedCalls(w io.Writer, plan bulk.Plan) {
	if plan.Action != bulk.Resolve {
		return
	}
	for _, o := range plan.Aggregates {
		for _, step := range o.Steps {
			switch step.Effect {
			case bulk.Call:
				fmt.Fprintf(w, "%s %s: call %s\n", o.Aggregate, escape(o.AggregateID), step.Destination)
			case bulk.InDoubt:
				fmt.Fprintf(w, "%s %s: look up or resend %s\n", o.Aggregate, escape(o.AggregateID), step.Destination)
			default:
			}
		}
	}
}

// printResolutionExamples prints some of the undos that a resolution stores, and some of the steps that it leaves out for each reason.
func printResolutionExamples(w io.Writer, plan bulk.Plan) {
	const maxExamples = 5
	seen := map[bulk.PlannedSteps]int{}
	omitted := 0
	for _, o := range plan.Aggregates {
		for _, step := range o.Steps {
			var text string
			switch {
			case step.StoredUndo != "":
				text = "undo at " + step.Destination + ", sent only if needed later: " + step.StoredUndo
			case step.Effect == bulk.Unchanged:
				text = string(step.Effect) + ": " + step.Reason
			default:
				continue
			}
			seen[step.Group()]++
			if seen[step.Group()] > maxExamples {
				omitted++
				continue
			}
			fmt.Fprintf(w, "%s %s: %s\n", o.Aggregate, escape(o.AggregateID), escape(wording.Shorten(text)))
		}
	}
	if omitted > 0 {
		fmt.Fprintf(w, "and %d more like these, which --dry-run --json lists\n", omitted)
	}
}

// describeTotal labels the amount of aggregates of the given types, as in "booking total 12.50 EUR".
func describeTotal(types []string, amount, currency string) string {
	return explain.TotalNoun(types) + " " + cmp.Or(strings.TrimSpace(amount+" "+currency), "unknown")
}
