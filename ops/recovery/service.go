package recovery

import (
	"context"
	"slices"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/sources"
)

// Service is a source that keeps its state in Ebb's database and can rebuild it from its events,
// such as the sample order service. Its aggregates have integer IDs, and its events have the types
// of package schemas.
type Service interface {
	Source() *sources.Spec
	// Group returns the consumer group in which the service reads the saga topic.
	Group(ns names.Namespace) string
	// SkipIDs advances the aggregate ID sequence by gap beyond id.
	SkipIDs(ctx context.Context, id, gap int64) error
	// Rebuild applies a lost event idempotently. written reports whether it inserted the aggregate.
	// ok is false if a create event's ID is taken, or another event's aggregate is missing.
	Rebuild(ctx context.Context, id uuid.UUID, version int64, event schemas.Event) (written, ok bool, err error)
}

// serviceEvent is a lost event of the Service.
type serviceEvent struct {
	*lostEvent
	version int64
	message schemas.Event
	creates bool
}

// rebuildService applies the lost events to the Service. It skips all events of an aggregate whose
// ID is taken, because they would change the other aggregate.
func (r *Recovery) rebuildService(ctx context.Context, out *Report, _ *dbidentity.Identity) error {
	changes := out.Changes
	for _, e := range out.lost.service {
		if !slices.Contains(changes.ConflictingIDs, e.key) {
			written, ok, err := r.cfg.Service.Rebuild(ctx, uuid.UUID(e.id), e.version, e.message)
			switch {
			case err != nil:
				return err
			case written:
				changes.OrdersWritten++
			case !ok && e.creates:
				changes.ConflictingIDs = append(changes.ConflictingIDs, e.key)
			case !ok:
				e.unapplied = "the order is missing"
			}
		}
		if slices.Contains(changes.ConflictingIDs, e.key) {
			e.unapplied = "another order has the same id"
		}
	}
	return nil
}

// outcomeLag is the Service's assumed maximum lag at the restore point, in records per partition.
const outcomeLag = 10_000

// rewindService makes the Service reread the saga outcomes from before the loss. It stores no
// offsets in the database.
func (r *Recovery) rewindService(ctx context.Context) error {
	recorded, err := r.cfg.Store.Offsets(ctx, r.ns.EndOffsetsGroup())
	if err != nil {
		return err
	}
	ends, err := topics.Offsets(ctx, r.admin.ListEndOffsets, r.ns.Topic(schemas.AggregateSaga))
	if err != nil {
		return err
	}
	from := kadm.Offsets{}
	ends.Each(func(end kadm.ListedOffset) {
		at := recorded[sagastore.TopicPartition{Topic: end.Topic, Partition: end.Partition}].Next
		from.AddOffset(end.Topic, end.Partition, max(0, min(at, end.Offset)-outcomeLag), -1)
	})
	return groupconsumer.RetryUntilEmpty(ctx, func() error { return r.admin.CommitAllOffsets(ctx, r.cfg.Service.Group(r.ns), from) })
}
