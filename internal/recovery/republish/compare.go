package republish

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgtype/zeronull"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// comparisonTables creates the temporary tables of a comparison. An event is identified by its columns
// event and aggregate_id. id is the ID as the service wrote it, and a digest is null if it is unknown.
const comparisonTables = `
-- The stored events, the applied cancels and the topic's records.
CREATE TEMP TABLE sightings (
	event uuid, aggregate_id text COLLATE "C", id text COLLATE "C", type text, digest bytea,
	at timestamptz, -- record time
	written_at timestamptz, -- the source's time field
	place text, -- events, cancels or topic
	unmapped boolean DEFAULT false, -- a record that does not match the mapping, on which no operator has decided
	null_value boolean DEFAULT false, -- a record without a value, such as a cancel whose payload was not published
	held boolean DEFAULT false, -- a record with a hold reason, on which no operator has decided
	partition int, record_offset bigint
);
-- The sightings of each event, merged.
CREATE TEMP TABLE events (
	n bigint, -- position in the most likely commit order
	event uuid, aggregate_id text COLLATE "C", id text COLLATE "C", type text, digest bytea, at timestamptz,
	in_topic boolean, unmapped boolean,
	key bytea, -- in ebb.excluded_rows
	expected boolean, -- the table should have its row, unless that was pruned
	held boolean, null_value boolean
);
CREATE TEMP TABLE table_rows (
	n bigint, key bytea, location text, age int, old_default boolean,
	event uuid, aggregate_id text COLLATE "C", id text COLLATE "C", type text, version bigint, written_at timestamptz, digest bytea,
	no_payload boolean DEFAULT false,
	behind_head boolean DEFAULT false -- see audit.Confirmation.BehindHeadSQL
);
-- The rows of other aggregate types, if the source has ever disowned rows.
CREATE TEMP TABLE disowned_rows (event uuid, aggregate_id text COLLATE "C", type text, digest bytea);
-- The events of the rows. An inexact match has another payload. row_n is null for a disowned row.
CREATE TEMP TABLE matches (row_n bigint, event_n bigint, exact boolean);
-- The rows that predate the source, and the events whose loss was accepted earlier. A partial comparison lists only its own rows.
CREATE TEMP TABLE prior_rows (key bytea);
CREATE TEMP TABLE accepted (key bytea);
-- The rows that the slot has yet to deliver.
CREATE TEMP TABLE pending (key bytea);
-- The intact rows of a slot that may have their only copy, numbered in commit order. See relay.BacklogRow.
CREATE TEMP TABLE backlog (
	n bigint, commit_lsn bigint, follows_skip boolean, event uuid, aggregate_id text COLLATE "C", id text, type text
);
-- The rows to send, and the keys of the events to exclude from later recoveries.
CREATE TEMP TABLE sends (position bigint, n bigint, key bytea, location text, row_time timestamptz, in_doubt boolean, hold_reason text);
CREATE TEMP TABLE exclusions (key bytea);`

// comparison matches the rows of a source's table with the events that Ebb knows. It keeps both in
// temporary tables, so the process's memory does not grow with their number.
type comparison struct {
	db     scratch
	outbox cdc.Outbox
	window Window
	// survivedUntil is a record time before which no event can have been lost with its commit, or zero.
	survivedUntil time.Time
	// disownedAt is the result of [lastDisowned].
	disownedAt time.Time
	// snapshot is the session in which the rows were read. Its transaction stays open, so that they can
	// be sent even if the service updates or prunes them meanwhile.
	snapshot *pgx.Conn
	// fromSlot holds the rows to send from the slot.
	fromSlot relay.BacklogSelection
	// unordered holds the aggregates in which those rows may not precede the rows to send from the table.
	unordered map[string]bool
}

func (c *comparison) close() {
	c.db.close()
	if c.snapshot != nil {
		_ = c.snapshot.Close(context.Background())
	}
}

