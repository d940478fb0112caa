package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// SourcePlan is what is wrong with one source. Call either Preview or Apply, which close its connections.
type SourcePlan struct {
	r      *Recovery
	source string
	stream *streamPlan
}

// PlanSource finds the gaps of one source, and compares its rows even if it appears healthy. It changes
// nothing. A caller that will apply the plan must hold the source's [Lock] already.
//
// It may return sagastore.ErrNoSource or ErrInvalid. Any other error means that Ebb's own database must be
// recovered first, or could not be checked. A problem of the source itself is part of the plan's result.
func (r *Recovery) PlanSource(ctx context.Context, source string) (*SourcePlan, error) {
	if err := r.cfg.validateSource(ctx, source); err != nil {
		return nil, err
	}
	if err := r.checkAdmitted(ctx); err != nil {
		return nil, err
	}
	plan := planSourceStream(ctx, r.cfg, source)
	if plan.err == nil {
		plan.err = plan.stream.Verify(ctx, true)
	}
	return &SourcePlan{r: r, source: source, stream: plan}, nil
}

// Preview returns what Apply would republish, hold and list as lost. It changes nothing.
func (p *SourcePlan) Preview(ctx context.Context) *StreamResult {
	out := p.close(ctx, p.stream.preview(ctx))
	if slices.Contains(p.r.cfg.Stream.Sources.Names(), p.source) {
		out.Comparison = compareRows(ctx, p.r.cfg, p.source, out)
	}
	return out
}

// Apply repairs the source while services keep running. It returns an error only for Ebb's own database, as
// [Recovery.PlanSource] does.
func (p *SourcePlan) Apply(ctx context.Context, d Decisions) (*StreamResult, error) {
	if err := p.r.checkAdmitted(ctx); err != nil {
		p.stream.close(nil)
		return nil, err
	}
	return p.close(ctx, p.stream.apply(ctx, d)), nil
}

// close returns the result. err is that of the preview or the repair.
func (p *SourcePlan) close(ctx context.Context, err error) *StreamResult {
	out := p.stream.close(err)
	out.listHeld(ctx, p.r.cfg)
	if v := p.r.cfg.Stream.Sources.Get(p.source); v.ExternalTopic != "" {
		out.Notes = append(out.Notes, fmt.Sprintf("it is the external topic %s: Ebb has no slot to renew, no rows to republish and no table in "+
			"which to find lost events; recover the topic's own publisher instead", v.ExternalTopic))
	}
	return out
}

// checkAdmitted returns an error if services would reject Ebb's database. A database that is behind would
// take delivered events for new ones.
func (r *Recovery) checkAdmitted(ctx context.Context) error {
	state, err := r.identity.Inspect(ctx)
	if err != nil {
		return err
	}
	if state.Rejected != nil {
		return state.Rejected
	}
	return nil
}

// planSourceStream is like planStream, but finds the source's connector first.
func planSourceStream(ctx context.Context, cfg Config, source string) *streamPlan {
	cfg.progress(0, 0, "comparing source "+source+" with Kafka")
	s := republish.ForSource(cfg.Stream, source)
	if !cfg.hasConnector(source) {
		return planStream(ctx, cfg, s, nil)
	}
	v := cfg.Stream.Sources.Get(source)
	c, err := findConnector(ctx, cfg.Connect, v.Stream(cfg.Stream.Slot).Connector, source)
	plan := planStream(ctx, cfg, s, c)
	plan.err = cmp.Or(plan.err, err)
	return plan
}

// validateSource returns an error unless the options apply to the named source.
func (c Config) validateSource(ctx context.Context, name string) error {
	names, err := c.sourceNames(ctx)
	if err != nil {
		return err
	}
	v := c.Stream.Sources.Get(name)
	switch {
	case !slices.Contains(names, name):
		return fmt.Errorf("%w: %s", sagastore.ErrNoSource, name)
	case !c.Stream.Since.IsZero() && (v.Removed || !v.HasStream() || v.Outbox.RowsDeleted()):
		return fmt.Errorf("%w: --since does not apply to source %s, because it has no rows to republish", ErrInvalid, name)
	case len(c.Stream.Backfill) > 0 && v.Removed:
		return fmt.Errorf("%w: cannot send the rows of source %s, because it was removed", ErrInvalid, name)
	}
	if err := c.validate([]*sources.Spec{v.Spec}); err != nil {
		return err
	}
	return c.checkBackfillDestinations(ctx)
}

