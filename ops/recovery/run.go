package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/sources"
)

// Result is what [Run] found and restored.
type Result struct {
	*Report
	Stream    *republish.Loss `json:"stream"`
	Connector *Connector      `json:"connector,omitempty"`
	// Sources lists the sources that required a recovery or could not be checked.
	Sources []*SourceResult `json:"sources"`
	Comparison

	required bool // a dry run found that Ebb's database or its stream must be recovered
}

// ErrInvalid is returned for options that do not apply to the installation. Nothing was changed.
var ErrInvalid = errors.New("invalid options")

var errRequired = republish.PendingError("recovery is required: rerun the command without --dry-run")

// Err returns an error if a recovery is still required, or if something could not be checked.
func (r Result) Err() error {
	if r.required {
		return errRequired
	}
	problems := []error{r.Report.Err(), r.failure}
	for _, s := range r.Sources {
		if s.Err() != nil { // Ebb's database is recovered, so callers must not take the cause for its own
			problems = append(problems, errors.New(s.Err().Error()))
		}
	}
	return errors.Join(problems...)
}

func (c Config) validate(specs []*sources.Spec) error {
	if c.Stream.Since.After(time.Now()) {
		return fmt.Errorf("%w: --since must be in the past", ErrInvalid)
	}
	if c.StoppedAt.After(time.Now()) {
		return fmt.Errorf("%w: --stopped-at must be in the past", ErrInvalid)
	}
	if err := c.Stream.Validate(specs); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil
}

// Run restores the database, the change stream and then the sources that require it, or only
// inspects them if cfg.DryRun is set. Losses that cannot be restored are reported by Result.Err.
func Run(ctx context.Context, cfg Config) (Result, error) {
	if err := cfg.validate(cfg.Stream.SourceSpecs()); err != nil {
		return Result{}, err
	}
	cfg.progress(0, 0, "comparing the database with Kafka")
	r, err := Open(ctx, cfg)
	if err != nil {
		return Result{}, err
	}
	defer r.Close()
	out := Result{Stream: &r.streamLoss, Connector: cfg.Connector, Sources: []*SourceResult{}}
	if err := r.CheckOwner(ctx); err != nil {
		if _, ok := errors.AsType[*dbidentity.RejectedError](err); ok {
			err = fmt.Errorf("%w. Nothing was changed. To permanently fence off the other database, pass --takeover", err)
		}
		return out, err
	}
	r.streamLoss, err = cfg.Connector.find(ctx, cfg.Stream)
	if err != nil {
		return out, err
	}
	out.Report, err = r.run(ctx)
	if err != nil {
		return out, err
	}
	if !cfg.DryRun && out.Report.Err() != nil {
		return out, nil
	}
	out.Sources, err = r.recoverSources(ctx)
	if err != nil {
		return out, err
	}
	out.required = cfg.DryRun && (out.Reason != "" || out.Stream.Detected())
	if cfg.DryRun && !out.required { // otherwise the rows or the slot cannot be trusted
		out.Comparison = compareRows(ctx, cfg, "")
	}
	return out, nil
}

func (r *Recovery) run(ctx context.Context) (*Report, error) {
	if r.cfg.DryRun {
		if err := republish.Preview(ctx, r.cfg.Stream, &r.streamLoss); err != nil {
			return nil, err
		}
		return r.Inspect(ctx)
	}
	out, err := r.Apply(ctx)
	if err == nil && out.Reason == "" && (len(r.streamLoss.Reasons) > 0 || r.streamLoss.Moved) {
		r.cfg.progress(0, 1, "restoring stream")
		err = r.restoreStream(ctx, false) // only the stream needs recovery
	}
	return out, err
}

// restoreStream restores Ebb's own stream. restored reports whether the database has lost commits.
func (r *Recovery) restoreStream(ctx context.Context, restored bool) error {
	if err := republish.MarkSources(ctx, r.cfg.Stream, restored); err != nil {
		return err
	}
	return r.cfg.Connector.restore(ctx, r.cfg.Stream, &r.streamLoss)
}
