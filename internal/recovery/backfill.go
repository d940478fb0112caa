package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/recovery/declined"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// PreviewBackfill is like [SourcePlan.Preview] for a plan with a backfill. That the plan has work to do is then no error,
// and neither are held events.
func (p *SourcePlan) PreviewBackfill(ctx context.Context) *StreamResult {
	err := p.stream.preview(ctx)
	if errors.Is(err, errRequired) {
		err = nil
	}
	return p.stream.close(err)
}

// BackfillDestinations returns the sorted names of a source's active destinations, except for trials.
func BackfillDestinations(versions []*sagastore.Version, source string) []string {
	var names []string
	for name, v := range sagastore.Latest(versions) {
		if v.Aggregate == source && !v.Removed && !endpoint.IsTrial(v) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// checkBackfillDestinations returns an error if a source to backfill has no destination, or only trials. Its rows would count
// as delivered, although no API had received them.
func (c Config) checkBackfillDestinations(ctx context.Context) error {
	if len(c.Stream.Backfill) == 0 {
		return nil
	}
	versions, err := c.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	for _, source := range c.Stream.Backfill {
		if len(BackfillDestinations(versions, source)) == 0 {
			return fmt.Errorf("%w: source %s has no destination that calls an API, so its rows would go nowhere; "+
				"apply its destination files first", ErrInvalid, source)
		}
	}
	return nil
}

// recordBackfill adds the request for a backfill to the audit log, and keeps the values of the rows that it leaves out. It
// precedes the first row, because a killed run may be finished by someone else.
func (p *streamPlan) recordBackfill(ctx context.Context, d Decisions) error {
	source := p.stream.Report.Source
	if !slices.Contains(p.cfg.Stream.Backfill, source) {
		return nil
	}
	action := "backfill all rows"
	if since := p.cfg.Stream.Since; !since.IsZero() {
		action = "backfill since " + since.UTC().Format(time.RFC3339)
		stream := p.cfg.Stream
		if err := declined.Keep(ctx, declined.Config{Env: stream.Env, Store: stream.Store, Decoder: stream.Decoder}, source); err != nil {
			return err
		}
	}
	return sagastore.RecordAction(ctx, p.cfg.Pool, action, "source:"+source, d.auditInfo())
}
