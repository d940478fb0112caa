package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// SourceResult is what the recovery of one source found and restored.
type SourceResult struct {
	republish.SourceReport
	Connector *Connector `json:"connector,omitempty"`
	// Error explains why the recovery is unfinished.
	Error string `json:"error,omitempty"`
	// Comparison is set only by RunSource.
	Comparison

	err error
}

// Err returns an error if the source still requires a recovery or could not be checked.
func (out *SourceResult) Err() error { return errors.Join(out.err, out.failure) }

// RunSource recovers one source while services keep running, or only inspects it if cfg.DryRun is
// set. It may return sagastore.ErrNoSource or ErrInvalid. Any other error means that Ebb's own
// database must be recovered first, or could not be checked.
func RunSource(ctx context.Context, cfg Config, source string) (*SourceResult, error) {
	spec, err := cfg.validateSource(source)
	if err != nil {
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
	out := recoverSource(ctx, cfg, spec, true)
	if !spec.HasStream() {
		out.Notes = append(out.Notes, fmt.Sprintf("it is the external topic %s: Ebb has no slot to renew, no rows to republish and no table in "+
			"which to find lost events; recover the topic's own publisher instead", spec.ExternalTopic))
	}
	if cfg.DryRun {
		out.Comparison = compareRows(ctx, cfg, source)
	}
	return out, nil
}

// validateSource returns the named source if the options apply to it.
func (c Config) validateSource(name string) (*sources.Spec, error) {
	v := c.Stream.Sources.Get(name)
	switch {
	case !slices.Contains(c.Stream.Sources.Active(), v):
		return nil, fmt.Errorf("%w: %s", sagastore.ErrNoSource, name)
	case !c.Stream.Since.IsZero() && (!v.HasStream() || v.Outbox.RowsDeleted()):
		return nil, fmt.Errorf("%w: --since does not apply to source %s, because it has no rows to republish", ErrInvalid, name)
	}
	return v.Spec, c.validate([]*sources.Spec{v.Spec})
}

// recoverSources recovers the sources that require it. A failure does not affect the others.
func (r *Recovery) recoverSources(ctx context.Context) (out []*SourceResult, err error) {
	cfg := r.cfg
	cfg.Stream.Sources, err = sources.Load(ctx, cfg.Pool) // the journal may have restored some
	if err != nil {
		return nil, err
	}
	// The operator has not yet seen a source's losses, so AcceptLoss does not apply to them. Since
	// applies only to Ebb's own stream.
	cfg.Stream.Since = time.Time{}
	out = []*SourceResult{}
	for _, spec := range cfg.Stream.SourceSpecs() {
		cfg.Stream.NothingLost = cfg.NothingLost && spec.HasStream() && spec.Outbox.Database == ""
		if s := recoverSource(ctx, cfg, spec, false); len(s.Reasons) > 0 || s.err != nil {
			out = append(out, s)
		}
	}
	return out, nil
}

// recoverSource compares the rows of a source that appears healthy only if verify is set.
func recoverSource(ctx context.Context, cfg Config, spec *sources.Spec, verify bool) *SourceResult {
	out := &SourceResult{SourceReport: republish.SourceReport{Source: spec.Aggregate}}
	cfg.progress(0, 0, "comparing source "+spec.Aggregate+" with Kafka")
	s, err := republish.OpenSource(ctx, cfg.Stream, spec)
	if err == nil {
		defer s.Close()
		err = out.run(ctx, cfg, s, spec, verify)
		out.SourceReport = s.Report
	}
	if err == nil {
		return out
	}
	if _, pending := errors.AsType[republish.PendingError](err); !pending && !verify {
		err = fmt.Errorf("%w; then run %s", err, suggest.Recover(spec.Aggregate).Code())
	}
	out.err = fmt.Errorf("source %s: %w", spec.Aggregate, err)
	out.Error = err.Error()
	return out
}

func (out *SourceResult) run(ctx context.Context, cfg Config, s *republish.Source, spec *sources.Spec, verify bool) error {
	var missing error // matters only if the source requires a recovery
	if cfg.Connect != nil && spec.HasStream() && connector.CheckSource(spec) == nil {
		out.Connector, missing = FindSourceConnector(ctx, cfg.Connect, spec.Stream(cfg.Stream.Slot).Connector, spec.Aggregate)
	}
	err := s.Find(ctx, out.Connector.Offset())
	if err == nil && verify {
		err = s.Verify(ctx)
	}
	switch {
	case err != nil:
		return err
	case len(s.Report.Reasons) == 0:
		return nil
	case missing != nil:
		return missing
	case cfg.DryRun:
		if err := s.Preview(ctx); err != nil {
			return err
		}
		if s.Report.Detected() {
			return errRequired
		}
		return nil
	}
	cfg.progress(1, 2, "restoring source "+spec.Aggregate)
	if err := s.Run(ctx, func() error { return out.Connector.reset(ctx) }); err != nil {
		return err
	}
	action := "recover"
	if len(s.Report.Lost)+len(s.Report.Periods) > 0 {
		action = "recover and accept loss"
	}
	by := sagastore.Action{Who: cmp.Or(cfg.Who, "unknown"), Reason: cmp.Or(cfg.Reason, "no reason given")}
	if err := cfg.Store.RecordAction(ctx, action, "source:"+spec.Aggregate, by); err != nil {
		return fmt.Errorf("the source was recovered, but the audit log does not show it: %w", err)
	}
	return nil
}

// reset stops the connector and deletes its offsets, with which it would skip rows after a restore.
func (c *Connector) reset(ctx context.Context) error {
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	if err := connector.ResetOffsets(ctx, c.client, c.Name); err != nil {
		return err
	}
	c.State = connector.Stopped
	c.OffsetsDeleted = true
	return nil
}