// load fills the comparison's tables. The order of its reads matters.
//
// It reads the events before the rows. Otherwise an event that was committed in between would have
// no row, and look lost. It reads the slot after the rows, to learn which of them the slot will
// still deliver. Otherwise a row that was committed in between would look missed.
func (s *sourceStream) load(ctx context.Context, c *comparison) error {
	mapping := inbox.NewMapping(s.cfg.Namespace, s.spec, s.cfg.Decoder)
	c.disownedAt = lastDisowned(s.spec.Aggregate, s.cfg.Sources)
	if err := c.loadStored(ctx); err != nil {
		return err
	}
	if err := c.loadTopic(ctx, s.cfg, mapping); err != nil {
		return err
	}
	if err := c.loadRows(ctx, s.relay, mapping); err != nil {
		return fmt.Errorf("read rows of %s: %w", s.spec.Outbox.Table, cdc.ExplainDenied(ctx, s.conn, s.spec.Outbox, err))
	}
	var err error
	if s.damaged || s.spec.Outbox.RowsDeleted() && s.outbox.Slot.Usable() {
		err = s.loadBacklog(ctx, c, mapping)
	} else {
		err = c.loadPending(ctx, s.conn, s.cfg.Slot)
	}
	if err != nil {
		return err
	}
	return c.match(ctx)
}

func (c *comparison) loadStored(ctx context.Context) error {
	_, err := c.db.Exec(ctx, `INSERT INTO pg_temp.sightings (event, aggregate_id, id, type, digest, at, written_at, place)
		SELECT coalesce(reused_id, id), aggregate_id, coalesce(nullif(published_id, ''), id::text), type, nullif(digest, ''),
			created_at, occurred_at, 'events' FROM ebb.events WHERE aggregate_type = $1 AND created_at >= $2
		UNION ALL SELECT event_id, aggregate_id, '', '', digest, created_at, NULL, 'cancels' FROM ebb.cancels
			WHERE aggregate_type = $1 AND created_at >= $2`, c.outbox.Spec.Aggregate, c.window.eventsSince())
	if err != nil {
		return fmt.Errorf("read stored events: %w", err)
	}
	return nil
}

func (c *comparison) loadTopic(ctx context.Context, cfg Config, mapping inbox.Mapping) error {
	topic := c.outbox.Spec.Topic(cfg.Namespace)
	w := c.db.writer("sightings", "event", "aggregate_id", "id", "type", "digest", "at", "written_at", "place", "partition", "record_offset",
		"held", "unmapped", "null_value")
	add := func(r *kgo.Record) error {
		e, err := audit.EventOf(ctx, mapping, r)
		if errors.Is(err, inbox.ErrNoEvent) {
			return nil
		}
		if err != nil {
			return err
		}
		if e.NoPayload { // the row may have any payload
			e.Digest = nil
		}
		held := topicread.Header(r, schemas.HeaderHoldReason) != nil
		return w.add(ctx, [16]byte(e.Event), audit.Storable(e.AggregateID), audit.Storable(e.ID), audit.Storable(e.Type), e.Digest,
			r.Timestamp, zeronull.Timestamptz(e.Time), "topic", r.Partition, r.Offset, held, e.NoPayload, r.Value == nil)
	}
	if err := readTopics(ctx, cfg, c.window.eventsSince(), []string{topic}, add); err != nil {
		return err
	}
	if err := readUnmentioned(ctx, cfg.Pool, topic, add); err != nil {
		return err
	}
	if err := w.finish(ctx); err != nil {
		return err
	}
	// A recreated topic reuses offsets, so a position can have several dead letters.
	_, err := c.db.Exec(ctx, `UPDATE pg_temp.sightings s SET unmapped = d.undecided FROM (
			SELECT partition, record_offset, bool_and(resolution = '') AS undecided FROM ebb.dead_letters
			WHERE topic = $1 AND cancel_source = '' GROUP BY 1, 2
		) d WHERE (s.partition, s.record_offset) = (d.partition, d.record_offset) AND (s.type = '' OR s.unmapped)`, topic)
	if err != nil {
		return fmt.Errorf("read dead letters: %w", err)
	}
	_, err = c.db.Exec(ctx, `UPDATE pg_temp.sightings SET held = false WHERE held AND (event, aggregate_id) IN (
		SELECT event_id, aggregate_id FROM ebb.held_events WHERE aggregate_type = $1 AND resolution <> '')`, c.outbox.Spec.Aggregate)
	if err != nil {
		return fmt.Errorf("read held events: %w", err)
	}
	return nil
}

