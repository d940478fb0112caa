package main

import (
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

type destinationListCmd struct {
	connFlags
}

func (destinationListCmd) Help() string {
	return `A removed destination is listed until its steps have finished.

Example:

  ebb destination list`
}

// listedDestination is a row of `ebb destination list`.
type listedDestination struct {
	Destination string    `json:"destination"`
	Version     int       `json:"version"`
	Source      string    `json:"source"`
	EventTypes  []string  `json:"eventTypes"`
	State       string    `json:"state"`
	Removed     bool      `json:"removed,omitempty"`
	Waiting     int64     `json:"waiting"`
	Parked      int64     `json:"parked"`
	AppliedAt   time.Time `json:"appliedAt"`
}

func (c *destinationListCmd) Run(e *env) error {
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	states, err := inspect.DestinationStates(e.ctx, inspectConfig(r.Env, r.Store))
	if err != nil {
		return err
	}
	versions, err := r.Store.Versions(e.ctx) // read last, so that it includes every destination in states
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	list := make([]listedDestination, len(states))
	for i, s := range states {
		v := latest[s.Name]
		list[i] = listedDestination{
			Destination: s.Name, Version: v.Version, Source: v.Aggregate, EventTypes: v.EventTypes,
			State: s.State, Removed: v.Removed, Waiting: s.Waiting, Parked: s.Parked, AppliedAt: v.AppliedAt,
		}
	}
	return printList(e, list, printDestinationList)
}

func printDestinationList(w io.Writer, list []listedDestination) {
	rows := make([][]string, len(list))
	for i, d := range list {
		if d.Removed {
			d.State += " (removed)"
		}
		rows[i] = []string{
			d.Destination, strconv.Itoa(d.Version), orDash(d.Source), d.State,
			strconv.FormatInt(d.Waiting, 10), strconv.FormatInt(d.Parked, 10), orDash(strings.Join(d.EventTypes, ",")),
		}
	}
	printTable(w, "destinations", []string{"DESTINATION", "VERSION", "SOURCE", "STATE", "WAITING", "PARKED", "EVENTS"}, rows)
}
