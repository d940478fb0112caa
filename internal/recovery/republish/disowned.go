package republish

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
)

// lastDisowned returns when a source last stopped owning some rows of its table, or zero if it never has.
func lastDisowned(source string, set sources.Set) time.Time {
	var last time.Time
	var previous *sources.Version
	for _, v := range set {
		if v.Aggregate != source {
			continue
		}
		if previous != nil && !ownsRowsOf(v.Spec, previous.Spec) {
			last = v.AppliedAt
		}
		previous = v
	}
	return last
}

// ownsRowsOf reports whether a version of a source is certain to own every row that another does.
func ownsRowsOf(spec, other *sources.Spec) bool {
	if spec.Fields.Aggregate.IsZero() {
		return true
	}
	return spec.Fields.Aggregate.String() == other.Fields.Aggregate.String() && spec.Owns(other.AggregateValue)
}

// disownedRows fills the table disowned_rows. A recovery never sends those rows, but they can show that an event is not lost.
//
// For example, a service renames its aggregate type from Order to Purchase, and aggregate_value follows. The rows of
// earlier orders are then no longer the source's, although Ebb has their events and the table still has them.
type disownedRows struct {
	// needed is false if the source has never disowned rows. A shared table may have millions of other sources' rows.
	needed bool
	// mapping reads a row as if the source owned it.
	mapping inbox.Mapping
	writer  *tableWriter
}

func (c *comparison) newDisownedRows(ns names.Namespace, decoder inbox.Decoder) disownedRows {
	ownsAll := *c.outbox.Spec
	ownsAll.Fields.Aggregate = sources.Field{}
	return disownedRows{
		needed:  !c.disownedAt.IsZero(),
		mapping: inbox.NewMapping(ns, &ownsAll, decoder),
		writer:  c.db.writer("disowned_rows", "event", "aggregate_id", "type", "digest"),
	}
}

func (d disownedRows) add(ctx context.Context, r *kgo.Record) error {
	if !d.needed {
		return nil
	}
	e, err := audit.EventOf(ctx, d.mapping, r)
	if err != nil {
		return err
	}
	return d.writer.add(ctx, [16]byte(e.Event), audit.Storable(e.AggregateID), audit.Storable(e.Type), e.Digest)
}

// matchDisownedRowsSQL finds the rows of events from before the source disowned rows ($2). If IDs are serial ($1),
// the payloads must be known and equal, because a restored sequence may have given the ID to another aggregate type.
const matchDisownedRowsSQL = `INSERT INTO pg_temp.matches SELECT NULL, e.n, true
FROM pg_temp.events e JOIN pg_temp.disowned_rows r USING (event, aggregate_id, type)
WHERE e.at < $2 AND (NOT $1 OR r.digest = e.digest)`
