package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/google/uuid"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/ops/retention"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/sagastore"
)

// unreported lists the entry kinds that are too numerous to include in the report when restored.
var unreported = []sagastore.EntryKind{
	sagastore.ActionRecorded, sagastore.SagaCheckpoint, sagastore.SagaReleased, sagastore.SessionRevoked,
}

// restoreDestinations restores destination versions. They determine the steps of the lost events.
func (r *Recovery) restoreDestinations(ctx context.Context, out *Report, _ *dbidentity.Identity) error {
	return r.applyJournal(ctx, out, sagastore.EntryKind.IsRegistration)
}

// restoreDecisions restores the rest of the journal.
func (r *Recovery) restoreDecisions(ctx context.Context, out *Report, _ *dbidentity.Identity) error {
	h := out.lost
	err := r.applyJournal(ctx, out, func(k sagastore.EntryKind) bool { return !k.IsRegistration() })
	// An erased order is not expected to have a saga.
	h.created = slices.DeleteFunc(h.created, func(id uuid.UUID) bool { return h.erased[h.byID[saga.ID(id)].key] })
	return err
}

// applyJournal applies the lost entries of the selected kinds, or marks them as unapplied.
func (r *Recovery) applyJournal(ctx context.Context, out *Report, selected func(sagastore.EntryKind) bool) error {
	entries := slices.DeleteFunc(sagastore.Compact(out.lost.journal), func(e sagastore.Entry) bool { return !selected(e.Kind) })
	for _, e := range entries {
		err := r.applyEntry(ctx, out, e)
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

func (r *Recovery) applyEntry(ctx context.Context, out *Report, e sagastore.Entry) error {
	if e.Kind != sagastore.OrderErased {
		return r.cfg.Store.RestoreEntry(ctx, e)
	}
	order, err := strconv.ParseInt(e.Subject, 10, 64)
	if err != nil || slices.Contains(out.Changes.ConflictingIDs, e.Subject) {
		return &sagastore.UnrestorableError{Reason: "the order ID is invalid or belongs to another order"}
	}
	found, err := retention.RestoreErasure(ctx, r.cfg.Pool, order)
	if err == nil && !found {
		return &sagastore.UnrestorableError{Reason: "the order is missing"}
	}
	out.lost.erased[e.Subject] = found
	return err
}
