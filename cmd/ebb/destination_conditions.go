package main

import (
	"errors"
	"fmt"
	"io"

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
	Use     string `help:"Choose the old or the new conditions. Without it, the command only shows them." placeholder:"old|new" nonempty:""`
	confirmFlags
	dbFlags
}

func (destinationConditionsCmd) Help() string {
	return `If a deployment changes whether a waiting call is made, that call needs action until you choose which conditions
apply. The choice covers every destination file that was applied together with this version, and also the calls whose
turn comes later. You can therefore make it right after "ebb apply". It cannot be changed afterward.

New events, and notices, always follow the new conditions.

Examples:

  ebb destination conditions billing
  ebb destination conditions billing 2 --use old --reason "open orders stay with the first provider"`
}

func (c *destinationConditionsCmd) Run(e *env) error {
	choice := saga.ConditionChoice(c.Use)
	if err := c.checkChoice(choice); err != nil {
		return err
	}
	r, err := e.openReader(c.dbFlags)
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
	if choice == "" {
		return printOne(e, d, printConditionsQuestion)
	}

	plan := preview{
		Header:   bulk.Header{Summary: "Use the " + c.Use + " conditions for the calls that were waiting"},
		document: d,
		print: func(w io.Writer) {
			printDeployment(w, d)
			fmt.Fprintln(w, conditions.Consequence(choice))
		},
	}
	if c.DryRun {
		return printOne(e, d, func(w io.Writer, _ conditions.Deployment) { plan.print(w) })
	}
	if d.Choice == nil { // otherwise nothing changes
		if err := c.requireConfirmation(e, plan); err != nil {
			return err
		}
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

func (c *destinationConditionsCmd) checkChoice(choice saga.ConditionChoice) error {
	switch {
	case choice == "" && (c.Reason != "" || c.Yes):
		return cmderr.Usage(errors.New("missing --use old or --use new"))
	case choice == "":
		return nil
	case !choice.IsValid():
		return cmderr.Usage(errors.New("--use must be old or new"))
	}
	return c.check()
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

func printConditionsQuestion(w io.Writer, d conditions.Deployment) {
	printDeployment(w, d)
	if d.Choice != nil {
		printConditionChoice(w, d)
		return
	}
	printFix(w, "", suggest.Fix{Choice: d.Question()})
}

func printConditionChoice(w io.Writer, d conditions.Deployment) {
	fmt.Fprintf(w, "%s chose the %s conditions at %s UTC.\n", escape(d.Choice.Who), d.Choice.Conditions, wording.UTC(d.Choice.ChosenAt))
}
