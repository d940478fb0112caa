package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// unreported lists the entry kinds that the report does not list as restored. Most are too numerous. An operation's entry
// restores only its state, and nothing if the operation began after the backup.
var unreported = []sagastore.EntryKind{
	sagastore.ActionRecorded, sagastore.SagaCheckpoint, sagastore.SessionRevoked, sagastore.OperationChanged, sagastore.RowsDeclined,
}

// restoreDestinations restores the versions of files, and the declined rows. They determine the steps of the lost events.
func (r *Recovery) restoreDestinations(ctx context.Context, out *Report, _ *dbidentity.Identity) error {
	return r.applyJournal(ctx, out, sagastore.EntryKind.PrecedesEvents)
}

// restoreDecisions restores the rest of the journal.
func (r *Recovery) restoreDecisions(ctx context.Context, out *Report, _ *dbidentity.Identity) error {
	return r.applyJournal(ctx, out, func(k sagastore.EntryKind) bool { return !k.PrecedesEvents() })
}

// applyJournal applies the lost entries of the selected kinds, or marks them as unapplied.
func (r *Recovery) applyJournal(ctx context.Context, out *Report, selected func(sagastore.EntryKind) bool) error {
	entries := slices.DeleteFunc(slices.Clone(out.lost.journal), func(e sagastore.Entry) bool { return !selected(e.Kind) })
	for _, e := range sagastore.Compact(entries) {
		err := r.cfg.Store.Restorer.RestoreEntry(ctx, e)
		switch unrestorable, ok := errors.AsType[*sagastore.UnrestorableError](err); {
		case ok:
			out.lost.markUnapplied(e.ID, unrestorable.Reason)
		case err != nil:
			return fmt.Errorf("%s %s: %w", e.Kind, e.Subject, err)
		case !slices.Contains(unreported, e.Kind):
			out.Changes.Decisions = append(out.Changes.Decisions, string(e.Kind)+" "+e.Subject)
		}
		if err := failpoint.Hit("recover.entry"); err != nil {
			return err
		}
	}
	return nil
}

// repeatErasures removes the requests and responses that restoring the results has brought back.
func (r *Recovery) repeatErasures(ctx context.Context, out *Report) error {
	for _, e := range out.lost.journal {
		if e.Kind != sagastore.AggregateErased {
			continue
		}
		err := r.cfg.Store.Restorer.RestoreEntry(ctx, e)
		if _, reported := errors.AsType[*sagastore.UnrestorableError](err); err != nil && !reported {
			return fmt.Errorf("%s %s: %w", e.Kind, e.Subject, err)
		}
	}
	return nil
}
