package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/declined"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/internal/wording"
)

type sourceBackfillCmd struct {
	Name  string    `arg:"" help:"Source name."`
	Since time.Time `help:"Send the rows written since this time, and none before it. Accepts ${times}." placeholder:"TIME" xor:"rows" required:""`
	All   bool      `help:"Send all rows, however old." xor:"rows" required:""`
	None  bool      `help:"Send no row, as when your own code has handled them." xor:"rows" required:""`
	confirmFlags
	connFlags
	connectFlags
	slotFlag
}

func (sourceBackfillCmd) Help() string {
	return `Decides about the rows that a table had when its source was added, which "ebb status" reports until then. The command
counts the rows and asks before it sends any. Destinations are called as for new events. --since requires a fields.time
that has a time zone.

Ebb sends each row once, and the rows of an aggregate in order. It holds them as dead letters if that may be wrong, as
when it has already processed a later event of the aggregate. The command then exits 6.

The source delivers nothing else while its rows are sent, and that lasts until an interrupted command is repeated. If
Debezium streams the source, set --connect, so that its connector is stopped and resumed.

Examples:

  ebb source backfill booking --all --dry-run
  ebb source backfill booking --since 2026-03-02T10:00:00Z --reason "the service started before ebb apply"
  ebb source backfill booking --none --reason "the old code has handled them"`
}

func (c *sourceBackfillCmd) Run(e *env) error {
	if err := c.check(); err != nil {
		return err
	}
	repair := &recoverCmd{
		connFlags: c.connFlags, connectFlags: c.connectFlags, slotFlag: c.slotFlag, bar: e.newProgressBar(),
		Source: c.Name, Since: c.Since, backfill: []string{c.Name}, DryRun: c.DryRun,
	}
	stop, err := repair.startInfra(e)
	if err != nil {
		return err
	}
	defer stop()
	s, err := repair.session(e)
	if err != nil {
		return err
	}
	defer s.Close()
	plan, err := c.readQuestion(e, s)
	if err != nil {
		return err
	}
	if c.None {
		return c.decline(e, s, plan)
	}
	if c.DryRun || !c.Yes { // nobody would read the counts in time, and a large table takes long to compare
		plan.Result, err = previewBackfill(e, repair, s)
		if err != nil {
			return err
		}
		summary := "Send " + wording.Quantity(plan.Result.Backfill.Rows, "row") + " of source " + c.Name
		if err := c.approve(e, plan, summary); err != nil {
			return err
		}
	} else {
		printWarnings(e.stderr, plan.warnings())
	}
	if c.DryRun {
		return nil
	}
	return c.send(e, repair, s)
}

// backfillPlan is the preview of `ebb source backfill`.
type backfillPlan struct {
	Source string `json:"source"`
	// Since is the value of --since, or zero.
	Since time.Time `json:"since,omitzero"`
	// Undecided describes the rows. It is empty if the source has no open question.
	Undecided string `json:"undecided,omitempty"`
	// DecidedAt is when an operator decided about rows that the command would send, or zero.
	DecidedAt time.Time `json:"decidedAt,omitzero"`
	// Destinations holds those of the source that call an API.
	Destinations []string `json:"destinations,omitempty"`
	// Result is nil for --none.
	Result *recovery.StreamResult `json:"result,omitempty"`
}

// warnings returns the warning about sending rows that Ebb has not asked about, if it applies.
func (p backfillPlan) warnings() []string {
	const risk = "; if your own code has handled a row that is sent now, its calls are made twice"
	switch {
	case !p.DecidedAt.IsZero():
		return []string{"an operator already decided about the earlier rows at " + formatTime(p.DecidedAt) + risk}
	case p.Undecided == "":
		return []string{"no rows of source " + p.Source + " wait for a decision" + risk}
	}
	return nil
}

// readQuestion returns a plan without a result.
func (c *sourceBackfillCmd) readQuestion(e *env, s *service.Session) (plan backfillPlan, err error) {
	plan.Source = c.Name
	plan.Since = c.Since.UTC()
	set, err := sources.Load(e.ctx, s.Pool)
	if err != nil {
		return plan, err
	}
	if !slices.Contains(set.Names(), c.Name) {
		return plan, fmt.Errorf("%w: %s; see `ebb source list`", sagastore.ErrNoSource, c.Name)
	}
	versions, err := s.Store.Definitions.Versions(e.ctx)
	if err != nil {
		return plan, err
	}
	plan.Destinations = recovery.BackfillDestinations(versions, c.Name)
	q, err := backfill.Open(e.ctx, s.Pool, set, c.Name)
	if err != nil {
		return plan, err
	}
	if q != nil {
		plan.Undecided = q.String()
		if !c.None && q.Overrules(c.Since) {
			plan.DecidedAt = q.DecidedAt
		}
		return plan, nil
	}
	plan.DecidedAt, err = backfill.AnsweredAt(e.ctx, s.Pool, c.Name)
	return plan, err
}

