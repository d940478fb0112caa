package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/ops/republish"
	"github.com/ebbline/ebb/saga/dbidentity"
)

// Result is what [Run] found and restored.
type Result struct {
	*Report
	Stream    *republish.Loss `json:"stream"`
	Connector *Connector      `json:"connector,omitempty"`
	// Sources lists the sources that required a recovery or could not be checked.
	Sources []*SourceResult `json:"sources"`
}

// Run restores the database, the change stream and then the sources that require it, or only inspects
// them if cfg.DryRun is set. Losses that cannot be restored are reported by the Err methods of the
// result and its sources.
func Run(ctx context.Context, cfg Config) (Result, error) {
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
	if r.streamLoss, err = cfg.Connector.find(ctx, cfg.Stream); err != nil {
		return out, err
	}
	if out.Report, err = r.run(ctx); err != nil || !cfg.DryRun && out.Err() != nil {
		return out, err
	}
	out.Sources, err = r.recoverSources(ctx)
	return out, err
}

func (r *Recovery) run(ctx context.Context) (*Report, error) {
	if r.cfg.DryRun {
		if err := republish.Preview(ctx, r.cfg.Stream, &r.streamLoss); err != nil {
			return nil, err
		}
		return r.Inspect(ctx)
	}
	out, err := r.Apply(ctx)
	if err == nil && out.Reason == "" && len(r.streamLoss.Reasons) > 0 {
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
