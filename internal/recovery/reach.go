package recovery

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// restoreSagas stores the events that the database may have had before its loss, without claiming steps. It leaves
// the later ones to the consumers, so the events that were written during an outage are not in doubt.
// Afterward, it reads the announced undos.
func (r *Recovery) restoreSagas(ctx context.Context, out *Report, id *dbidentity.Identity) error {
	whyUnknown, err := r.ingestReported(ctx, out, id)
	if err != nil {
		return err
	}
	if whyUnknown != "" {
		r.cfg.Logger.WarnContext(ctx, "putting all new events in doubt", "reason", whyUnknown)
		out.Changes.AllInDoubt = whyUnknown
		if err := r.identity.SaveAllInDoubt(ctx, *id, whyUnknown); err != nil {
			return err
		}
		if err := r.ingestWithin(ctx, nil); err != nil {
			return err
		}
	}
	out.announcedUndos, err = r.identity.AnnouncedUndos(ctx)
	if err != nil {
		return err
	}
	return r.identity.ReportStored(ctx)
}

// ingestReported stores the events within the reach that the processes have reported. If a later event may have been
// sent too, it returns the reason.
func (r *Recovery) ingestReported(ctx context.Context, out *Report, id *dbidentity.Identity) (whyUnknown string, err error) {
	if id.From.IsZero() { // nothing was lost, so storing an event does not put it in doubt
		return "", r.ingestWithin(ctx, nil)
	}
	// Kafka may then have lost announcements, or the first record of an event that has a later one.
	if len(id.Gaps) > 0 || len(out.SourcesInDoubt) > 0 {
		return "Kafka's record of the lost period is incomplete", nil
	}
	reports, err := r.identity.AwaitReports(ctx)
	if err != nil {
		return "", err
	}
	if reports.WhyUnknown != "" {
		return reports.WhyUnknown, nil
	}
	if err := r.ingestWithin(ctx, reports.Reach); err != nil {
		return "", err
	}
	return r.findContradiction(ctx, out.lost, reports.Reach)
}

// findContradiction describes an event beyond the reach that has a published result, which proves the reports wrong.
// It returns "" if there is none. The events within the reach must have been stored, so that a later copy of one of
// them does not count.
func (r *Recovery) findContradiction(ctx context.Context, lost *history, reach dbidentity.Reach) (string, error) {
	unexplained, err := r.unexplainedSagas(ctx, lost)
	if err != nil {
		return "", err
	}
	if len(unexplained) == 0 {
		return "", nil
	}
	list, err := r.sourceTopics(ctx)
	if err != nil {
		return "", err
	}
	var found string
	for _, t := range list {
		mapping := r.mappingOf(t)
		from := func(partition int32) int64 { return t.firstBeyond(reach, partition) }
		err := r.read(ctx, t.name, from, func(records []*kgo.Record) error {
			for _, rec := range records {
				meta, err := mapping.Identify(ctx, rec)
				if err != nil {
					return err
				}
				if unexplained[meta.ID] && !hasHoldReason(rec) { // the saga of a held event begins with its release
					found = fmt.Sprintf("saga %s has a result, although no process has reported its event", meta.ID)
				}
			}
			return nil
		})
		if err != nil {
			return "", err
		}
	}
	return found, nil
}

// unexplainedSagas returns the sagas that have a lost result, and are neither stored nor in a checkpoint. A checkpoint
// explains a saga that a replay has started, for which no consumer needs to have read the event.
func (r *Recovery) unexplainedSagas(ctx context.Context, lost *history) (map[saga.ID]bool, error) {
	ids := lost.sagaIDs()
	owners, err := r.cfg.Store.Views.AggregatesOf(ctx, ids)
	if err != nil {
		return nil, err
	}
	unexplained := map[saga.ID]bool{}
	for _, id := range ids {
		if _, stored := owners[id]; !stored {
			unexplained[id] = true
		}
	}
	for _, entry := range sagastore.Compact(lost.journal) {
		if id, ok := entry.CheckpointedSaga(); ok {
			delete(unexplained, id)
		}
	}
	return unexplained, nil
}