// readUnmentioned calls each for the records of a topic that became dead letters because no file mentioned them.
// They count as published even if Kafka has deleted them, because only an operator may deliver them. For example,
// a renamed event that was charged by hand and dismissed must not run once the files have been corrected.
func readUnmentioned(ctx context.Context, db pgsession.Database, topic string, each func(*kgo.Record) error) error {
	// ForEachRow returns the error
	rows, _ := db.Query(ctx, `SELECT partition, record_offset, key, headers, value, record_time FROM ebb.dead_letters
		WHERE topic = $1 AND code = $2 AND digest IS NULL`, topic, string(sagastore.DeadLetterUnmentioned))
	r := &kgo.Record{Topic: topic}
	var headers []byte
	into := []any{&r.Partition, &r.Offset, &r.Key, &headers, &r.Value, (*zeronull.Timestamptz)(&r.Timestamp)}
	_, err := pgx.ForEachRow(rows, into, func() (err error) {
		r.Headers, err = sagastore.DecodeHeaders(headers)
		if err != nil {
			return err
		}
		return each(r)
	})
	if err != nil {
		return fmt.Errorf("read dead letters: %w", err)
	}
	return nil
}

// maxFetchBytes limits the compressed records that are buffered while a topic is read.
const maxFetchBytes = 2 << 20