// sourceNames returns the active sources, and any others that have an open gap.
func (c Config) sourceNames(ctx context.Context) ([]string, error) {
	open, err := cdc.OpenGaps(ctx, c.Pool)
	if err != nil {
		return nil, err
	}
	names := c.Stream.Sources.Names()
	for _, g := range open {
		if g.Source != "" && !slices.Contains(names, g.Source) {
			names = append(names, g.Source)
		}
	}
	return names, nil
}

// previewSources previews the repair of the sources that require one.
func previewSources(ctx context.Context, cfg Config) ([]*StreamResult, error) {
	return eachSource(ctx, cfg, func(cfg Config, source string) (*StreamResult, error) {
		plan := planSourceStream(ctx, cfg, source)
		out := plan.close(withNextStep(source, plan.preview(ctx)))
		out.listHeld(ctx, cfg)
		return out, nil
	})
}

// repairSources repairs the sources that require it. A failure does not affect the others.
//
// Some losses leave no trace but in the rows, such as those of a slot that Debezium has recreated.
// The monitor's audit finds them. Unless the sources are audited, an operator's recovery therefore
// compares the rows. Doing that always would make clearing a failover's warning as slow as a
// restore.
func repairSources(ctx context.Context, cfg Config, d Decisions, audited bool) ([]*StreamResult, error) {
	// A source's loss is accepted only with --source, because the operator may not have seen it yet.
	d.AcceptLoss = false
	holder := Operator
	if d.Automatic {
		holder = Monitor
	}
	return eachSource(ctx, cfg, func(cfg Config, source string) (*StreamResult, error) {
		if d.Automatic && !cfg.inEbbDatabase(source) { // it may be waiting for an operator, and its own failover is detected separately
			return nil, nil
		}
		unlock, err := Lock(ctx, cfg.Env, source, holder)
		if err != nil {
			return nil, err
		}
		defer unlock()
		createErr := createSourceConnector(ctx, cfg, source)
		plan := planSourceStream(ctx, cfg, source)
		plan.err = cmp.Or(createErr, plan.err)
		if plan.err == nil && !audited && !d.Automatic {
			plan.err = plan.stream.Verify(ctx, plan.connector.running())
		}
		out := plan.close(withNextStep(source, plan.apply(ctx, d)))
		out.listHeld(ctx, cfg)
		return out, nil
	})
}

// areSourcesAudited reports whether the monitor's audit has been running.
func areSourcesAudited(ctx context.Context, cfg Config, report *Report) (bool, error) {
	if report.Reason != "" { // the database was rejected, so any monitor has only just resumed
		return false, nil
	}
	instances, err := heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(instances, func(in heartbeat.Instance) bool {
		// A backup has the heartbeats of its time, so only a session shows that the process is running.
		return in.Alive() && in.Connected && (in.Service == heartbeat.Monitor || heartbeat.RunsAll(in.Service))
	}), nil
}

// eachSource calls f for each source of a recovery of the installation, with the options that apply to it.
// f returns nil if it skips the source. The results omit the healthy sources that were left alone.
func eachSource(ctx context.Context, cfg Config, f func(cfg Config, source string) (*StreamResult, error)) ([]*StreamResult, error) {
	set, err := sources.Load(ctx, cfg.Pool) // the journal may have restored some
	if err != nil {
		return nil, err
	}
	cfg.Stream.Sources = set
	cfg.Stream.Since = time.Time{} // it applies only to Ebb's own stream
	names, err := cfg.sourceNames(ctx)
	if err != nil {
		return nil, err
	}
	results := []*StreamResult{}
	for _, name := range names {
		cfg := cfg
		cfg.Stream.NothingLost = cfg.Stream.NothingLost && cfg.inEbbDatabase(name)
		out, err := f(cfg, name)
		if err != nil {
			return nil, err
		}
		if out != nil && (len(out.Reasons) > 0 || out.Err() != nil || out.Connector.resumed()) {
			results = append(results, out)
		}
	}
	return results, nil
}

// inEbbDatabase reports whether a source's table is in Ebb's database, and therefore shares its failovers.
func (c Config) inEbbDatabase(source string) bool {
	v := c.Stream.Sources.Get(source)
	return v.HasStream() && v.Outbox.Database == ""
}

// withNextStep adds the command that recovers only the source to err, unless err is nil or names a command.
func withNextStep(source string, err error) error {
	if err != nil && !isPending(err) {
		return fmt.Errorf("%w; then run %s", err, suggest.Recover(source).Code())
	}
	return err
}
