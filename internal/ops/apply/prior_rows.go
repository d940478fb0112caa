package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/recovery/declined"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// priorRowWarnings returns the warning about the rows from before a source, if they need a decision. r is the result of
// applying spec, which is nil for a removal.
func (p *pass) priorRowWarnings(ctx context.Context, spec *sources.Spec, r Result) []string {
	switch {
	case spec == nil, !spec.HasStream(), r.Action == Failed:
		return nil
	case !p.DryRun || r.Action != Added:
		return backfill.Warnings(ctx, p.Pool, spec.Aggregate)
	case r.Preview == nil || r.Preview.Read == 0:
		return nil
	}
	return []string{"table " + spec.Outbox.Table + " already has rows; `ebb status` will ask whether they need delivery"}
}

// keepDeclinedRows reads the declined rows of each source whose rules have changed since they were last read. It comes last
// in a pass, so that no destination waits for a large table.
//
// A failure is a result of its own, without a file, because the source's file is in effect by then.
func (p *pass) keepDeclinedRows(ctx context.Context) error {
	cfg := declined.Config{Env: p.Env, Store: p.Store, Decoder: p.Decoder}
	for _, spec := range p.specs {
		source, hasResult := p.results[key{Source, spec.Aggregate, spec.File}]
		if !hasResult || source.Action == Failed {
			continue
		}
		err := backfill.KeepDeclined(ctx, cfg, spec.Aggregate)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			err = fmt.Errorf("if your service writes one of its declined rows again, its calls are repeated: %w", err)
			p.add(Result{Kind: Source, Name: spec.Aggregate}.failed(err, p.fix("let Ebb read and decode the rows of that table")))
		}
	}
	p.hasReadDeclinedRows = true
	return p.storeProblems(ctx)
}

// awaitsDeclinedRows reports whether k is the key of a failure that keepDeclinedRows may yet report.
func (p *pass) awaitsDeclinedRows(k key) bool {
	return !p.hasReadDeclinedRows && k.kind == Source && k.file == "" && p.specOf(k.name) != nil
}

// startsWithSource reports whether a new destination belongs to a source that this pass has added for the first time.
//
// That source's stream may be running by now. If the service is too, its latest rows are too new for a backfill, so the
// destination must receive them.
func (p *pass) startsWithSource(entry destinations.Entry) bool {
	spec := p.specOf(entry.Source)
	if spec == nil || entry.Next.Version > 1 || entry.IsReplacement {
		return false
	}
	source := p.results[key{Source, spec.Aggregate, spec.File}]
	return source.Action == Added && source.Version == 1
}

// dateFromSource makes `ebb status` report the events since a source was added, if next is among its first destinations and
// comes later than the source. Nothing has delivered those events, and their rows are too new for a backfill.
func (p *pass) dateFromSource(next *sagastore.Version) {
	added := p.registered.First(next.Aggregate, func(*sources.Spec) bool { return true })
	if added == nil || next.Removed || !p.isAmongFirst(next) {
		return
	}
	if next.RefusedSince == nil || next.RefusedSince.After(added.AppliedAt) {
		next.RefusedSince = new(added.AppliedAt)
	}
}

// isAmongFirst reports whether the source of next has never had a destination. For a real one, trials do not count.
func (p *pass) isAmongFirst(next *sagastore.Version) bool {
	return !slices.ContainsFunc(p.history.Versions, func(earlier *sagastore.Version) bool {
		return earlier.Aggregate == next.Aggregate && (!endpoint.IsTrial(earlier) || endpoint.IsTrial(next))
	})
}
