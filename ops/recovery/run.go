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
	// Stream describes the repair of Ebb's own stream.
	Stream *StreamResult `json:"stream"`
	// Sources lists the sources that required a recovery or could not be checked.
	Sources []*StreamResult `json:"sources"`
	// Failovers lists the earlier recoveries that ran without an operator, and that none had seen.
	Failovers []dbidentity.Failover `json:"failovers,omitempty"`
	Comparison

	required bool // a dry run found that Ebb's database must be recovered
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
	for _, s := range append([]*StreamResult{r.Stream}, r.Sources...) {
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
// inspects them if cfg.DryRun is set. Losses that cannot be restored are reported by Result.Err. The
// caller holds the [Lock] of Ebb's database, except in a dry run. Run takes those of the sources.
func Run(ctx context.Context, cfg Config) (Result, error) {
	if err := cfg.validate(cfg.Stream.SourceSpecs()); err != nil {
		return Result{}, err
	}
	if len(cfg.Stream.Backfill) > 0 && !cfg.Stream.Since.IsZero() {
		return Result{}, fmt.Errorf("%w: --since limits a backfill only together with --source", ErrInvalid)
	}
	cfg.progress(0, 0, "comparing the database with Kafka")
	r, err := Open(ctx, cfg)
	if err != nil {
		return Result{}, err
	}
	defer r.Close()
	out := Result{Stream: r.stream, Sources: []*StreamResult{}}
	if err := r.CheckOwner(ctx); err != nil {
		if _, ok := errors.AsType[*dbidentity.RejectedError](err); ok {
			err = fmt.Errorf("%w. Nothing was changed. To permanently fence off the other database, pass --takeover", err)
		}
		return out, err
	}
	if cfg.DryRun {
		out.Report, err = r.Inspect(ctx)
	} else {
		out.Report, err = r.Apply(ctx)
	}
	if isPending(err) { // the stream has lost events, so the later phases did not run
		out.Changes = nil
		out.Stream.fail(errors.Unwrap(err))
		out.Sources, err = r.previewSourcesInDoubt(ctx, out.Report)
		return out, err
	}
	if err != nil {
		return out, err
	}
	if !cfg.DryRun && out.Report.Err() != nil {
		out.Sources, err = r.previewSourcesInDoubt(ctx, out.Report)
		return out, err
	}
	if cfg.DryRun {
		r.cfg.Stream.LostPeriods = r.lostPeriods(out.Report)
	}
	restored := out.Reason != ""
	if err := r.recoverOwnStream(ctx, restored); err != nil {
		return out, err
	}
	out.Sources, err = r.recoverSources(ctx)
	if err != nil {
		return out, err
	}
	out.required = cfg.DryRun && restored
	if cfg.DryRun && !restored && out.Stream.Err() == nil { // otherwise the rows or the slot cannot be trusted
		out.Comparison = compareRows(ctx, cfg, "")
	}
	if cfg.DryRun || cfg.Automatic {
		out.Failovers, err = dbidentity.UnreviewedFailovers(ctx, cfg.Pool)
	} else {
		out.Failovers, err = dbidentity.MarkFailoversReviewed(ctx, cfg.Pool)
	}
	return out, err
}

// restoreStream repairs Ebb's own stream as a phase of the database's recovery. lostCommits reports
// whether the database has lost any.
func (r *Recovery) restoreStream(ctx context.Context, lostCommits bool) error {
	cfg := r.cfg
	cfg.Stream.Restoring = true
	cfg.Stream.AcceptLoss = cfg.AcceptLoss
	if err := republish.MarkSources(ctx, cfg.Stream, lostCommits); err != nil {
		return err
	}
	err := r.stream.repair(ctx, cfg, false)
	if isPending(err) && r.stream.Finished { // the remaining gaps do not stop the stream
		return nil
	}
	return err
}

// recoverOwnStream repairs Ebb's own stream while services may be running. If this run has recovered the
// database, only the gaps that the journal has restored, or that restoreStream has left open, remain.
func (r *Recovery) recoverOwnStream(ctx context.Context, restored bool) error {
	cfg := r.cfg
	cfg.Stream.AcceptLoss = cfg.AcceptLoss
	cfg.Stream.Restoring = restored && cfg.DryRun
	out := r.stream
	earlier := out.Report
	if earlier.Finished {
		cfg.Stream.Since = time.Time{}
	}
	err := out.repair(ctx, cfg, false)
	if isPending(err) {
		out.fail(err)
		return nil
	}
	if err != nil {
		return err
	}
	if earlier.Finished && len(out.Reasons) == 0 {
		out.Report = earlier
	}
	return out.Connector.resume(ctx, cfg, "")
}
