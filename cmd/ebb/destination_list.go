package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

type destinationListCmd struct {
	dbFlags
}

func (destinationListCmd) Help() string {
	return `A removed destination is listed until its steps have finished.

Example:

  ebb destination list`
}

func (c *destinationListCmd) Run(e *env) error {
	r, err := e.openReader(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	list, err := inspect.Destinations(e.ctx, inspectConfig(r.Env, r.Store))
	if err != nil {
		return err
	}
	return printList(e, list, printDestinationList)
}

func printDestinationList(w io.Writer, list []inspect.Destination) {
	rows := make([][]string, len(list))
	for i, d := range list {
		health := d.Health.Title()
		if d.Removed {
			health += " (removed)"
		}
		rows[i] = []string{
			d.Name, strconv.Itoa(d.Version), orDash(d.Source), health,
			strconv.FormatInt(d.Waiting, 10), strconv.FormatInt(d.Parked, 10), orDash(strings.Join(d.EventTypes, ",")),
		}
	}
	printTable(w, "destinations", []string{"DESTINATION", "VERSION", "SOURCE", "HEALTH", "WAITING", "NEED ACTION", "EVENTS"}, rows)
}

type destinationShowCmd struct {
	destinationArg
}

func (destinationShowCmd) Help() string {
	return `Example:

  ebb destination show billing`
}

func (c *destinationShowCmd) Run(e *env) error {
	r, err := e.openReader(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	d, err := inspect.DestinationByName(e.ctx, inspectConfig(r.Env, r.Store), c.Name)
	if err != nil {
		return err
	}
	return printOne(e, d, printDestination)
}

func printDestination(w io.Writer, d inspect.DestinationDetail) {
	change := "applied"
	if d.Removed {
		change = "removed"
	}
	fmt.Fprintf(w, "destination %s, version %d, %s %s\n", d.Name, d.Version, change, formatTime(d.AppliedAt))
	printLine(w, "  ", "source", d.Source)
	printLine(w, "  ", "events", strings.Join(d.EventTypes, ", "))
	printLine(w, "  ", "health", fmt.Sprintf("%s, %d waiting, %s", d.Health.Title(), d.Waiting, wording.NeedAction(d.Parked)))
	if d.ScheduledUntil != nil {
		printLine(w, "  ", "delay", "calls are scheduled until "+formatTime(*d.ScheduledUntil))
	}
	for _, cause := range d.Causes {
		printLine(w, "  ", "cause", cause.Headline.String())
		printFix(w, "    ", cause.Fix)
	}
	printDefinition(w, d.Definition)
}
