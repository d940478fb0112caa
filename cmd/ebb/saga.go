package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

type sagaCmd struct {
	List sagaListCmd `cmd:"" help:"List sagas and what they are waiting for, most recent first."`
	Show sagaShowCmd `cmd:"" help:"Show the steps, attempts and blockers of a saga, or of all sagas for an aggregate."`

	Retry      sagaRetryCmd      `cmd:"" help:"Retry parked steps."`
	Cancel     sagaCancelCmd     `cmd:"" help:"Cancel aggregates and compensate their sagas."`
	Resolve    sagaResolveCmd    `cmd:"" help:"Resolve blocked steps by recording their outcome at the destination or a manual action."`
	Compensate sagaCompensateCmd `cmd:"" help:"Compensate a running or completed saga. For a create event, also compensate the order's later sagas."`
	Keep       sagaKeepCmd       `cmd:"" help:"Keep a saga whose pivot step has succeeded, instead of compensating it."`
}

type sagaListCmd struct {
	connFlags
	Source      string `help:"Filter by aggregate type." placeholder:"TYPE" nonempty:""`
	State       string `help:"Filter by state: RUNNING, FAILING, COMPENSATING, COMPLETED, COMPENSATED or PARTIALLY_COMPENSATED. OPEN matches the first three, and FINISHED the rest." placeholder:"STATE" nonempty:""`
	Attention   bool   `help:"List only sagas that require operator action."`
	Destination string `help:"List only sagas with a step at this destination." placeholder:"NAME" nonempty:""`
	Step        string `help:"List only sagas with a step that is waiting, parked or rejected." placeholder:"STATUS" nonempty:""`
	Cause       string `help:"List only sagas whose reason for a retry, operator action or compensation contains this text." placeholder:"TEXT" nonempty:""`

	EffectRemains bool `help:"List only sagas in which an operator skipped an undo, or a call that was in doubt."`
	timeRangeFlags
	After string `help:"ID of the last saga on the previous page." placeholder:"ID"`
	Limit int    `help:"Page size, 1 to 1000." default:"50"`
}

func (sagaListCmd) Help() string {
	return `Examples:

  ebb saga list --attention
  ebb saga list --step parked --cause "status 409" --since 2h
  ebb saga list --state COMPENSATING --json | jq -r .id`
}

func (c *sagaListCmd) Run(e *env) error {
	var after saga.ID
	if c.After != "" {
		var err error
		if after, err = saga.ParseID(c.After); err != nil {
			return cmderr.Usage(fmt.Errorf("--after: %w; use the last ID from the previous page", err))
		}
	}
	if c.Limit < 1 || c.Limit > 1000 {
		return cmderr.Usage(errors.New("--limit must be between 1 and 1000"))
	}
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	sagas, err := inspect.ListSagas(e.ctx, inspectConfig(r.Pool, r.Store), inspect.Filter{
		Source: c.Source, State: c.State, Attention: c.Attention, Destination: c.Destination, Step: c.Step, Cause: c.Cause,
		From: c.Since, Until: c.Until, EffectRemains: c.EffectRemains,
	}, after, c.Limit)
	if err != nil {
		return err
	}
	return printList(e, sagas, func(w io.Writer, sagas []sagastore.SagaView) {
		rows := make([][]string, len(sagas))
		for i, s := range sagas {
			rows[i] = []string{
				s.ID, s.EventType, escape(s.Key().String()), strconv.FormatInt(s.Version, 10), s.State,
				stepProgress(s.Steps), formatTime(s.CreatedAt), orDash(cmp.Or(s.Waits, inspect.DescribeRemainingEffects(s))),
			}
		}
		printTable(w, "sagas", []string{"ID", "EVENT", "AGGREGATE", "VERSION", "STATE", "STEPS", "CREATED", "BLOCKER"}, rows)
		if len(sagas) == c.Limit {
			fmt.Fprintf(w, "more: --after %s\n", sagas[len(sagas)-1].ID)
		}
	})
}

// stepProgress formats the number of finished steps out of the total.
func stepProgress(steps []sagastore.StepView) string {
	finished := 0
	for _, t := range steps {
		if state, err := saga.ParseStepState(t.State); err == nil && state.Terminal() {
			finished++
		}
	}
	return fmt.Sprintf("%d/%d", finished, len(steps))
}

type sagaShowCmd struct {
	connFlags
	ID    string `arg:"" help:"Aggregate (TYPE/ID or ID) or saga ID."`
	Calls bool   `help:"Include requests and successful responses, with sensitive values masked. Always included with --json."`
}

func (sagaShowCmd) Help() string {
	return `Examples:

  ebb saga show 21
  ebb saga show booking/77 --calls
  ebb saga show 019347a0-6c5e-7c3a-9d55-0f2f4bd1a001
  ebb saga show 21 --json | jq '.steps[] | {destination, state, waits}'`
}

func (c *sagaShowCmd) Run(e *env) error {
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	sagas, err := inspect.Sagas(e.ctx, inspectConfig(r.Pool, r.Store), c.ID)
	if err != nil {
		return err
	}
	if err := annotateSagas(e.ctx, r, sagas, !c.Calls && !e.json); err != nil {
		return err
	}
	return printList(e, sagas, printSagas)
}

// annotateSagas adds wait reasons and step attempts to sagas.
func annotateSagas(ctx context.Context, r *dial.Reader, sagas []sagastore.SagaView, brief bool) error {
	if err := inspect.Explain(ctx, r.Pool, r.Store, sagas); err != nil {
		return err
	}
	return inspect.Details(ctx, r.Pool, r.Store, brief, sagas)
}
