-- Schema ebb: the state of all sagas, the requests and responses of their steps, and what the consumers know of Kafka.
-- The outbox ebb.outbox is there before this runs: package producer/outbox makes it.
--
-- These tables have no CHECK constraints: PostgreSQL parses the text of every CHECK again for each statement that writes, which cost a tenth
-- of a small transaction. Only package sagastore writes here, from its own types. For the same reason ebb.outbox does without the check that
-- an outbox has for other writers.
ALTER TABLE ebb.outbox DROP CONSTRAINT outbox_is_sound;
DROP FUNCTION ebb.outbox_is_sound;

-- ---------------------------------------------------------------------------------------------------------------------------------- sagas

CREATE TABLE ebb.sagas (
	id                     uuid        PRIMARY KEY, -- of the event that began it
	event_type             text        NOT NULL,
	role                   text        NOT NULL, -- create, change, cancel
	aggregate_type         text        NOT NULL,
	aggregate_id           text        NOT NULL,
	aggregate_version      bigint      NOT NULL,
	state                  text        NOT NULL, -- RUNNING, FAILING, COMPENSATING, COMPLETED, COMPENSATED
	revision               bigint      NOT NULL, -- counts the events published about the saga
	attention              text        NOT NULL DEFAULT '', -- why an operator is needed
	reason                 text        NOT NULL DEFAULT '', -- why it is compensated
	cause                  text        NOT NULL DEFAULT '', -- the destination whose rejection compensates it
	failing_since          timestamptz,
	on_hold                boolean     NOT NULL DEFAULT false, -- stays FAILING: too many sagas fail because of its cause
	cancel_version         bigint      NOT NULL DEFAULT 0, -- of the cancel that compensates it
	pending_decision       text        NOT NULL DEFAULT '', -- why it should be compensated although it is past its pivot: an operator decides
	pending_cancel_version bigint      NOT NULL DEFAULT 0, -- version of the latest cancel that waited for that decision
	reopened               boolean     NOT NULL DEFAULT false, -- COMPLETED, and an operation has a step of it sent, undone or sent again
	lost_from              timestamptz, -- after a restore: what happened to the saga from here ...
	lost_until             timestamptz, -- ... to here is not known, so an undo may have been made already
	lock_key               bigint      NOT NULL, -- advisory lock of the aggregate: FNV-1a of type, NUL, id
	topic                  text        NOT NULL, -- where the event was read
	partition              int         NOT NULL,
	record_offset          bigint      NOT NULL,
	created_at             timestamptz NOT NULL DEFAULT clock_timestamp(),
	updated_at             timestamptz NOT NULL DEFAULT clock_timestamp()
) WITH (fillfactor = 80); -- room to update a row on its page
COMMENT ON TABLE ebb.sagas IS 'One saga per event.';
CREATE INDEX sagas_aggregate ON ebb.sagas (aggregate_type, aggregate_id, aggregate_version);
-- The sagas that a transition of the same aggregate may depend on; the rest of a long history is not loaded.
CREATE INDEX sagas_concern ON ebb.sagas (aggregate_type, aggregate_id)
	WHERE state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR attention <> '' OR reopened OR (role = 'create' AND state = 'COMPENSATED');
-- What the compensator has to do.
CREATE INDEX sagas_failing ON ebb.sagas (failing_since) WHERE state = 'FAILING';
-- The lists of sagas, by id: a finished saga is in neither index.
CREATE INDEX sagas_attention ON ebb.sagas (id) WHERE attention <> '';
CREATE INDEX sagas_state ON ebb.sagas (state, id) WHERE state <> 'COMPLETED';
-- How many sagas fail because of one destination.
CREATE INDEX sagas_cause ON ebb.sagas (cause, failing_since) WHERE cause <> '';

