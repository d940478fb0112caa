package recovery

import (
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// addLostUndos adds the aggregates to known that have an announced undo which the database lacks, so that their undos
// are in doubt. The notice of a compensation stands in for its lost request. A redo cannot be restored from its notice,
// and is a loss.
func (r *Recovery) addLostUndos(ctx context.Context, out *Report, known map[sagastore.Key]*sagastore.Lost) error {
	if n := out.announcedUndos.Unreadable; n > 0 {
		out.addLoss(fmt.Sprintf("Kafka has unreadable notices of undos (%d): "+
			"a recent cancel or redo may be lost, although its undos were sent", n))
	}
	undos, err := r.cfg.Store.Restorer.LostUndos(ctx, out.announcedUndos.Notices)
	if err != nil {
		return err
	}
	for _, u := range undos {
		if known[u.Aggregate] == nil {
			known[u.Aggregate] = &sagastore.Lost{Aggregate: u.Aggregate}
		}
		lost := known[u.Aggregate]
		if u.Redo != "" {
			lost.HasLostRedo = true
			out.addLoss(fmt.Sprintf("the redo of %s in saga %s of %s %s is lost: its undo and its new call may have been sent",
				u.Redo, u.Saga, u.Aggregate.Type, u.Aggregate.ID))
			continue
		}
		request := saga.PublishedSaga{
			ID: saga.ID(u.Saga), Kind: saga.CompensationRequested, Reason: "undone before the data loss",
			Cause: u.Cause, TimedOut: u.TimedOut, CanceledByOperator: u.CanceledByOperator,
		}
		lost.Sagas = append(lost.Sagas, sagastore.LostSaga{PublishedSaga: request})
	}
	return nil
}
