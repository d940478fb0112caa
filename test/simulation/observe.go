package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/simulation/oracle"
)

// workAndCheck lets Ebb do the work that is due, and shows the oracle each order that may have changed.
func (w *world) workAndCheck(ctx context.Context) error {
	if err := w.work(ctx); err != nil {
		return err
	}
	for _, o := range w.orders {
		if !o.changed {
			continue
		}
		o.changed = false
		if err := w.observe(ctx, o); err != nil {
			return err
		}
		w.report(o.Check())
	}
	for _, o := range w.orders { // an order that oversleeps does not change
		w.report(o.CheckSleep(w.now, w.paused))
	}
	return nil
}

// observe updates an order with what Ebb shows of it.
func (w *world) observe(ctx context.Context, o *order) error {
	var ids []saga.ID
	for _, e := range o.Events {
		ids = append(ids, w.sagaID(o.Number, e.Number))
	}
	aggregates, env, err := w.Store.Views.Snapshot(ctx, ids)
	if err != nil {
		return err
	}
	status, err := inspect.ListedStatus(ctx, w.StatusConfig, o.key())
	if err != nil {
		return err
	}
	o.Status = string(status)
	w.run.Reached["status "+o.Status] = true
	var defined wording.Status
	for i, e := range o.Events {
		if a := aggregates[ids[i]]; a != nil {
			defined = a.Status(env)
			w.observeEvent(e, a.Find(ids[i]))
		}
	}
	w.notePublications(o)
	if summary := summaryOf(o); summary != o.summary {
		o.summary = summary
		w.note(o.Number, "%s", summary)
	}
	if status != defined {
		w.report(o.Violation("SQL/status-differs", "lists show %s, but the status is %s", status, defined))
	}
	return nil
}

// notePublications notes an order's new outcomes, event by event. Ebb promises no order between those of different
// events, or between an outcome and a call, and the one that it happens to use depends on the position of rows.
func (w *world) notePublications(o *order) {
	slices.SortStableFunc(o.published, func(a, b publication) int { return a.event - b.event })
	for _, p := range o.published {
		w.note(o.Number, "Ebb has published %s for event %d", p.eventType, p.event)
	}
	o.published = nil
}

func (w *world) observeEvent(e *oracle.Event, s *saga.Saga) {
	if e.Delays == nil {
		e.Delays = map[string]string{}
		for _, d := range w.project.Receivers(e.Type) {
			e.Delays[d.Name] = d.Delay
		}
	}
	e.Shown = oracle.Outcome{
		Kind: s.Kind.String(), State: s.ReportedState(), RejectedBy: sagastore.SagaView{Saga: s}.RejectedBy(),
		RequiresAction: s.Attention != "", Canceled: s.Canceled(), TimedOut: s.TimedOut, Kept: s.Kept(),
	}
	e.WasExtra = e.WasExtra || s.Kind == saga.ExtraCreate
	w.markProgress(e, e.Shown)
	e.Steps = nil
	for _, t := range s.Steps {
		e.Steps = append(e.Steps, oracle.Step{Call: w.callOf(s.ID, t.Dest, t.Dir.String()), State: t.State.String(), Code: string(t.Code)})
		w.run.Reached["code "+string(t.Code)] = true
		w.run.Reached["code "+string(t.Failure.Code)] = true
	}
	slices.SortFunc(e.Steps, func(a, b oracle.Step) int { return strings.Compare(a.String(), b.String()) })
}

// summaryOf returns a line such as "needs-action; 1 create COMPLETED; 2 change RUNNING (beta parked: rejected)".
func summaryOf(o *order) string {
	parts := []string{o.Status}
	for _, e := range o.Events {
		if e.Shown.State == "" {
			continue
		}
		part := fmt.Sprintf("%d %s %s", e.Number, e.Shown.Kind, e.Shown.State)
		for _, step := range e.Steps {
			if step.State == saga.Parked.String() {
				part += fmt.Sprintf(" (%s parked: %s)", step.At, step.Code)
			}
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "; ")
}

// readStatus shows the oracle the findings of `ebb status` about orders.
func (w *world) readStatus(ctx context.Context) error {
	var callers []sagastore.Caller
	for _, d := range w.project.Destinations {
		callers = append(callers, sagastore.Caller{Destination: d.Name, Directions: []saga.Direction{saga.Do, saga.Undo}})
	}
	if _, err := w.Store.Workers.Heartbeat(ctx, workerName, 0, callers...); err != nil {
		return err
	}
	work, err := inspect.ReadWork(ctx, w.StatusConfig)
	if err != nil {
		return err
	}
	var findings []oracle.Finding
	for _, f := range work.Blocked {
		findings = append(findings, oracle.Finding{Destination: f.Impact.Destination, Text: f.Headline.String() + " " + f.Detail()})
	}
	var all []*oracle.Order
	for _, o := range w.orders {
		all = append(all, o.Order)
	}
	for _, o := range all {
		w.report(o.CheckFindings(findings, w.now, all))
	}
	return nil
}
