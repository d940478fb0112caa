package recovery

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/kafka/topicread"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// serialOutbox is another service's outbox whose event IDs come from a sequence in this database.
type serialOutbox struct {
	table, sequence string // quoted
	permitted       bool   // this role may read the table and set the sequence
	limit           int64  // maximum sequence value
	maxID           int64  // highest ID in Kafka
	reused          []int64
}

const serialOutboxesSQL = `SELECT c.oid::regclass::text, s.seqrelid::regclass::text, s.seqmax, has_schema_privilege(n.oid, 'USAGE')
		AND has_table_privilege(c.oid, 'SELECT') AND has_sequence_privilege(s.seqrelid, 'UPDATE')
	FROM pg_publication_tables t JOIN pg_namespace n ON n.nspname = t.schemaname
	JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename
	JOIN pg_attribute a ON a.attrelid = c.oid AND a.attname = 'id' AND a.atttypid = ANY ('{int2,int4,int8}'::regtype[])
	JOIN pg_sequence s ON s.seqrelid IN (
		SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND (refobjid, refobjsubid) = (c.oid, a.attnum)
		UNION ALL SELECT d.refobjid FROM pg_attrdef f JOIN pg_depend d ON d.classid = 'pg_attrdef'::regclass AND d.objid = f.oid
			WHERE (f.adrelid, f.adnum) = (c.oid, a.attnum))
	WHERE t.pubname = $1
		AND ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid) @> '{aggregatetype,aggregateid,payload}' ORDER BY 1`

// skipEventIDs advances the sequences of serial outboxes past the IDs in Kafka. A restore rewinds
// them, and consumers would drop a new event with a lost event's ID as a duplicate. IDs that were
// already reused are listed as losses.
func (r *Recovery) skipEventIDs(ctx context.Context, out *Report, gap int64) error {
	rows, _ := r.cfg.Pool.Query(ctx, serialOutboxesSQL, cdc.DefaultPublication)
	outboxes, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (*serialOutbox, error) {
		o := new(serialOutbox)
		return o, row.Scan(&o.table, &o.sequence, &o.limit, &o.permitted)
	})
	if err != nil || len(outboxes) == 0 {
		return err
	}
	if err := r.scanEventIDs(ctx, outboxes); err != nil {
		return err
	}
	for _, o := range outboxes {
		slices.Sort(o.reused)
		for _, id := range slices.Compact(o.reused) {
			out.addLoss(fmt.Sprintf("%s row %d reuses the ID of a lost event and will not be sent; reinsert it with a new ID", o.table, id))
		}
		if !o.permitted || o.maxID >= o.limit-gap {
			out.addLoss(fmt.Sprintf("cannot advance sequence %s: set it above %d, or new events in %s will reuse the IDs of lost events",
				o.sequence, o.maxID+min(gap, o.limit-o.maxID), o.table))
			continue
		}
		// If Kafka has a gap, lost IDs can exceed those in Kafka, so also skip ahead of the
		// restored value.
		_, err := r.cfg.Pool.Exec(ctx, "SELECT setval($1::text::regclass, greatest(nextval($1::text::regclass), $2) + $3)",
			o.sequence, o.maxID, gap)
		if err != nil {
			return fmt.Errorf("advance sequence %s: %w", o.sequence, err)
		}
	}
	return nil
}

// scanEventIDs reads every topic that an outbox may write to. It starts at the beginning, because
// an interrupted recovery has already advanced the stored offsets.
func (r *Recovery) scanEventIDs(ctx context.Context, outboxes []*serialOutbox) error {
	topics, err := r.admin.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("list topics: %w", err)
	}
	for _, topic := range topics.Names() {
		aggregate, ok := strings.CutPrefix(topic, schemas.TopicPrefix)
		if !ok || topic != schemas.TopicOrder && slices.Contains(schemas.Topics(), topic) {
			continue
		}
		err := r.read(ctx, topic, func(int32) sagastore.StoredOffset { return sagastore.StoredOffset{} }, func(records []*kgo.Record) error {
			for _, o := range outboxes {
				if err := r.compareEventIDs(ctx, o, aggregate, records); err != nil {
					return fmt.Errorf("compare %s with %s: %w", o.table, topic, err)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// compareEventIDs updates o.top and adds to o.reused each row that differs from the record with the
// same ID.
func (r *Recovery) compareEventIDs(ctx context.Context, o *serialOutbox, aggregate string, records []*kgo.Record) error {
	var ids []int64
	var keys, values [][]byte
	for _, rec := range records {
		if id, err := strconv.ParseInt(string(topicread.Header(rec, schemas.HeaderID)), 10, 64); err == nil && id <= o.limit {
			o.maxID, ids, keys, values = max(o.maxID, id), append(ids, id), append(keys, rec.Key), append(values, rec.Value)
		}
	}
	if len(ids) == 0 || !o.permitted {
		return nil
	}
	rows, _ := r.cfg.Pool.Query(ctx, `SELECT e.id FROM unnest($1::bigint[], $2::bytea[], $3::bytea[]) AS e (id, key, value)
		JOIN `+o.table+` o ON o.id = e.id AND o.aggregatetype::text = $4
		WHERE e.key <> convert_to(o.aggregateid::text, 'UTF8')
			OR (e.value <> convert_to(o.payload::text, 'UTF8') AND e.value::text <> o.payload::text)`, // a text or a bytea column
		ids, keys, values, aggregate)
	reused, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	o.reused = append(o.reused, reused...)
	return err
}
