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
}

// Run restores the database and the change stream, or only inspects them if cfg.DryRun is set.
// Losses that cannot be restored are reported by the result's Err method.
func Run(ctx context.Context, cfg Config) (Result, error) {
	r, err := Open(ctx, cfg)
	if err != nil {
		return Result{}, err
	}
	defer r.Close()
	out := Result{Stream: &r.streamLoss, Connector: cfg.Connector}
	if err := r.CheckOwner(ctx); err != nil {
		if _, ok := errors.AsType[*dbidentity.RejectedError](err); ok {
			err = fmt.Errorf("%w. Nothing was changed. To permanently fence off the other database, pass --takeover", err)
		}
		return out, err
	}
	if r.streamLoss, err = cfg.Connector.find(ctx, cfg.Stream); err != nil {
		return out, err
	}
	if cfg.DryRun {
		if err := republish.Preview(ctx, cfg.Stream, out.Stream); err != nil {
			return out, err
		}
		out.Report, err = r.Inspect(ctx)
		return out, err
	}
	if out.Report, err = r.Apply(ctx); err == nil && out.Reason == "" && len(out.Stream.Reasons) > 0 {
		err = r.restoreStream(ctx) // only the stream needs recovery
	}
	return out, err
}

func (r *Recovery) restoreStream(ctx context.Context) error {
	return r.cfg.Connector.restore(ctx, r.cfg.Stream, &r.streamLoss)
}