// readTopics calls each for the records of the topics from the given record time onward, until it
// fails. A missing topic has no records.
func readTopics(ctx context.Context, cfg Config, since time.Time, names []string, each func(*kgo.Record) error) error {
	client, err := cfg.Kafka.NewClient(
		kgo.ClientID("ebb-recover"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset()), kgo.FetchMaxBytes(maxFetchBytes), kgo.MaxConcurrentFetches(2),
	)
	if err != nil {
		return fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()
	return topicread.Since(ctx, client, since, each, names...)
}

func (c *comparison) loadRows(ctx context.Context, stream relay.Config, mapping inbox.Mapping) (err error) {
	c.snapshot, err = pgsession.Connect(ctx, stream.DSN, "ebb-recover")
	if err != nil {
		return err
	}
	_, err = c.snapshot.Exec(ctx, `BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ;
		SET LOCAL idle_in_transaction_session_timeout = 0; SET LOCAL statement_timeout = 0`)
	if err != nil {
		return err
	}
	clockAge, err := c.outbox.ClockAge(ctx, c.snapshot)
	if err != nil {
		return err
	}
	spec := c.outbox.Spec
	w := c.db.writer("table_rows",
		"n", "key", "location", "age", "old_default", "event", "aggregate_id", "id", "type", "version", "written_at", "digest",
		"no_payload", "behind_head")
	disowned := c.newDisownedRows(stream.Namespace, mapping.Decoder)
	var n int64
	err = relay.ReadRecords(ctx, c.snapshot, stream.Namespace, spec, c.rowsQuery(), func(r *kgo.Record, extra []pgtype.Text) error {
		e, err := audit.EventOf(ctx, mapping, r)
		if errors.Is(err, inbox.ErrNoEvent) {
			return disowned.add(ctx, r)
		}
		if err != nil {
			return err
		}
		key, err := hex.DecodeString(extra[0].String)
		if err != nil {
			return err
		}
		age, err := strconv.Atoi(extra[2].String)
		if err != nil {
			return err
		}
		n++
		return w.add(ctx, n, key, extra[1].String, age, age >= clockAge, [16]byte(e.Event), audit.Storable(e.AggregateID),
			audit.Storable(e.ID), audit.Storable(e.Type), e.Version, zeronull.Timestamptz(e.Time), e.Digest, e.NoPayload, extra[3].String == "true")
	})
	if err != nil {
		return err
	}
	if err := disowned.writer.finish(ctx); err != nil {
		return err
	}
	return w.finish(ctx)
}

// rowsQuery selects the window's rows, with their key, location, age and behind_head.
func (c *comparison) rowsQuery() (q relay.Query) {
	behindHead := "false"
	if c.window.confirmed != nil {
		behindHead, q.Args = c.window.confirmed.BehindHeadSQL()
	}
	q.Extra = []string{"encode(" + cdc.RowKeySQL(c.outbox.Spec) + ", 'hex')", "ctid", "age(xmin)", behindHead}
	switch {
	case c.window.backfills:
		q.Tail = "WHERE " + c.backfillSQL()
		q.Args = []any{c.window.Since}
	case c.window.partial():
		q.Tail = "WHERE " + c.window.boundary.AfterSQL()
	}
	return q
}

func (c *comparison) loadPending(ctx context.Context, conn *pgx.Conn, mainSlot string) error {
	w := c.db.writer("pending", "key")
	err := cdc.PendingRows(ctx, conn, c.outbox.Spec, mainSlot, func(key []byte) error { return w.add(ctx, key) })
	if err != nil {
		return err
	}
	return w.finish(ctx)
}

// fillKeysSQL identifies by ID alone the records that were published while the source file mapped no key.
const fillKeysSQL = `UPDATE pg_temp.sightings s SET aggregate_id = r.aggregate_id FROM pg_temp.table_rows r
WHERE s.aggregate_id = '' AND s.id <> '' AND r.event = s.event`

// mergeSightingsSQL merges the sightings of each event, such as its record and its stored copy,
// into one row.
//
// Sightings with the same identity are usually one event. If IDs are serial ($1), their digests
// must match too, because a restored sequence issues an ID again: two sightings of ID 7 with
// different payloads are then two events. A sighting without a digest joins one that has a digest.
const mergeSightingsSQL = `INSERT INTO pg_temp.events
SELECT row_number() OVER (ORDER BY at, CASE WHEN $1 THEN length(id) END, CASE WHEN $1 THEN id END, written_at NULLS FIRST),
	event, aggregate_id, id, type, digest, at, in_topic, unmapped, e.key,
	x.key IS NULL AND at >= $2 AND NOT cancel_only AND (id, aggregate_id) <> ('', ''), held, null_value
FROM (
	SELECT *, uuid_send(event) || coalesce(digest, '') || convert_to(aggregate_id, 'UTF8') AS key FROM (
		SELECT event, aggregate_id, max(id) AS id, max(type) AS type, decode(min(hash), 'hex') AS digest,
			coalesce(min(at) FILTER (WHERE place <> 'topic'), min(at)) AS at, max(written_at) AS written_at,
			bool_or(place = 'topic') AS in_topic, bool_and(unmapped) AS unmapped, bool_and(place = 'cancels') AS cancel_only,
			bool_or(held) AS held, bool_and(null_value) FILTER (WHERE place = 'topic') IS TRUE AS null_value
		FROM (
			SELECT *, coalesce(encode(digest, 'hex'), min(encode(digest, 'hex')) OVER (PARTITION BY event, aggregate_id)) AS hash
			FROM pg_temp.sightings
		) hashed GROUP BY event, aggregate_id, CASE WHEN $1 THEN hash END
	) merged
) e LEFT JOIN pg_temp.accepted x ON x.key = e.key`

// matchRowsSQL pairs rows with events of the same identity. If IDs are serial ($1) and the payloads
// differ, the match is inexact. A record without a value does not show the payload, so its type must match instead.
//
// Exact matches take precedence. For example, if Ebb knows two events with ID 7 and the row has the
// payload of the second, the row does not also match the first, which is left without a row.
const matchRowsSQL = `WITH pairs AS (
	SELECT r.n AS row_n, e.n AS event_n, NOT $1 OR coalesce(r.digest = e.digest, true) OR e.null_value AND r.type = e.type AS exact,
		e.expected AND r.type IN (e.type, '') AS alike
	FROM pg_temp.table_rows r JOIN pg_temp.events e USING (event, aggregate_id)
)
INSERT INTO pg_temp.matches SELECT row_n, event_n, exact FROM pairs WHERE exact
UNION ALL SELECT row_n, event_n, exact FROM pairs p WHERE NOT exact AND p.alike
	AND NOT EXISTS (SELECT FROM pairs q WHERE q.exact AND q.row_n = p.row_n)
	AND NOT EXISTS (SELECT FROM pairs q WHERE q.exact AND q.event_n = p.event_n)`

// match fills the tables prior_rows, accepted, events and matches.
func (c *comparison) match(ctx context.Context) error {
	serial := c.outbox.Serial()
	priorKeys := cdc.PriorKeysSQL
	if c.window.partial() {
		priorKeys = "SELECT DISTINCT key FROM pg_temp.table_rows r WHERE " + cdc.IsPriorSQL("r.key")
	}
	var b pgx.Batch
	b.Queue("INSERT INTO pg_temp.prior_rows "+priorKeys, c.outbox.Spec.Aggregate)
	b.Queue("INSERT INTO pg_temp.accepted "+cdc.AcceptedKeysSQL, c.outbox.Spec.Aggregate)
	b.Queue("ANALYZE pg_temp.prior_rows, pg_temp.accepted")
	b.Queue(fillKeysSQL)
	b.Queue(mergeSightingsSQL, serial, c.outbox.Start)
	b.Queue("TRUNCATE pg_temp.sightings")
	b.Queue("ANALYZE pg_temp.events")
	b.Queue(matchRowsSQL, serial)
	b.Queue(matchDisownedRowsSQL, serial, c.disownedAt)
	b.Queue("ANALYZE pg_temp.matches")
	if err := c.db.SendBatch(ctx, &b).Close(); err != nil {
		return fmt.Errorf("match rows with events: %w", err)
	}
	return nil
}
