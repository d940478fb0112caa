package recovery

import (
	"context"
	"slices"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/dbidentity"
)

// restoreSagas stores the events that the database may have had before its loss, without claiming steps. It leaves
// the later ones to the consumers, so the events that were written during an outage are never in doubt.
func (r *Recovery) restoreSagas(ctx context.Context, out *Report, id *dbidentity.Identity) error {
	reports, err := r.awaitReports(ctx, out, id)
	if err != nil {
		return err
	}
	if err := r.ingestWithin(ctx, reports.Reach); err != nil {
		return err
	}
	if reports.Reach != nil {
		if err := r.ingestAllIfContradicted(ctx, out); err != nil {
			return err
		}
	}
	out.Changes.Unreported = reports.Unreported
	return r.identity.ReportStored(ctx, *id, reports.Unreported)
}

// awaitReports returns the reports of the processes, or none if the recovery cannot use them.
func (r *Recovery) awaitReports(ctx context.Context, out *Report, id *dbidentity.Identity) (dbidentity.Reports, error) {
	nothingLost := id.From.IsZero()
	// If Kafka has lost records, it may have lost announcements, or the first record of an event that has a later one.
	kafkaDamaged := len(id.Gaps) > 0 || len(out.SourcesInDoubt) > 0
	if nothingLost || kafkaDamaged {
		return dbidentity.Reports{}, nil
	}
	reports, err := r.identity.AwaitReports(ctx, *id)
	if err != nil {
		return reports, err
	}
	if len(reports.Unreported) > 0 {
		r.cfg.Logger.WarnContext(ctx, "processes have not reported what they stored, so all new events are in doubt",
			"processes", reports.Unreported)
	}
	return reports, nil
}

// ingestAllIfContradicted stores the remaining events if Kafka has the result of a saga that is still unknown. The
// reach may then be wrong.
func (r *Recovery) ingestAllIfContradicted(ctx context.Context, out *Report) error {
	sagas := out.lost.sagaIDs()
	owners, err := r.cfg.Store.AggregatesOf(ctx, sagas)
	if err != nil {
		return err
	}
	isUnknown := func(id saga.ID) bool {
		_, found := owners[id]
		return !found
	}
	if !slices.ContainsFunc(sagas, isUnknown) {
		return nil
	}
	r.cfg.Logger.WarnContext(ctx, "Kafka has results of events that no process reported, so all new events are in doubt")
	return r.ingestWithin(ctx, nil)
}