// approve prints a plan. Except in a dry run, it returns an error unless the operator confirms it.
func (c *sourceBackfillCmd) approve(e *env, plan backfillPlan, summary string) error {
	if c.DryRun {
		return printOne(e, plan, func(w io.Writer, plan backfillPlan) {
			e.printPeriod(w)
			printBackfillPlan(w, plan)
			fmt.Fprintf(w, "Plan: %s.\n", escape(summary))
		})
	}
	return c.requireConfirmation(e, preview{bulk.Header{Summary: summary}, plan, func(w io.Writer) { printBackfillPlan(w, plan) }})
}

// declinedBackfill is the result of --none.
type declinedBackfill struct {
	Source string `json:"source"`
	// Declined is false if there was nothing to decide.
	Declined bool `json:"declined"`
}

func (c *sourceBackfillCmd) decline(e *env, s *service.Session, plan backfillPlan) (err error) {
	result := declinedBackfill{Source: c.Name}
	if plan.Undecided == "" {
		return printOne(e, result, printDeclinedBackfill)
	}
	if err := c.approve(e, plan, "Send none of those rows"); err != nil {
		return err
	}
	if c.DryRun {
		return nil
	}
	cfg := declined.Config{Env: s.Env, Store: s.Store, Decoder: s.Codec}
	result.Declined, err = backfill.Decline(e.ctx, cfg, c.Name, e.auditInfo(c.Reason))
	if err != nil {
		return err
	}
	return printOne(e, result, printDeclinedBackfill)
}

func previewBackfill(e *env, repair *recoverCmd, s *service.Session) (*recovery.StreamResult, error) {
	defer repair.bar.clear()
	r, err := repair.open(e, s)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	plan, err := r.PlanSource(e.ctx, repair.Source)
	if err != nil {
		return nil, e.dialer(repair.connFlags).KafkaError(err)
	}
	out := plan.PreviewBackfill(e.ctx)
	return out, out.Err()
}

func (c *sourceBackfillCmd) send(e *env, repair *recoverCmd, s *service.Session) error {
	unlock, err := recovery.Lock(e.ctx, s.Env, c.Name, recovery.Operator)
	if err != nil {
		return err
	}
	defer unlock()
	r, err := repair.open(e, s)
	if err != nil {
		return err
	}
	defer r.Close()
	out, err := repair.recoverSource(e.ctx, r, recovery.Decisions{Who: e.operator, Reason: c.Reason})
	return reportRecovery(e, repair, out, err, printBackfillResult)
}

func printDeclinedBackfill(w io.Writer, d declinedBackfill) {
	if d.Declined {
		fmt.Fprintf(w, "source %s: the rows from before it stay unsent, and are no longer reported\n", d.Source)
		return
	}
	fmt.Fprintf(w, "source %s: no rows wait for a decision\n", d.Source)
}

func printBackfillPlan(w io.Writer, plan backfillPlan) {
	printLine(w, "", "source "+plan.Source, plan.Undecided)
	if plan.Result == nil {
		return
	}
	printLine(w, "", "destinations", strings.Join(plan.Destinations, ", "))
	printBackfillResult(w, plan.Result)
	printWarnings(w, plan.warnings())
}

func printBackfillResult(w io.Writer, s *recovery.StreamResult) {
	if len(s.Reasons) > 1 { // one is the backfill
		fmt.Fprintf(w, "source %s: %s\n", s.Source, strings.Join(s.Reasons, "; "))
	}
	if s.Backfill != nil {
		printBackfillCounts(w, s, s.Backfill)
	}
	printListedRows(w, s)
	printLosses(w, s)
	printConnectorState(w, s)
}

func printBackfillCounts(w io.Writer, s *recovery.StreamResult, b *republish.Backfill) {
	verb := "to send"
	if s.Finished {
		verb = "sent"
	}
	noun := wording.Noun(s.Source)
	fmt.Fprintf(w, "rows %s: %s, of %s\n", verb, wording.Number(b.Rows), wording.Quantity(b.Aggregates, noun))
	for _, eventType := range slices.Sorted(maps.Keys(b.Types)) {
		fmt.Fprintf(w, "  %s: %s\n", escape(cmp.Or(eventType, "not matching the source file")), wording.Number(b.Types[eventType]))
	}
	if !b.Oldest.IsZero() {
		fmt.Fprintf(w, "written: from %s to %s\n", formatTime(b.Oldest), formatTime(b.Newest))
	}
	if b.Divided > 0 {
		fmt.Fprintf(w, "%s whose earlier rows stay unsent: %s\n", wording.Plural(noun), wording.Number(b.Divided))
	}
	if s.HeldCount > 0 {
		fmt.Fprintf(w, "held for your decision: %s\n", wording.Number(s.HeldCount))
	}
}
