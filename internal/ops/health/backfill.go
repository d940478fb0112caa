package health

import (
	"context"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/ops/inspect"
)

// SourcePriorRows is the code of the rows from before a source, about which no operator has decided.
const SourcePriorRows inspect.Code = "source.prior-rows"

// checkPriorRows reports the source's open [backfill.Question].
func checkPriorRows(ctx context.Context, p *probe) error {
	if !p.source.HasStream() {
		return errNoTable
	}
	q, err := backfill.Open(ctx, p.Pool, p.sources, p.sourceName())
	if err != nil {
		return err
	}
	isAnswering := len(p.gaps.Of(p.sourceName()).Backfills()) > 0 // checkGaps reports that
	if q == nil || isAnswering {
		return nil
	}
	db, err := p.database(ctx)
	if err != nil {
		return err
	}
	table, err := cdc.ReadLayout(ctx, db, p.source.Spec)
	if err != nil {
		return err
	}
	p.report(inspect.Finding{Code: SourcePriorRows, Since: q.AskedAt(), Message: q.String(), Fix: q.Fix(table)})
	return nil
}
