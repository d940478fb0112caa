package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/audit"
	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// StreamResult is what the repair of one stream found and restored.
type StreamResult struct {
	republish.Report
	Connector *Connector `json:"connector,omitempty"`
	// Error explains why the recovery is unfinished.
	Error string `json:"error,omitempty"`
	// Comparison is set only by RunSource.
	Comparison

	err error
	// held is set if events are held, or could not be listed.
	held error
}

// Err returns an error if the stream still requires a recovery or could not be checked.
func (out *StreamResult) Err() error { return errors.Join(out.err, out.held, out.failure) }

func (out *StreamResult) fail(err error) {
	out.err = fmt.Errorf("%s: %w", audit.StreamName(out.Source), err)
	out.Error = err.Error()
}

// RunSource recovers one source while services keep running, or only inspects it if cfg.DryRun is
// set. It may return sagastore.ErrNoSource or ErrInvalid. Any other error means that Ebb's own
// database must be recovered first, or could not be checked. The caller holds the source's [Lock],
// except in a dry run.
func RunSource(ctx context.Context, cfg Config, source string) (*StreamResult, error) {
	if err := cfg.validateSource(ctx, source); err != nil {
		return nil, err
	}
	r, err := Open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	// A database that is behind would take delivered events for new ones.
	state, err := r.identity.Inspect(ctx)
	if err != nil {
		return nil, err
	}
	if state.Rejected != nil {
		return nil, state.Rejected
	}
	cfg.Stream.NothingLost = cfg.NothingLost
	cfg.Stream.AcceptLoss = cfg.AcceptLoss
	out := recoverSource(ctx, cfg, source, true)
	out.listHeld(ctx, cfg)
	if v := cfg.Stream.Sources.Get(source); v.ExternalTopic != "" {
		out.Notes = append(out.Notes, fmt.Sprintf("it is the external topic %s: Ebb has no slot to renew, no rows to republish and no table in "+
			"which to find lost events; recover the topic's own publisher instead", v.ExternalTopic))
	}
	if cfg.DryRun && slices.Contains(cfg.Stream.Sources.Names(), source) {
		out.Comparison = compareRows(ctx, cfg, source)
	}
	return out, nil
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
		return fmt.Errorf("%w: --backfill does not apply to source %s, because it was removed", ErrInvalid, name)
	}
	return c.validate([]*sources.Spec{v.Spec})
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

// recoverSources recovers the sources that require it. A failure does not affect the others.
func (r *Recovery) recoverSources(ctx context.Context) (out []*StreamResult, err error) {
	cfg := r.cfg
	cfg.Stream.Sources, err = sources.Load(ctx, cfg.Pool) // the journal may have restored some
	if err != nil {
		return nil, err
	}
	names, err := cfg.sourceNames(ctx)
	if err != nil {
		return nil, err
	}
	cfg.Stream.AcceptLoss = false  // the operator may not have seen a source's losses, so accepting them takes its name
	cfg.Stream.Since = time.Time{} // it applies only to Ebb's own stream
	out = []*StreamResult{}
	for _, name := range names {
		v := cfg.Stream.Sources.Get(name)
		inEbbDatabase := v.HasStream() && v.Outbox.Database == ""
		if cfg.Automatic && !inEbbDatabase { // it may be waiting for an operator, and its own failover is detected separately
			continue
		}
		cfg.Stream.NothingLost = cfg.NothingLost && inEbbDatabase
		s, err := lockAndRecoverSource(ctx, cfg, name)
		if err != nil {
			return nil, err
		}
		if len(s.Reasons) > 0 || s.Err() != nil {
			out = append(out, s)
		}
	}
	return out, nil
}

func lockAndRecoverSource(ctx context.Context, cfg Config, source string) (*StreamResult, error) {
	if !cfg.DryRun {
		unlock, err := Lock(ctx, cfg.Env, source)
		if err != nil {
			return nil, err
		}
		defer unlock()
	}
	out := recoverSource(ctx, cfg, source, false)
	out.listHeld(ctx, cfg)
	return out, nil
}

// recoverSource compares the rows of a source that appears healthy only if verify is set.
func recoverSource(ctx context.Context, cfg Config, source string, verify bool) *StreamResult {
	out := &StreamResult{Report: republish.Report{Source: source}}
	cfg.progress(0, 0, "comparing source "+source+" with Kafka")
	err := out.repair(ctx, cfg, verify)
	if err == nil {
		return out
	}
	if !isPending(err) && !verify {
		err = fmt.Errorf("%w; then run %s", err, suggest.Recover(source).Code())
	}
	out.fail(err)
	return out
}

func isPending(err error) bool {
	_, pending := errors.AsType[republish.PendingError](err)
	return pending
}

// repair repairs the stream of out.Source if it has a gap, or only previews that in a dry run. While Ebb's
// database is being restored, it always resets the stream's reader, and leaves it stopped.
func (out *StreamResult) repair(ctx context.Context, cfg Config, verify bool) error {
	s, err := republish.Open(ctx, cfg.Stream, out.Source)
	if err != nil {
		return err
	}
	defer s.Close()
	defer func() { out.Report = s.Report }()
	var missing error // matters only if the source requires a recovery
	v := cfg.Stream.Sources.Get(out.Source)
	if out.Source != "" && cfg.Connect != nil && s.HasTable() && !connector.NeedsRelay(v.Spec) {
		out.Connector, missing = FindSourceConnector(ctx, cfg.Connect, v.Stream(cfg.Stream.Slot).Connector, out.Source)
	}
	err = s.Find(ctx, out.Connector.Offset())
	if err == nil && verify {
		err = s.Verify(ctx)
	}
	switch {
	case err != nil:
		return err
	case cfg.Stream.Restoring && !cfg.DryRun:
		return s.Run(ctx, func() error { return out.Connector.reset(ctx) })
	case len(s.Report.Reasons) == 0 && cfg.DryRun:
		return nil
	case len(s.Report.Reasons) == 0:
		return out.Connector.resetIfBehind(ctx, s.Slot())
	case missing != nil:
		return missing
	case cfg.DryRun:
		return preview(ctx, s)
	}
	return out.run(ctx, cfg, s)
}

func preview(ctx context.Context, s *republish.Stream) error {
	if err := s.Preview(ctx); err != nil {
		return err
	}
	if r := s.Report; r.Detected || r.LostCount+r.HeldCount > 0 {
		return errRequired
	}
	return nil
}

// run repairs a stream and resumes its connector.
func (out *StreamResult) run(ctx context.Context, cfg Config, s *republish.Stream) error {
	cfg.progress(1, 2, "restoring "+audit.StreamName(out.Source))
	unfinished := s.Run(ctx, func() error { return out.Connector.reset(ctx) })
	if !s.Report.Finished {
		return unfinished
	}
	return errors.Join(unfinished, recordRepair(ctx, cfg, s.Report), out.Connector.resume(ctx, cfg, out.Source))
}

// recordRepair adds a repair to the audit log.
func recordRepair(ctx context.Context, cfg Config, r republish.Report) error {
	action := "recover"
	if cfg.Stream.AcceptLoss && r.LostCount+len(r.Periods) > 0 {
		action = "recover and accept loss"
	}
	target := "source:" + r.Source
	if r.Source == "" {
		target = cdc.OwnOutbox
	}
	if err := cfg.Store.RecordAction(ctx, action, target, cfg.action()); err != nil {
		return fmt.Errorf("the stream was recovered, but the audit log does not show it: %w", err)
	}
	return nil
}