CREATE TABLE ebb.steps (
	saga_id          uuid        NOT NULL,
	destination      text        NOT NULL,
	direction        text        NOT NULL, -- do, undo
	plan_position    smallint    NOT NULL, -- among the steps of the saga
	spec_version     int         NOT NULL, -- of the destination's file
	state            text        NOT NULL, -- EXPECTED, WAITING, READY, CALLING, RESOLVING, PARKED, SUCCEEDED, SKIPPED, REJECTED, ABANDONED
	in_doubt         boolean     NOT NULL DEFAULT false, -- the request may have had its effect; only a definite answer clears this (G3)
	attempt          int         NOT NULL DEFAULT 0, -- attempts that count against the limit
	epoch            bigint      NOT NULL DEFAULT 0, -- counts claims: a failure counts under the current epoch only, a success always (G5)
	worker           text        NOT NULL DEFAULT '',
	lease_until      timestamptz,
	looking_up       boolean     NOT NULL DEFAULT false, -- this claim looks the step up instead of sending its request
	next_attempt_at  timestamptz,
	first_attempt_at timestamptz,
	first_sent_at    timestamptz,
	sent_until       timestamptz, -- end of the last lease that may have sent the request: "not found" counts only after it (G3)
	expect_by        timestamptz, -- when an EXPECTED step needs attention
	since_epoch      bigint      NOT NULL DEFAULT 0, -- a result under an epoch below is about a success that was undone, or may be lost
	seq              bigint      NOT NULL DEFAULT 0, -- order of the successes of an aggregate; they are undone in reverse (G7), and an undo has that of its success
	undo_mode        text        NOT NULL DEFAULT '', -- what undoing the step takes
	undo_by_key      boolean     NOT NULL DEFAULT false, -- given up although it may have happened: undone by its idempotency key
	park_rejection     boolean     NOT NULL DEFAULT false, -- an operator wants it sent: a rejection parks it
	superseded       boolean     NOT NULL DEFAULT false, -- a later event went first: nothing waits for this step
	held             boolean     NOT NULL DEFAULT false, -- rejected by a request of a file that has never succeeded and may be wrong
	outage           boolean     NOT NULL DEFAULT false, -- the last attempt decided nothing and is not charged
	resolution       text        NOT NULL DEFAULT '', -- how the step finished, for display
	reason           text        NOT NULL DEFAULT '', -- why it is parked, rejected or retried
	reason_code      text        NOT NULL DEFAULT '', -- saga.ReasonCode; match on this, never on reason
	reason_arg       text        NOT NULL DEFAULT '', -- argument of reason_code
	created_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
	updated_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (saga_id, destination, direction)
) WITH (fillfactor = 80);
COMMENT ON TABLE ebb.steps IS 'Work item, idempotency record and result of one call, forward or undo, of a saga to a destination.';
-- What a worker may claim: steps that are due, that wait for others, and those of a worker that died.
CREATE INDEX steps_due ON ebb.steps (destination, direction, next_attempt_at) WHERE state IN ('READY', 'RESOLVING');
CREATE INDEX steps_waiting ON ebb.steps (destination) WHERE state = 'WAITING';
CREATE INDEX steps_lease ON ebb.steps (destination, direction, lease_until) WHERE state = 'CALLING';
CREATE INDEX steps_expected ON ebb.steps (expect_by) WHERE state = 'EXPECTED';
CREATE INDEX steps_held ON ebb.steps (destination) WHERE held;
CREATE INDEX steps_parked ON ebb.steps (destination, updated_at) WHERE state = 'PARKED';

-- Gives steps.seq, asked under the aggregate's lock; each value leaves room for several successes in one transaction.
CREATE SEQUENCE ebb.completion INCREMENT BY 1024 CACHE 1;

