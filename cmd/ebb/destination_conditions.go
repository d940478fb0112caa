package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

type destinationConditionsCmd struct {
	Name    string `arg:"" help:"Destination name."`
	Version int    `arg:"" optional:"" help:"Version of its file. Defaults to the latest one that changed its conditions."`
	Use     string `help:"Choose the old or the new conditions. Without it, the command shows what each would do." placeholder:"old|new" nonempty:""`
	changeFlags
	dbFlags
}

func (destinationConditionsCmd) Help() string {
	return `If a deployment changes whether a waiting call is made, that call needs action until you choose which conditions
apply. The choice covers every destination file that was applied together with this version, and also the calls whose
turn comes later. You can therefore make it right after "ebb apply". It cannot be changed afterward.

The plan lists what each choice sends and skips. The new conditions are refused while one of those orders lacks a step at
a destination that was added, or has one at a destination that was removed. New events, and notices, always follow the
new conditions.

Examples:

  ebb destination conditions billing
  ebb destination conditions billing 2 --use old --reason "open orders stay with the first provider"`
}

func (c *destinationConditionsCmd) Run(e *env) error {
	choice := saga.ConditionChoice(c.Use)
	if err := c.checkChoice(choice); err != nil {
		return err
	}
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := inspect.CheckDestination(e.ctx, r.Store, c.Name); err != nil {
		return err
	}
	d, err := conditions.Describe(e.ctx, r.Store, c.Name, c.Version)
	if err != nil {
		return err
	}
	cfg := inspectConfig(r.Env, r.Store)
	if choice == "" {
		plan, err := bulk.PreviewConditions(e.ctx, cfg, d)
		if err != nil {
			return err
		}
		return printOne(e, plan, printConditionsQuestion)
	}
	planID, err := c.approve(e, cfg, d, choice)
	if err != nil {
		return err
	}
	if c.DryRun {
		return nil
	}
	if err := bulk.CheckConditions(e.ctx, cfg, d, choice, planID); err != nil {
		return err
	}
	if err := r.Store.Operator.StoreConditionChoice(e.ctx, d.Destination, d.Version, choice, e.auditInfo(c.Reason)); err != nil {
		return err
	}
	d, err = conditions.Describe(e.ctx, r.Store, d.Destination, d.Version)
	if err != nil {
		return err
	}
	return printOne(e, d, printConditionChoice)
}

// approve shows the plan of a choice and asks for confirmation, unless this is a dry run. It returns the plan's ID.
func (c *destinationConditionsCmd) approve(
	e *env, cfg inspect.StatusConfig, d conditions.Deployment, choice saga.ConditionChoice,
) (string, error) {
	plan, err := bulk.PreviewConditions(e.ctx, cfg, d)
	if err != nil {
		return "", err
	}
	if err := plan.Check(choice); err != nil {
		return "", errors.Join(printOne(e, plan, printConditionsPlan), err)
	}
	summary := "Use the " + c.Use + " conditions for the calls that were waiting"
	shown := preview{
		Header:   bulk.Header{ID: plan.ID, Action: bulk.ChooseConditions, Summary: summary},
		document: plan,
		print: func(w io.Writer) {
			printConditionsPlan(w, plan)
			fmt.Fprintln(w, conditions.Consequence(choice))
		},
	}
	switch {
	case c.DryRun:
		return plan.ID, shown.show(e)
	case d.Choice != nil: // nothing changes
		return "", nil
	}
	return cmp.Or(c.Plan, plan.ID), c.requireConfirmation(e, shown)
}

func (c *destinationConditionsCmd) checkChoice(choice saga.ConditionChoice) error {
	switch {
	case choice == "" && (c.Reason != "" || c.Yes || c.Plan != ""):
		return cmderr.Usage(errors.New("missing --use old or --use new"))
	case choice == "":
		return nil
	case !choice.IsValid():
		return cmderr.Usage(errors.New("--use must be old or new"))
	}
	return c.check(false)
}

func printDeployment(w io.Writer, d conditions.Deployment) {
	fmt.Fprintf(w, "Deployment of %s UTC\n", wording.UTC(d.AppliedAt))
	for _, change := range d.Changes {
		fmt.Fprintf(w, "\n%s, version %d\n", change.Destination, change.Version)
		for _, line := range change.Old {
			fmt.Fprintf(w, "  old  %s\n", escape(line))
		}
		for _, line := range change.New {
			fmt.Fprintf(w, "  new  %s\n", escape(line))
		}
		fmt.Fprintf(w, "  %s\n", change.Remark())
	}
	fmt.Fprintln(w)
}

// maxForecastOrders is how many orders a plan lists as text. Its totals and its JSON have all of them.
const maxForecastOrders = 50

func printConditionsPlan(w io.Writer, plan bulk.ConditionsPlan) {
	printDeployment(w, plan.Deployment)
	if plan.Choice != nil {
		printConditionChoice(w, plan.Deployment)
		return
	}
	var rows [][]string
	for _, t := range conditions.Totals(plan.Orders) {
		rows = append(rows, []string{t.Destination, strconv.Itoa(t.Calls), conditions.Words(t.Old), conditions.Words(t.New), t.Turn.Words()})
	}
	printTable(w, "waiting call depends on this choice", []string{"DESTINATION", "CALLS", "IF OLD", "IF NEW", "WHEN"}, rows)
	fmt.Fprintln(w)
	for _, o := range plan.Orders[:min(len(plan.Orders), maxForecastOrders)] {
		fmt.Fprintf(w, "%s %s\n", o.Aggregate, escape(o.AggregateID))
		for _, choice := range []saga.ConditionChoice{saga.OldConditions, saga.NewConditions} {
			fmt.Fprintf(w, "  %s  %s\n", choice, o.Under(choice))
			if objection := o.Objection(choice); objection != "" {
				fmt.Fprintf(w, "       refused: it %s\n", objection)
			}
		}
	}
	if more := len(plan.Orders) - maxForecastOrders; more > 0 {
		fmt.Fprintf(w, "and %s more, which --json lists\n", wording.Number(more))
	}
	if len(plan.Orders) > 0 {
		fmt.Fprintln(w)
	}
}

func printConditionsQuestion(w io.Writer, plan bulk.ConditionsPlan) {
	printConditionsPlan(w, plan)
	for _, r := range plan.Refusals {
		fmt.Fprintf(w, "The %s conditions are refused: %s.\n", r.Conditions, escape(r.Reason))
		printFix(w, "", suggest.Fix{Choice: r.WayOut})
	}
	if plan.Choice == nil && len(plan.Refusals) == 0 {
		printFix(w, "", suggest.Fix{Choice: plan.Question()})
	}
}

func printConditionChoice(w io.Writer, d conditions.Deployment) {
	fmt.Fprintf(w, "%s chose the %s conditions at %s UTC.\n", escape(d.Choice.Who), d.Choice.Conditions, wording.UTC(d.Choice.ChosenAt))
}
