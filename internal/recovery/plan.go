package recovery

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
)

// Result is what a recovery of the installation has found and restored.
type Result struct {
	*Report
	// Stream describes the repair of Ebb's own stream.
	Stream *StreamResult `json:"stream"`
	// Sources lists the sources that required a recovery, could not be checked, or had their connector resumed.
	Sources []*StreamResult `json:"sources"`
	// Failovers lists the earlier recoveries that ran without an operator, and that none had seen.
	Failovers []dbidentity.Failover `json:"failovers,omitempty"`
	Comparison

	required bool // a preview found that Ebb's database must be recovered
}

// ErrInvalid is returned for options that do not apply to the installation. Nothing was changed.
var ErrInvalid = errors.New("invalid options")

var errRequired = republish.PendingError("recovery is required: rerun the command without --dry-run")

// Err returns an error if a recovery is still required, or if something could not be checked.
func (r Result) Err() error {
	if r.awaitsChoice() {
		return r.Report.Err()
	}
	if r.required {
		return fmt.Errorf("%w, unless this database is a copy, because the recovery fences off any other", errRequired)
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
	if err := c.Stream.ValidateBackfill(specs); err != nil {
		return fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	return nil
}

// Plan is what a comparison of Ebb's database with Kafka has found. It is valid until its Recovery is closed.
type Plan struct {
	*Report

	r *Recovery
}

// Plan compares Ebb's database with Kafka. It changes nothing, and works while services are running. A caller
// that will apply the plan must hold the [Lock] of Ebb's database already.
//
// It returns a [*dbidentity.RejectedError] if the recovery would take Kafka away from another installation, a
// running copy or another address, unless Config.Takeover names it. It may also return ErrInvalid or ErrContradicted.
func (r *Recovery) Plan(ctx context.Context) (*Plan, error) {
	cfg := r.cfg
	if err := cfg.validate(cfg.Stream.SourceSpecs()); err != nil {
		return nil, err
	}
	if len(cfg.Stream.Backfill) > 0 && !cfg.Stream.Since.IsZero() {
		return nil, fmt.Errorf("%w: --since limits a backfill only together with --source", ErrInvalid)
	}
	cfg.progress(0, 0, "comparing the database with Kafka")
	if err := r.checkOwner(ctx); err != nil {
		return nil, err
	}
	report, err := r.inspect(ctx)
	if err != nil {
		return nil, err
	}
	return &Plan{Report: report, r: r}, nil
}

// Preview returns the plan together with what Apply would do to each stream. It changes nothing.
//
// It is not part of the plan because it reads whole tables, and Apply could not use the result: the rows to
// resend are known only once a stream's slot is renewed.
func (p *Plan) Preview(ctx context.Context) (Result, error) {
	cfg := p.r.cfg
	cfg.Stream.LostPeriods = p.r.lostPeriods(p.Report)
	out := Result{Report: p.Report, required: p.Reason != ""}
	own := republish.ForOwnOutbox
	if out.required {
		own = republish.ForRestoredOutbox
	}
	stream := planStream(ctx, cfg, own(cfg.Stream), nil)
	err := stream.preview(ctx)
	out.Stream = stream.close(err)
	if err != nil && !isPending(err) {
		return Result{}, err
	}
	out.Sources, err = previewSources(ctx, cfg)
	if err != nil {
		return Result{}, err
	}
	if !out.required && out.Stream.Err() == nil { // otherwise the rows or the slot cannot be trusted
		out.Comparison = compareRows(ctx, cfg, "", out.Sources...)
	}
	out.Failovers, err = dbidentity.UnreviewedFailovers(ctx, cfg.Pool)
	return out, err
}

// Apply restores the database, then Ebb's own stream, and then the sources that require it, whose locks it
// takes. Losses that cannot be restored are reported by Result.Err.
//
// Each stream is planned only when its turn comes, because the database's recovery can restore sources and
// gaps from the journal.
func (p *Plan) Apply(ctx context.Context, d Decisions) (Result, error) {
	r := p.r
	report, err := r.restoreDatabase(ctx, p.Report, d)
	if err != nil && !isPending(err) {
		return Result{}, err
	}
	out := Result{Report: report, Stream: &StreamResult{Report: report.stream}}
	if isPending(err) { // the stream has lost events, so the later phases did not run
		out.Changes = nil
		out.Stream.fail(errors.Unwrap(err))
	}
	if out.Err() != nil {
		out.Sources, err = r.previewSourcesInDoubt(ctx, report)
		return out, err
	}
	out.Stream, err = r.repairOwnStream(ctx, report.stream, d)
	if err != nil {
		return Result{}, err
	}
	audited, err := areSourcesAudited(ctx, r.cfg, report)
	if err != nil {
		return Result{}, err
	}
	out.Sources, err = repairSources(ctx, r.cfg, d, audited)
	if err != nil {
		return Result{}, err
	}
	if d.Automatic {
		out.Failovers, err = dbidentity.UnreviewedFailovers(ctx, r.cfg.Pool)
	} else {
		out.Failovers, err = dbidentity.MarkFailoversReviewed(ctx, r.cfg.Pool)
	}
	return out, err
}

// repairOwnStream repairs Ebb's own stream while services may be running. earlier is the report of
// restoreStream, or zero if that has not run. After restoreStream, the only gaps are those that it left open
// and those that the journal restored.
func (r *Recovery) repairOwnStream(ctx context.Context, earlier republish.Report, d Decisions) (*StreamResult, error) {
	cfg := r.cfg
	if earlier.Finished {
		cfg.Stream.Since = time.Time{}
	}
	stream := planStream(ctx, cfg, republish.ForOwnOutbox(cfg.Stream), nil)
	err := stream.apply(ctx, d)
	out := stream.close(err)
	if isPending(err) {
		return out, nil
	}
	if err != nil {
		return nil, err
	}
	if earlier.Finished && len(out.Reasons) == 0 {
		out.Report = earlier
	}
	return out, nil
}