CREATE TABLE ebb.events (
	id                uuid        PRIMARY KEY,
	type              text        NOT NULL,
	aggregate_type    text        NOT NULL,
	aggregate_id      text        NOT NULL,
	aggregate_version bigint      NOT NULL,
	schema_id         int         NOT NULL,
	payload           bytea, -- as read from Kafka, until it could be read; null where there is a body
	body              bytea, -- as JSON with exact numbers, for templates
	encrypted            boolean     NOT NULL, -- payload and body are encrypted under a key of EBB_ENCRYPTION_KEY
	traceparent       text        NOT NULL DEFAULT '',
	created_at        timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.events IS 'The events of all sagas; only a body that could not be read is added later.';
-- Finds the events of a time for a replay, and the oldest ones for retention.
CREATE INDEX events_time ON ebb.events (created_at, id);

-- Retention moves remembers_since forward before it deletes anything.
CREATE TABLE ebb.retention (
	one_row         boolean     PRIMARY KEY DEFAULT true CHECK (one_row),
	remembers_since timestamptz NOT NULL DEFAULT 'epoch', -- unknown events that are older cause no call
	ignored         bigint      NOT NULL DEFAULT 0, -- records of such events, counted for each consumer group that read them
	ignored_at      timestamptz -- when the latest was read
);
COMMENT ON TABLE ebb.retention IS 'Since when the sagas of all events are known here.';
INSERT INTO ebb.retention DEFAULT VALUES;

-- A request is stored before its first byte is sent (G3), and every attempt sends the same bytes (G4). Only a step that certainly did not
-- happen, or was undone, gets another request, under another key: that of a newer version of its destination's file. An undo request is stored
-- with the success that it undoes (G6). The latest counts.
CREATE TABLE ebb.requests (
	saga_id      uuid        NOT NULL,
	destination  text        NOT NULL,
	direction    text        NOT NULL,
	since_epoch  bigint      NOT NULL, -- of the forward step when it was rendered
	spec_version int         NOT NULL,
	route        int         NOT NULL, -- which request of the destination's file
	content      bytea       NOT NULL,
	created_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (saga_id, destination, direction, since_epoch, spec_version)
);
COMMENT ON TABLE ebb.requests IS 'Rendered requests without credentials; insert only.';

-- Partitioned by the day in the saga's UUIDv7, so that old days are dropped, not deleted.
CREATE TABLE ebb.calls (
	saga_id      uuid        NOT NULL,
	destination  text        NOT NULL,
	direction    text        NOT NULL,
	epoch        bigint      NOT NULL,
	attempt      int         NOT NULL,
	worker       text        NOT NULL,
	sent         boolean     NOT NULL, -- a byte of the request may have left
	settled      boolean     NOT NULL, -- the response settled the step
	fenced       boolean     NOT NULL, -- the response came after the lease had been lost
	outcome        text        NOT NULL, -- what the response means
	status       int         NOT NULL DEFAULT 0,
	response_header bytea,
	response_body   bytea,
	error        text        NOT NULL DEFAULT '',
	started_at   timestamptz NOT NULL,
	duration_us  bigint      NOT NULL,
	recorded_at  timestamptz NOT NULL DEFAULT clock_timestamp()
) PARTITION BY RANGE (saga_id);
COMMENT ON TABLE ebb.calls IS 'One row per ended attempt, with the response; insert only.';
CREATE INDEX calls_step ON ebb.calls (saga_id, destination, direction, epoch);
-- After every rejection it is asked how many calls of the destination succeeded in the last minute. A BRIN index would be read whole for that.
CREATE INDEX calls_succeeded ON ebb.calls (destination, recorded_at) WHERE direction = 'do' AND outcome = 'SUCCEEDED' AND settled;
-- Before a lookup's "not found" counts, the lookup has to find a call that is known to be done.
CREATE INDEX calls_undone ON ebb.calls (destination, recorded_at) WHERE direction = 'undo' AND outcome = 'SUCCEEDED' AND settled;
CREATE TABLE ebb.calls_default PARTITION OF ebb.calls DEFAULT;

CREATE FUNCTION ebb.calls_make_partitions(days integer DEFAULT 14) RETURNS integer
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
SET timezone = 'UTC'
AS $ebb$
DECLARE
	today constant date := clock_timestamp()::date;
	made integer := 0;
	day date;
	part text;
	low uuid;
	high uuid;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb.calls partitions', 0));
	FOR i IN 0 .. days LOOP
		day := today + i;
		part := 'calls_' || to_char(day, 'YYYYMMDD');
		CONTINUE WHEN to_regclass(format('ebb.%I', part)) IS NOT NULL;
		low := (lpad(to_hex(extract(epoch FROM day)::bigint * 1000), 12, '0') || repeat('0', 20))::uuid;
		high := (lpad(to_hex(extract(epoch FROM day + 1)::bigint * 1000), 12, '0') || repeat('0', 20))::uuid;
		CONTINUE WHEN EXISTS (SELECT FROM ebb.calls_default WHERE saga_id >= low AND saga_id < high);
		EXECUTE format('CREATE TABLE ebb.%I PARTITION OF ebb.calls FOR VALUES FROM (%L) TO (%L)', part, low, high);
		made := made + 1;
	END LOOP;
	RETURN made;
END
$ebb$;
REVOKE EXECUTE ON FUNCTION ebb.calls_make_partitions(integer) FROM PUBLIC;
SELECT ebb.calls_make_partitions();

-- --------------------------------------------------------------------------------------------------------------------------- destinations

CREATE TABLE ebb.destinations (
	name        text        NOT NULL,
	version     int         NOT NULL CHECK (version > 0),
	hash        text        NOT NULL,
	spec        bytea       NOT NULL,
	aggregate   text        NOT NULL, -- type of the aggregates whose events it gets
	event_types text[]      NOT NULL,
	rules       jsonb       NOT NULL, -- what saga.Rules has of the file
	removed     boolean     NOT NULL DEFAULT false, -- the destination ends with this version
	applied_at  timestamptz NOT NULL DEFAULT clock_timestamp(), -- the version is for events from then on
	former_names text[]     NOT NULL DEFAULT '{}', -- of a renamed destination
	watermark   jsonb, -- the end of its topic at applied_at; null if Kafka did not respond
	PRIMARY KEY (name, version)
);
COMMENT ON TABLE ebb.destinations IS 'Every version of every destination''s file.';

-- Steps refer to versions: without its version a step could be neither done nor undone.
CREATE FUNCTION ebb.destinations_immutable() RETURNS trigger
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
AS $ebb$
BEGIN
	RAISE EXCEPTION 'versions of destinations are immutable'
		USING ERRCODE = 'restrict_violation', HINT = 'Change the file and run `ebb config apply`; a removed destination keeps its versions.';
END
$ebb$;
CREATE TRIGGER immutable BEFORE UPDATE OR DELETE OR TRUNCATE ON ebb.destinations
	FOR EACH STATEMENT EXECUTE FUNCTION ebb.destinations_immutable();

-- A rejection that the file does not declare counts only once the version has succeeded for some saga.
CREATE TABLE ebb.proven_versions (
	name      text        NOT NULL,
	version   int         NOT NULL,
	proven_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (name, version)
);
COMMENT ON TABLE ebb.proven_versions IS 'Versions of destinations that have succeeded; insert only.';

CREATE TABLE ebb.paused_destinations (
	name      text        PRIMARY KEY,
	who       text        NOT NULL,
	reason    text        NOT NULL,
	paused_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	until     timestamptz -- when it is resumed by itself; null for never
);
COMMENT ON TABLE ebb.paused_destinations IS 'Destinations that get no calls; their events are still read.';

CREATE TABLE ebb.compensation_holds (
	destination text        PRIMARY KEY,
	active      boolean     NOT NULL,
	reason      text        NOT NULL,
	changed_at  timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.compensation_holds IS 'Destinations because of which too many sagas fail at once; these sagas are not compensated while active.';

CREATE TABLE ebb.hold_releases (
	saga_id    uuid        PRIMARY KEY,
	created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.hold_releases IS 'Sagas that an operator has approved for compensation; no hold applies to them.';

-- ---------------------------------------------------------------------------------------------------------------------------------- Kafka

CREATE TABLE ebb.offsets (
	reader      text        NOT NULL, -- consumer group
	topic       text        NOT NULL,
	topic_id    uuid        NOT NULL,
	partition   int         NOT NULL,
	next_offset bigint      NOT NULL,
	updated_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (reader, topic, partition)
);
COMMENT ON TABLE ebb.offsets IS 'How far each consumer group has stored its records here (G2); the offset committed to Kafka is never ahead.';

CREATE TABLE ebb.dead_letters (
	id            bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	topic         text        NOT NULL,
	partition     int         NOT NULL,
	record_offset bigint      NOT NULL,
	reason        text        NOT NULL, -- what is wrong with the record
	key           bytea,
	headers       bytea       NOT NULL, -- JSON list of [base64 name, base64 value or null]
	value         bytea,
	record_time   timestamptz, -- as Kafka has it
	ended         text        NOT NULL DEFAULT '', -- what became of it: redriven or dismissed
	digest        bytea, -- stands in for the content of a closed dead letter that was restored from the journal
	created_at    timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.dead_letters IS 'Records without a readable id, type or key, byte for byte, one row for all readers of a record.';
-- An offset has another record after a topic was deleted or has lost its end.
CREATE UNIQUE INDEX dead_letters_record ON ebb.dead_letters
	(topic, partition, record_offset, coalesce(digest, sha256(headers || coalesce(key, '') || coalesce(value, ''))));

CREATE TABLE ebb.revoked_sessions (
	id         text        PRIMARY KEY,
	revoked_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.revoked_sessions IS 'Sessions of the console and the order API that were signed out.';

CREATE TABLE ebb.cancel_markers (
	aggregate_type text        NOT NULL,
	aggregate_id   text        NOT NULL,
	version        bigint      NOT NULL,
	cancel_event   uuid        NOT NULL,
	reason         text        NOT NULL DEFAULT '',
	created_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (aggregate_type, aggregate_id)
);
COMMENT ON TABLE ebb.cancel_markers IS 'The latest cancel of an aggregate: events of lower versions that arrive after it start nothing. The highest version
there is means that the customer of an order was erased.';

-- ----------------------------------------------------------------------------------------------------------------------------- operations

CREATE TABLE ebb.workers (
	id         text        PRIMARY KEY,
	role       text        NOT NULL,
	host       text        NOT NULL,
	pid        int         NOT NULL,
	problem    text        NOT NULL DEFAULT '', -- what keeps it from some of its work
	started_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	seen_at    timestamptz NOT NULL DEFAULT clock_timestamp()
);

-- There is no primary key: a heartbeat during pg_restore may insert a row that the dump also has,
-- and that must not fail the restore.
CREATE TABLE ebb.services (
	id         text        NOT NULL, -- random, one per process
	service    text        NOT NULL,
	host       text        NOT NULL,
	pid        int         NOT NULL,
	failures   text[]      NOT NULL DEFAULT '{}', -- failing readiness checks
	exit_error text        NOT NULL DEFAULT '',
	started_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	seen_at    timestamptz NOT NULL DEFAULT clock_timestamp()
);
ALTER TABLE ebb.services REPLICA IDENTITY FULL;
COMMENT ON TABLE ebb.services IS 'Heartbeat and readiness of each process that has not shut down cleanly.';

CREATE TABLE ebb.consumer_lag (
	reader      text        NOT NULL, -- consumer group
	topic       text        NOT NULL,
	partition   int         NOT NULL,
	next_offset bigint      NOT NULL,
	since       timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (reader, topic, partition)
);
COMMENT ON TABLE ebb.consumer_lag IS 'Partitions with unread records, and since when the record at next_offset has been unread.';

CREATE TABLE ebb.operator_actions (
	id     bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	at     timestamptz NOT NULL DEFAULT clock_timestamp(),
	who    text        NOT NULL,
	action text        NOT NULL,
	target text        NOT NULL,
	reason text        NOT NULL,
	before jsonb       NOT NULL DEFAULT '{}',
	after  jsonb       NOT NULL DEFAULT '{}'
);
CREATE INDEX operator_actions_target ON ebb.operator_actions (target);

-- A bulk operation moves many steps of many orders; package ops/bulk carries it out.
CREATE TABLE ebb.operations (
	id         bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	plan       uuid        UNIQUE, -- a plan starts at most one operation
	action     text        NOT NULL, -- retry, replay, again, redo, cancel
	selection  text        NOT NULL, -- what was asked for, for people
	who        text        NOT NULL,
	reason     text        NOT NULL,
	rate       int         NOT NULL, -- most items released per second, 0 for no limit
	state      text        NOT NULL DEFAULT 'RUNNING', -- RUNNING, PAUSED, STOPPED, FINISHED
	note       text        NOT NULL DEFAULT '', -- why it was paused or stopped
	revision   bigint      NOT NULL DEFAULT 1, -- counts changes, so that of several processes one makes the next
	batch      int         NOT NULL DEFAULT 0, -- number of the latest batch
	unreleased int         NOT NULL DEFAULT 0, -- items of that batch that are still to be released
	release_at timestamptz NOT NULL DEFAULT clock_timestamp(), -- not earlier, because of rate
	created_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	ended_at   timestamptz -- when the last item ended
);
CREATE INDEX operations_open ON ebb.operations (id) WHERE ended_at IS NULL;

CREATE TABLE ebb.operation_items (
	operation   bigint NOT NULL,
	number      int    NOT NULL, -- items are released in this order
	saga_id     uuid   NOT NULL,
	destination text   NOT NULL,
	direction   text   NOT NULL,
	epoch       bigint NOT NULL, -- of the step when it was selected
	state       text   NOT NULL DEFAULT 'PENDING', -- PENDING, RELEASED, then SUCCEEDED, FAILED or SKIPPED
	batch       int    NOT NULL DEFAULT 0, -- in which it was released
	answer      text   NOT NULL DEFAULT '', -- outcome and status of the first answer since
	reason      text   NOT NULL DEFAULT '', -- why it failed or was skipped
	PRIMARY KEY (operation, number)
);
CREATE INDEX operation_items_state ON ebb.operation_items (operation, state, number);
CREATE INDEX operation_items_batch ON ebb.operation_items (operation, batch) WHERE batch > 0;
CREATE INDEX operation_items_cancels ON ebb.operation_items (saga_id) WHERE destination = '';

CREATE TABLE ebb.plans (
	id         uuid        PRIMARY KEY DEFAULT gen_random_uuid(),
	action     text        NOT NULL, -- as in ebb.operations, or compensate, redrive, dismiss
	target     text        NOT NULL, -- the destination if the action requires one; for redrive, the header settings
	selection  text        NOT NULL, -- description of the filters; never evaluated
	summary    text        NOT NULL, -- such as "Cancel 351 orders"
	rate       int         NOT NULL,
	items      json        NOT NULL, -- array of steps, sagas or dead letter ids
	created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.plans IS 'The items that a preview showed. Bulk actions execute these and nothing else.';

-- A closed partition takes no more rows, so the WAL position at which it was closed is behind every row in it.
CREATE TABLE ebb.closed_partitions (
	name text   PRIMARY KEY,
	lsn  pg_lsn NOT NULL
);
COMMENT ON TABLE ebb.closed_partitions IS 'Days of the outboxes that take no more rows; dropped once the replication slot has confirmed lsn.';

-- The trigger function of closed partitions.
CREATE FUNCTION ebb.reject_closed() RETURNS trigger
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
AS $ebb$
BEGIN
	RAISE EXCEPTION 'the day of event % is closed in %.%: it is older than the retention', NEW.id, TG_TABLE_SCHEMA, TG_TABLE_NAME
		USING ERRCODE = 'restrict_violation',
		HINT = 'Write a new event with an id of its own.';
END
$ebb$;

CREATE TABLE ebb.slot_watch (
	slot      text        PRIMARY KEY,
	confirmed pg_lsn      NOT NULL,
	system_id text        NOT NULL,
	timeline  int         NOT NULL,
	mark      pg_lsn      NOT NULL DEFAULT pg_current_wal_insert_lsn(), -- end of the WAL at marked_at
	marked_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	streamed_until timestamptz NOT NULL DEFAULT '-infinity', -- what was committed before is in Kafka
	gap       text        NOT NULL DEFAULT '' -- why rows may be missing in Kafka; until `ebb recover` has published them no outbox partition is dropped
);
COMMENT ON TABLE ebb.slot_watch IS 'The replication slot as it was last seen.';

CREATE TABLE ebb.database_identities (
	number     int         PRIMARY KEY CHECK (number > 0),
	token      uuid        NOT NULL,
	installation uuid      NOT NULL DEFAULT gen_random_uuid(), -- the same in every row, backup and copy
	system_id  text        NOT NULL,
	timeline   bigint      NOT NULL,
	oids       text        NOT NULL DEFAULT '', -- of the database and this table; they change when a dump is restored
	kafka      uuid        NOT NULL, -- id of the topic ebb.database-identity in the Kafka that belongs to this database
	lost_from  timestamptz, -- since when this database may lack rows that it once had
	lost_until timestamptz,
	gaps       text[], -- history that was missing from Kafka during this recovery
	accepted_loss jsonb, -- what could not be restored, and who accepted that
	who        text        NOT NULL DEFAULT '',
	reason     text        NOT NULL DEFAULT '',
	begun_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
	done_at    timestamptz -- null while a recovery is under way: nothing runs
);
COMMENT ON TABLE ebb.database_identities IS
	'Which server this database is on: one row from the first start, one from each ebb recover. The highest number counts.';

CREATE TABLE ebb.verified_topics (
	topic    text PRIMARY KEY,
	topic_id uuid NOT NULL, -- zero if the topic did not exist
	instance text NOT NULL -- the database and server start at the time of the check
);
COMMENT ON TABLE ebb.verified_topics IS 'The topics that this database was last verified against.';

-- -------------------------------------------------------------------------------------------------------------------------- rows to write

-- One type per statement of package sagastore, which sends the rows of a transaction as one array. A type never changes while a release that
-- uses it may run: a new release adds a new type, and the one after it drops the old one.
CREATE TYPE ebb.new_saga AS (
	id uuid, event_type text, role text, aggregate_type text, aggregate_id text, aggregate_version bigint, state text, revision bigint,
	attention text, reason text, cancel_version bigint, reopened boolean, failing_since timestamptz, cause text, on_hold boolean,
	pending_decision text, pending_cancel_version bigint, lost_from timestamptz, lost_until timestamptz, lock_key bigint, topic text, partition int,
	record_offset bigint
);
CREATE TYPE ebb.saga_change AS (
	id uuid, state text, revision bigint, attention text, reason text, cancel_version bigint, reopened boolean, failing_since timestamptz,
	cause text, on_hold boolean, pending_decision text, pending_cancel_version bigint, lost_from timestamptz, lost_until timestamptz
);
CREATE TYPE ebb.new_step AS (
	saga_id uuid, destination text, direction text, state text, in_doubt boolean, attempt int, epoch bigint, worker text,
	lease_until timestamptz, next_attempt_at timestamptz, first_attempt_at timestamptz, expect_by timestamptz, first_sent_at timestamptz,
	seq bigint, superseded boolean, held boolean, outage boolean, undo_mode text, resolution text, reason text, reason_code text, reason_arg text,
	looking_up boolean, sent_until timestamptz, undo_by_key boolean, park_rejection boolean, spec_version int, since_epoch bigint, plan_position smallint
);
CREATE TYPE ebb.step_change AS (
	saga_id uuid, destination text, direction text, state text, in_doubt boolean, attempt int, epoch bigint, worker text,
	lease_until timestamptz, next_attempt_at timestamptz, first_attempt_at timestamptz, expect_by timestamptz, first_sent_at timestamptz,
	seq bigint, superseded boolean, held boolean, outage boolean, undo_mode text, resolution text, reason text, reason_code text, reason_arg text,
	looking_up boolean, sent_until timestamptz, undo_by_key boolean, park_rejection boolean, spec_version int, since_epoch bigint
);
CREATE TYPE ebb.new_event AS (
	id uuid, type text, aggregate_type text, aggregate_id text, aggregate_version bigint, schema_id int, payload bytea, body bytea, encrypted boolean,
	traceparent text, created_at timestamptz
);
CREATE TYPE ebb.new_request AS (
	saga_id uuid, destination text, direction text, since_epoch bigint, spec_version int, route int, content bytea
);
CREATE TYPE ebb.new_call AS (
	saga_id uuid, destination text, direction text, epoch bigint, attempt int, worker text, sent boolean, settled boolean, fenced boolean,
	outcome text, status int, response_header bytea, response_body bytea, error text, started_at timestamptz, duration_us bigint
);
CREATE TYPE ebb.new_offset AS (
	reader text, topic text, topic_id uuid, partition int, next_offset bigint
);
CREATE TYPE ebb.new_dead_letter AS (
	topic text, partition int, record_offset bigint, reason text, key bytea, headers bytea, value bytea, record_time timestamptz
);
CREATE TYPE ebb.new_cancel_marker AS (
	aggregate_type text, aggregate_id text, version bigint, cancel_event uuid, reason text
);
