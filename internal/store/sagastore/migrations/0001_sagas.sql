-- Development versions edited their migrations in place, and recorded them in another table.
DO $ebb$
BEGIN
	IF to_regclass('public.ebb_saga_versions') IS NOT NULL THEN
		RAISE EXCEPTION 'a development version from before release 0.3 created this database, and it cannot be upgraded; '
			'finish its orders with that version, and then start with an empty database and new Kafka topics';
	END IF;
END
$ebb$;

-- Schema ebb holds saga state, step requests and responses, and consumer offsets.

-- Package producer/outbox supplies the statements that create ebb.outbox.
{{outbox}}

-- These tables have no CHECK constraints because PostgreSQL reparses every CHECK for each write
-- statement, which added 10% to a small transaction. Only package sagastore writes them, from typed
-- values. The constraint on ebb.outbox is dropped for the same reason.
ALTER TABLE ebb.outbox DROP CONSTRAINT outbox_is_valid;
DROP FUNCTION ebb.outbox_is_valid;

-- Makes ANALYZE sample 3,000 rows of a table instead of 30,000. It is for the largest tables, which are read through
-- their keys and partial indexes. With the default, ANALYZE takes seconds of CPU, and orders wait for it on a small server.
CREATE FUNCTION ebb.limit_statistics(target regclass) RETURNS void
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
AS $ebb$
BEGIN
	EXECUTE (SELECT format('ALTER TABLE %s %s', target, string_agg(format('ALTER %I SET STATISTICS 10', attname), ', '))
		FROM pg_attribute WHERE attrelid = target AND attnum > 0 AND NOT attisdropped);
END
$ebb$;

-- Sagas

-- The columns of steps, requests and calls are sorted by the size of their type, so that rows need no padding.

CREATE TABLE ebb.sagas (
	id                     uuid        PRIMARY KEY, -- ID of the event that started the saga
	event_type             text        NOT NULL,
	kind                   text        NOT NULL, -- create, change, cancel, repeat, extra_create
	aggregate_type         text        NOT NULL,
	aggregate_id           text        NOT NULL,
	aggregate_version      bigint      NOT NULL,
	state                  text        NOT NULL, -- RUNNING, FAILING, COMPENSATING, COMPLETED, COMPENSATED
	revision               bigint      NOT NULL, -- number of events published for the saga
	attention              text        NOT NULL DEFAULT '', -- why operator action is required
	reason                 text        NOT NULL DEFAULT '', -- reason for compensation
	cause                  text        NOT NULL DEFAULT '', -- destination whose rejection or missing callback triggered compensation
	timed_out              boolean     NOT NULL DEFAULT false, -- the timeout of a pending step triggered compensation
	failed_with_create     boolean     NOT NULL DEFAULT false, -- compensated because its create failed, and not by a cancel
	outlives_create        boolean     NOT NULL DEFAULT false, -- its create was undone, and it was not compensated with it
	failing_since          timestamptz,
	cancel_limit           bigint      NOT NULL DEFAULT 0, -- limit of the service's cancel that triggered compensation
	canceled_by_operator   boolean     NOT NULL DEFAULT false, -- an operator's cancel triggered compensation
	pending_decision       text        NOT NULL DEFAULT '', -- reason for a cancel that followed a pivot; set on the lifecycle's first saga
	pivot_cancel_limit     bigint      NOT NULL DEFAULT 0, -- limit of the latest such cancel, if it was the service's
	pivot_cancel_by_operator boolean   NOT NULL DEFAULT false, -- the latest such cancel was an operator's
	canceled_before_pivot_due boolean  NOT NULL DEFAULT false, -- the service wrote a cancel while a delay still held back the pivot
	reopened               boolean     NOT NULL DEFAULT false, -- COMPLETED, but has an unfinished step from a replay
	lacks_call             boolean     NOT NULL DEFAULT false, -- RUNNING or COMPLETED, and an operator has given up on a required call
	asleep                 boolean     NOT NULL DEFAULT false, -- each of its open steps is asleep, or waits for one that is
	woke_at                timestamptz, -- when it last stopped being asleep
	lost_from              timestamptz, -- start of the period lost in a restore
	lost_until             timestamptz, -- end of that period, in which an undo may have been sent
	lock_key               bigint      NOT NULL, -- advisory lock of the aggregate: FNV-1a of type, NUL, id
	topic                  text        NOT NULL, -- Kafka position of the event
	partition              int         NOT NULL,
	record_offset          bigint      NOT NULL,
	outcome_at             timestamptz, -- when it first completed or was compensated after a rejection; the end of its latency
	created_at             timestamptz NOT NULL DEFAULT clock_timestamp(),
	updated_at             timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.sagas IS 'One saga per event.';
CREATE INDEX sagas_aggregate ON ebb.sagas (aggregate_type, aggregate_id, aggregate_version);
-- Sagas that a transition may depend on. The rest of a long history is not loaded.
CREATE INDEX sagas_active ON ebb.sagas (aggregate_type, aggregate_id, state, kind, asleep)
	WHERE state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR attention <> '' OR reopened OR (kind = 'create' AND state = 'COMPENSATED');
-- The creates that sagas_active omits.
CREATE INDEX sagas_created ON ebb.sagas (aggregate_type, aggregate_id) WHERE kind = 'create' AND state = 'COMPLETED';
-- Counts a source's repeats.
CREATE INDEX sagas_repeated ON ebb.sagas (aggregate_type, created_at) WHERE kind = 'repeat';
-- The compensator's work queue.
CREATE INDEX sagas_failing ON ebb.sagas (failing_since) WHERE state = 'FAILING';
-- Saga lists, paginated by time.
CREATE INDEX sagas_attention ON ebb.sagas (created_at, id) WHERE attention <> '';
CREATE INDEX sagas_state ON ebb.sagas (state, created_at, id) WHERE state <> 'COMPLETED' AND (state <> 'RUNNING' OR NOT asleep);
CREATE INDEX sagas_completed ON ebb.sagas (created_at, id) WHERE state = 'COMPLETED' AND NOT reopened;
CREATE INDEX sagas_asleep ON ebb.sagas (created_at, id) WHERE asleep;
CREATE INDEX sagas_asleep_source ON ebb.sagas (aggregate_type, created_at, id) WHERE asleep;
CREATE INDEX sagas_woken ON ebb.sagas (state, woke_at) WHERE woke_at IS NOT NULL AND NOT asleep;
CREATE INDEX sagas_reopened ON ebb.sagas (created_at, id) WHERE reopened AND NOT asleep;
CREATE INDEX sagas_undone_change ON ebb.sagas (created_at, id)
	WHERE state = 'COMPENSATED' AND kind <> 'create' AND (cause <> '' OR timed_out OR kind = 'change' AND cancel_limit <= aggregate_version);
-- Finds an aggregate's undone changes without reading its history.
CREATE INDEX sagas_undone_change_aggregate ON ebb.sagas (aggregate_type, aggregate_id, aggregate_version)
	WHERE state = 'COMPENSATED' AND kind <> 'create' AND (cause <> '' OR timed_out OR kind = 'change' AND cancel_limit <= aggregate_version);
-- Rare sagas that affect the status of their aggregate and its later events, even once they have finished.
CREATE INDEX sagas_partial ON ebb.sagas (aggregate_type, aggregate_id) WHERE lacks_call OR outlives_create;
-- Counts failures per destination for compensation holds.
CREATE INDEX sagas_cause ON ebb.sagas (cause, failing_since) WHERE cause <> '';
-- Tells the planner that few running sagas are awake if many are asleep.
CREATE STATISTICS ebb.sagas_awake (mcv) ON state, asleep FROM ebb.sagas;

CREATE TABLE ebb.steps (
	saga_id          uuid        NOT NULL,
	lease_until      timestamptz,
	next_attempt_at  timestamptz,
	not_before       timestamptz, -- when its delay ends
	first_attempt_at timestamptz,
	first_sent_at    timestamptz,
	sent_until       timestamptz, -- "not found" is trusted only after this lease expiry (G3)
	expect_by        timestamptz, -- deadline for consuming the event of an EXPECTED step
	created_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
	updated_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
	queue_version    bigint      NOT NULL DEFAULT 0,
	seq              bigint      NOT NULL DEFAULT 0, -- completion order within the aggregate; undone in reverse (G7)
	spec_version     int         NOT NULL, -- destination version
	attempt          int         NOT NULL DEFAULT 0, -- attempts counted toward the limit
	requests         int         NOT NULL DEFAULT 0, -- claims for the request, even in an outage; sets its backoff
	lookups          int         NOT NULL DEFAULT 0, -- lookups, polls and aborts since the latest request; sets their backoff
	epoch            int         NOT NULL DEFAULT 0, -- fencing token, incremented on every claim (G5)
	expired_leases   int         NOT NULL DEFAULT 0, -- claims in a row that ended without a result
	since_epoch      int         NOT NULL DEFAULT 0, -- results from earlier epochs are ignored, even successes
	sent_epoch       int         NOT NULL DEFAULT 0, -- latest claim that was not a lookup; vendor IDs from earlier epochs are stale
	response_epoch   int         NOT NULL DEFAULT 0, -- the row of ebb.calls that holds that response
	failure_status   int         NOT NULL DEFAULT 0, -- its HTTP status
	plan_position    smallint    NOT NULL, -- position in the saga's plan
	delayed          boolean     NOT NULL DEFAULT false, -- it has slept, or has waited for a step that is delayed
	looking_up       boolean     NOT NULL DEFAULT false, -- the claim is for a lookup, not the request
	undo_by_key      boolean     NOT NULL DEFAULT false, -- abandoned in doubt; undone by idempotency key
	sent_by_operator boolean     NOT NULL DEFAULT false, -- retried, added or replayed by an operator, so a rejection parks it
	superseded       boolean     NOT NULL DEFAULT false, -- a later event was sent first; blocks no other step
	set_aside        boolean     NOT NULL DEFAULT false, -- belongs to an extra create, and blocks no other step
	asleep           boolean     NOT NULL DEFAULT false, -- READY, and waits only for not_before
	given_up         boolean     NOT NULL DEFAULT false, -- skipped by an operator, although its saga needed the call
	effect_remains   boolean     NOT NULL DEFAULT false, -- skipped, and may have left an effect that will not be undone
	effect_certain   boolean     NOT NULL DEFAULT false, -- that effect is known to remain
	sent_anyway      boolean     NOT NULL DEFAULT false, -- retried by an operator, although it runs after a given-up call
	undone_by_redo   boolean     NOT NULL DEFAULT false, -- a successful undo that a redo requested
	left_pending     boolean     NOT NULL DEFAULT false, -- ended by an operator while its own request was pending
	sent_after_loss  boolean     NOT NULL DEFAULT false, -- had no effect in the saga's lost period, so its undo is not in doubt
	completed_manually boolean   NOT NULL DEFAULT false, -- its success is an operator's work
	credential_changed boolean   NOT NULL DEFAULT false, -- claimed with another credential while in doubt
	outage           boolean     NOT NULL DEFAULT false, -- the last attempt was inconclusive and not counted
	destination      text        NOT NULL,
	direction        text        NOT NULL, -- do, undo
	queue_type       text        NOT NULL DEFAULT '', -- the saga's aggregate and version; empty for creates and undos
	queue_id         text        NOT NULL DEFAULT '',
	state            text        NOT NULL, -- EXPECTED, WAITING, READY, CALLING, RESOLVING, PARKED, SUCCEEDED, SKIPPED, REJECTED, ABANDONED
	doubt            text        NOT NULL DEFAULT '', -- attempt, success, resend, history: what is unconfirmed (G3); see saga.Doubt
	credential       text        NOT NULL DEFAULT '', -- 32-bit fingerprint of the credential of attempts in doubt
	worker           text        NOT NULL DEFAULT '',
	undo_mode        text        NOT NULL DEFAULT '', -- none, pinned, broken, erased
	response_kind    text        NOT NULL DEFAULT '', -- provisional, provisional_repeat, polled, awaited; see saga.ResponseKind
	abort            text        NOT NULL DEFAULT '', -- due, sent, undo_later: how compensation ends a pending step; see saga.Abort
	conflict         text        NOT NULL DEFAULT '', -- open, dismissed: a delivered result contradicts the final one
	resolution       text        NOT NULL DEFAULT '', -- how the step finished, for display
	reason           text        NOT NULL DEFAULT '', -- why the step was parked, rejected or retried
	reason_code      text        NOT NULL DEFAULT '', -- saga.ReasonCode; match on this, never on reason
	reason_arg       text        NOT NULL DEFAULT '', -- argument of reason_code
	failure_code     text        NOT NULL DEFAULT '', -- saga.Failure: what the latest attempt got instead of a success
	failure_name     text        NOT NULL DEFAULT '', -- the API's own error, from the masked response, or the argument of failure_code
	PRIMARY KEY (saga_id, destination, direction)
);
SELECT ebb.limit_statistics('ebb.steps');
COMMENT ON TABLE ebb.steps IS 'One row per do or undo step of a saga: its scheduling state and result.';
-- Claim candidates. Until its first attempt, a delayed step is in steps_delayed alone.
CREATE INDEX steps_due ON ebb.steps (destination, direction, next_attempt_at)
	WHERE state IN ('READY', 'RESOLVING') AND (NOT delayed OR first_attempt_at IS NOT NULL);
CREATE INDEX steps_first_attempt ON ebb.steps (destination, direction, next_attempt_at) WHERE state = 'READY' AND epoch = 0 AND NOT delayed;
CREATE INDEX steps_delayed ON ebb.steps (destination, direction, next_attempt_at)
	WHERE state IN ('READY', 'RESOLVING') AND delayed AND first_attempt_at IS NULL;
-- Tells whether a removed destination has calls left to make.
CREATE INDEX steps_behind_delay ON ebb.steps (destination) WHERE state = 'WAITING' AND delayed;
-- Expired leases and unread events.
CREATE INDEX steps_lease ON ebb.steps (destination, direction, lease_until) WHERE state = 'CALLING';
CREATE INDEX steps_expected ON ebb.steps (expect_by) WHERE state = 'EXPECTED';
-- Finds the head of an aggregate's queue at a destination, so that the rest need not be loaded.
CREATE INDEX steps_queue ON ebb.steps (queue_id, destination, queue_type, queue_version, saga_id)
	WHERE queue_type <> '' AND state IN ('EXPECTED', 'WAITING', 'READY', 'CALLING', 'RESOLVING', 'PARKED')
		AND NOT superseded AND NOT set_aside;
-- Finds the success that a later event reads, without scanning the aggregate's history.
CREATE INDEX steps_succeeded ON ebb.steps (queue_id, destination, queue_type, queue_version, saga_id)
	WHERE queue_type <> '' AND state = 'SUCCEEDED';
-- Finds the sagas that have a rare error.
CREATE INDEX steps_failed ON ebb.steps (destination) INCLUDE (saga_id, spec_version, failure_code, failure_status, failure_name)
	WHERE failure_code <> '' OR failure_status <> 0;
CREATE INDEX steps_remaining ON ebb.steps (saga_id) WHERE effect_remains;
-- Finds the latest calls whose undo could not be rendered.
CREATE INDEX steps_undo_broken ON ebb.steps (destination, updated_at) WHERE undo_mode = 'broken' AND state = 'SUCCEEDED';
-- Count the notices that ran out of retries, and the events that arrived after their lifecycle was undone.
CREATE INDEX steps_unsent ON ebb.steps (destination, updated_at) WHERE state = 'REJECTED' AND reason_code = 'retries_exhausted';
CREATE INDEX steps_after_undo ON ebb.steps (destination, updated_at) WHERE state = 'ABANDONED' AND reason_code = 'create_compensated';
CREATE INDEX steps_parked ON ebb.steps (destination, updated_at) WHERE state = 'PARKED';

-- Source of steps.seq, read under the aggregate lock. The increment leaves room for several
-- successes per transaction.
CREATE SEQUENCE ebb.completion INCREMENT BY 1024 CACHE 1;

CREATE TABLE ebb.events (
	id                uuid        PRIMARY KEY,
	published_id      text        NOT NULL DEFAULT '', -- the service's own event ID, from which id is derived
	type              text        NOT NULL,
	aggregate_type    text        NOT NULL,
	aggregate_id      text        NOT NULL,
	aggregate_version bigint      NOT NULL,
	schema_id         int         NOT NULL,
	payload           bytea, -- raw Kafka value; null once decoded into body
	body              bytea, -- JSON with exact numbers, for templates
	encrypted         boolean     NOT NULL, -- payload and body are encrypted with a key in EBB_ENCRYPTION_KEY
	is_create         boolean     NOT NULL DEFAULT false, -- only create events have the next four columns; null if unknown
	amount            numeric, -- in major units, with at least the currency's fraction digits
	currency          text, -- ISO 4217; set whenever amount is
	customer          text        COLLATE "C", -- a keyed hash if encrypted; see StoredForms
	search            text[], -- keyed hashes if encrypted
	traceparent       text        NOT NULL DEFAULT '',
	created_at        timestamptz NOT NULL DEFAULT clock_timestamp(),
	occurred_at       timestamptz, -- the source's time field; destinations see it instead of created_at
	digest            bytea, -- SHA-256 of the raw Kafka value
	reused_id         uuid, -- the ID it was published with, if that was taken and its dead letter was retried
	unversioned       boolean     NOT NULL DEFAULT false, -- aggregate_version is derived from the offset
	topic_id          uuid        NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000', -- zero if unknown
	partition         int         NOT NULL DEFAULT 0,
	unique_hash       bytea -- keyed hash of the aggregate, the type and the value of unique_by; an erasure keeps it
);
COMMENT ON TABLE ebb.events IS 'The event of each saga. Immutable, except that a body may be decoded later or erased, and a create may prove to be a repeat or an extra one.';
-- Selects events by time, for replay and retention.
CREATE INDEX events_time ON ebb.events (created_at, id);
-- Lists and finds aggregates. Other events add no entries to these indexes.
CREATE INDEX events_created ON ebb.events (aggregate_type, created_at, id) WHERE is_create;
CREATE INDEX events_customer ON ebb.events (customer, created_at) WHERE customer IS NOT NULL;
CREATE INDEX events_search ON ebb.events USING gin (search) WHERE search IS NOT NULL;
CREATE INDEX events_unique ON ebb.events (unique_hash) WHERE unique_hash IS NOT NULL;
CREATE INDEX events_reused ON ebb.events (reused_id) WHERE reused_id IS NOT NULL;
CREATE INDEX events_unversioned ON ebb.events (aggregate_type, aggregate_id, aggregate_version) WHERE unversioned;

-- Returns a power of two, w, for one in w IDs. The events of one weight are a uniform sample, so
-- charts read a few thousand rows at any volume, and writers need not maintain counters.
CREATE FUNCTION ebb.sample_weight(id uuid) RETURNS bigint
LANGUAGE sql IMMUTABLE PARALLEL SAFE
AS $ebb$
	SELECT 2 * (pg_catalog.uuid_hash(id)::bigint & -pg_catalog.uuid_hash(id)::bigint)
$ebb$;
CREATE INDEX events_sample ON ebb.events (ebb.sample_weight(id), created_at) INCLUDE (id) WHERE ebb.sample_weight(id) > 2;

-- Retention advances the horizon before it deletes anything.
CREATE TABLE ebb.retention (
	singleton      boolean     PRIMARY KEY DEFAULT true CHECK (singleton),
	horizon        timestamptz NOT NULL DEFAULT 'epoch', -- unknown events older than this are ignored
	outbox_horizon timestamptz NOT NULL DEFAULT 'epoch', -- older rows of ebb.outbox were published and may be deleted
	ignored        bigint      NOT NULL DEFAULT 0, -- ignored records, counted once per consumer group
	ignored_at     timestamptz -- when the latest record was ignored
);
COMMENT ON TABLE ebb.retention IS 'The retention horizon: no saga of a later event has been purged.';
INSERT INTO ebb.retention DEFAULT VALUES;

-- A request is stored before it is sent (G3), and every attempt sends the same bytes (G4). A step
-- gets a new request and key only if it is known to have had no effect or was undone. An undo request
-- is stored with the success that it undoes (G6). The latest row applies.
CREATE TABLE ebb.requests (
	saga_id       uuid        NOT NULL,
	created_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
	since_epoch   int         NOT NULL, -- since_epoch of the do step at render time
	spec_version  int         NOT NULL,
	renewed_epoch int         NOT NULL DEFAULT 0, -- since_epoch of an undo step whose request was rendered again
	route         int         NOT NULL, -- index of the route in the destination file
	destination   text        NOT NULL,
	direction     text        NOT NULL,
	content       bytea       NOT NULL, -- encrypted if there is a key; see sagastore.Keys.DecryptBody
	PRIMARY KEY (saga_id, destination, direction, since_epoch, spec_version, renewed_epoch)
);
SELECT ebb.limit_statistics('ebb.requests');
COMMENT ON TABLE ebb.requests IS 'Rendered requests without credentials; insert only.';

-- Partitioned by the day in the saga's UUIDv7, so that retention can drop whole partitions.
CREATE TABLE ebb.calls (
	saga_id         uuid        NOT NULL,
	started_at      timestamptz NOT NULL,
	recorded_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
	duration_us     bigint      NOT NULL,
	epoch           int         NOT NULL,
	attempt         int         NOT NULL,
	status          int         NOT NULL DEFAULT 0,
	sent            boolean     NOT NULL, -- part of the request may have been sent
	settled         boolean     NOT NULL, -- the response finished the step
	fenced          boolean     NOT NULL, -- the response arrived after the lease was lost
	delivered       boolean     NOT NULL DEFAULT false, -- a result delivered by callback; a conflict if fenced
	queried         boolean     NOT NULL DEFAULT false, -- a poll, lookup or abort
	destination     text        NOT NULL,
	direction       text        NOT NULL,
	worker          text        NOT NULL,
	outcome         text        NOT NULL, -- saga.Outcome
	response_header bytea, -- this and the body are encrypted like ebb.requests.content
	response_body   bytea,
	error           text        NOT NULL DEFAULT '',
	vendor_id       text, -- callback.id of the response or delivered payload; the key of a payload without one
	identifiers     bigint[] -- keyed hashes of the IDs that the undo and later steps read from the response; see sagastore.Identity
) PARTITION BY RANGE (saga_id);
COMMENT ON TABLE ebb.calls IS 'One row per finished attempt or delivered result, with its response; insert only.';
CREATE INDEX calls_step ON ebb.calls (saga_id, destination, direction, epoch);
-- Finds a destination's latest successes after every rejection. A BRIN index would need a full
-- scan.
CREATE INDEX calls_succeeded ON ebb.calls (destination, recorded_at) WHERE direction = 'do' AND outcome = 'SUCCEEDED' AND settled;
-- Finds a known success, which a lookup must find before its "not found" is trusted.
CREATE INDEX calls_undone ON ebb.calls (destination, recorded_at) WHERE direction = 'undo' AND outcome = 'SUCCEEDED' AND settled;
-- With the previous two indexes, lists a destination's recent calls.
CREATE INDEX calls_other ON ebb.calls (destination, recorded_at) WHERE NOT (outcome = 'SUCCEEDED' AND settled) AND outcome <> 'SKIPPED';
CREATE INDEX calls_vendor_id ON ebb.calls (vendor_id) WHERE vendor_id IS NOT NULL;
-- Finds the step that already has a response which an operator supplies.
CREATE INDEX calls_identifiers ON ebb.calls USING gin (identifiers) WHERE identifiers IS NOT NULL;
CREATE TABLE ebb.calls_default PARTITION OF ebb.calls DEFAULT;
SELECT ebb.limit_statistics('ebb.calls_default');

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
		PERFORM ebb.limit_statistics(format('ebb.%I', part));
		made := made + 1;
	END LOOP;
	RETURN made;
END
$ebb$;
REVOKE EXECUTE ON FUNCTION ebb.calls_make_partitions(integer) FROM PUBLIC;
SELECT ebb.calls_make_partitions();

-- Sources

CREATE TABLE ebb.sources (
	aggregate  text        NOT NULL,
	version    int         NOT NULL CHECK (version > 0),
	file       text        NOT NULL,
	spec       bytea       NOT NULL,
	topic      text        NOT NULL,
	removed    boolean     NOT NULL, -- this version removes the source
	applied_at timestamptz NOT NULL,
	watermark  jsonb, -- topic end offsets at applied_at
	creates    boolean     NOT NULL DEFAULT false, -- spec has created_by
	PRIMARY KEY (aggregate, version)
);
COMMENT ON TABLE ebb.sources IS 'All versions of all source files; insert only.';

CREATE TABLE ebb.source_setups (
	aggregate text NOT NULL,
	version   int  NOT NULL,
	PRIMARY KEY (aggregate, version)
);
COMMENT ON TABLE ebb.source_setups IS
	'Source versions for which a slot was created. If the version is not in ebb.sources, the setup was interrupted.';

-- The SQL counterpart of sources.Set.Get(aggregate).Topic(ns). prefix is ns.Topic("").
CREATE FUNCTION ebb.topic_of(aggregate_type text, prefix text) RETURNS text
LANGUAGE sql STABLE
AS $ebb$
	SELECT coalesce((SELECT topic FROM ebb.sources WHERE aggregate = aggregate_type ORDER BY version DESC LIMIT 1), prefix || aggregate_type)
$ebb$;

-- Destinations

CREATE TABLE ebb.destinations (
	name         text        NOT NULL,
	version      int         NOT NULL CHECK (version > 0),
	hash         text        NOT NULL,
	spec         bytea       NOT NULL,
	aggregate    text        NOT NULL, -- aggregate type that the destination subscribes to
	event_types  text[]      NOT NULL,
	rules        jsonb       NOT NULL, -- saga.Rules
	removed      boolean     NOT NULL DEFAULT false, -- this version removes the destination
	applied_at   timestamptz NOT NULL DEFAULT clock_timestamp(), -- the version applies to events from this time
	former_names text[]      NOT NULL DEFAULT '{}', -- names before renames
	watermark    jsonb, -- topic end offsets at applied_at; null if Kafka was unavailable
	PRIMARY KEY (name, version)
);
COMMENT ON TABLE ebb.destinations IS 'All versions of all destination files.';
CREATE INDEX destinations_aggregate ON ebb.destinations (aggregate, name);

-- Versions are immutable because a step needs its version to run or be undone.
CREATE FUNCTION ebb.destinations_immutable() RETURNS trigger
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
AS $ebb$
BEGIN
	RAISE EXCEPTION 'destination versions are immutable'
		USING ERRCODE = 'restrict_violation', HINT = 'Change the file and run `ebb apply`; a removed destination keeps its versions.';
END
$ebb$;
CREATE TRIGGER immutable BEFORE UPDATE OR DELETE OR TRUNCATE ON ebb.destinations
	FOR EACH STATEMENT EXECUTE FUNCTION ebb.destinations_immutable();

CREATE TABLE ebb.backpressure (
	destination text        PRIMARY KEY,
	until       timestamptz NOT NULL
);
COMMENT ON TABLE ebb.backpressure IS 'Destinations that have deliberately stopped consuming; their unread events are not overdue until then.';

CREATE TABLE ebb.paused_destinations (
	name      text        PRIMARY KEY,
	who       text        NOT NULL,
	reason    text        NOT NULL,
	paused_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	until     timestamptz -- time of automatic resumption; null for never
);
COMMENT ON TABLE ebb.paused_destinations IS 'Paused destinations. They receive no calls, but their events are still consumed.';

CREATE TABLE ebb.compensation_holds (
	destination   text        PRIMARY KEY,
	active        boolean     NOT NULL,
	reason        text        NOT NULL,
	changed_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
	version       int         NOT NULL DEFAULT 1, -- destination version whose rejections started the hold
	failing_since timestamptz -- when the first of those rejections failed its saga; null for a hold inherited in a rename
);
COMMENT ON TABLE ebb.compensation_holds IS 'Destinations that failed too many sagas. During an active hold, their rejections park.';

-- Kafka

CREATE TABLE ebb.offsets (
	consumer_group text        NOT NULL,
	topic          text        NOT NULL,
	topic_id       uuid        NOT NULL,
	partition      int         NOT NULL,
	next_offset    bigint      NOT NULL,
	invalid        boolean     NOT NULL DEFAULT false, -- the topic was recreated or truncated; stops the group until a recovery
	updated_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (consumer_group, topic, partition)
);
COMMENT ON TABLE ebb.offsets IS 'Stored offsets per consumer group (G2). The offset committed to Kafka is never ahead.';

CREATE TABLE ebb.dead_letters (
	id              bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	topic           text        NOT NULL,
	partition       int         NOT NULL,
	record_offset   bigint      NOT NULL,
	reason          text        NOT NULL, -- why the record is invalid
	code            text        NOT NULL DEFAULT '', -- classifies reason; see sagastore.DeadLetterCode
	key             bytea,
	headers         bytea       NOT NULL, -- JSON list of [base64 name, base64 value or null]
	value           bytea,
	record_time     timestamptz, -- Kafka record timestamp
	topic_id        uuid        NOT NULL DEFAULT '00000000-0000-0000-0000-000000000000', -- zero if unknown
	resolution      text        NOT NULL DEFAULT '', -- retried, dismissed, erased or matched; empty while open
	digest          bytea, -- replaces content that was erased or restored from the journal; for an unmatched cancel, SHA-256 of key
	webhook         text        NOT NULL DEFAULT '', -- for a delayed outcome, the source whose webhook retries it
	retry_at        timestamptz NOT NULL DEFAULT clock_timestamp(), -- when a delayed outcome is due, or its lease expires
	cancel_source   text        NOT NULL DEFAULT '', -- for an unmatched cancel, its aggregate type; key is then the aggregate ID
	cancel_limit    bigint      NOT NULL DEFAULT 0, -- copied from ebb.cancels
	source          text        NOT NULL DEFAULT '', -- for an unmentioned event, the source that read it
	aggregate_value text        NOT NULL DEFAULT '', -- its value of fields.aggregate, if that is mapped
	event_type      text        NOT NULL DEFAULT '', -- and its type
	created_at      timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.dead_letters IS 'Verbatim copies of records that could not be accepted as events or delivered as outcomes; one row per record. An unmatched cancel has no copy.';
-- The digest is part of the key because offsets are reused after a topic is deleted or truncated.
CREATE UNIQUE INDEX dead_letters_record ON ebb.dead_letters
	(topic, partition, record_offset, coalesce(digest, sha256(headers || coalesce(key, '') || coalesce(value, '')))) WHERE cancel_source = '';
-- An aggregate has one unmatched cancel at most, wherever its records are.
CREATE UNIQUE INDEX dead_letters_cancel ON ebb.dead_letters (cancel_source, digest) WHERE cancel_source <> '';
CREATE INDEX dead_letters_unmentioned ON ebb.dead_letters (source, aggregate_value, event_type) WHERE code = 'unmentioned' AND resolution = '';
CREATE INDEX dead_letters_delayed ON ebb.dead_letters (webhook, key, id) WHERE webhook <> '' AND resolution = '';
CREATE INDEX dead_letters_due ON ebb.dead_letters (webhook, retry_at) WHERE webhook <> '' AND resolution = '';

-- Only decisions are journaled: a restore reads the topics again, and the records carry the hold.
CREATE TABLE ebb.held_events (
	id             bigint      NOT NULL UNIQUE DEFAULT nextval('ebb.dead_letters_id_seq'), -- it is listed among the dead letters
	aggregate_type text        NOT NULL,
	aggregate_id   text        NOT NULL,
	event_id       uuid        NOT NULL,
	digest         bytea       NOT NULL, -- SHA-256 of the payload
	published_id   text        NOT NULL,
	type           text        NOT NULL,
	version        bigint      NOT NULL DEFAULT 0, -- zero if the source maps none
	occurred_at    timestamptz, -- as in ebb.events
	reason         text        NOT NULL, -- why a recovery held it; empty if it only waits behind such an event
	content        bytea, -- the event as JSON; null once decided
	encrypted      boolean     NOT NULL,
	customer       text        COLLATE "C", -- as in ebb.events; null once decided
	topic          text        NOT NULL,
	topic_id       uuid        NOT NULL, -- zero if unknown
	partition      int         NOT NULL,
	record_offset  bigint      NOT NULL,
	resolution     text        NOT NULL DEFAULT '', -- retried or dismissed; empty until decided
	held_at        timestamptz NOT NULL DEFAULT clock_timestamp(),
	decided_at     timestamptz,
	PRIMARY KEY (aggregate_type, aggregate_id, event_id, digest)
);
COMMENT ON TABLE ebb.held_events IS 'Events that are not safe to send without an operator, and the later events of their aggregates.';

-- Not journaled: a restore to before the recovery finds the topic replaced again.
CREATE TABLE ebb.lost_periods (
	source      text        PRIMARY KEY,
	lost_from   timestamptz NOT NULL,
	lost_to     timestamptz NOT NULL, -- events written later were never sent
	lost_until  timestamptz NOT NULL, -- no request from the period takes effect later
	republished boolean     NOT NULL DEFAULT false -- a recovery has sent the rows of the period
);
COMMENT ON TABLE ebb.lost_periods IS 'The latest period that both this database and the topic of a source have lost. Its events start in doubt.';

CREATE TABLE ebb.revoked_sessions (
	id         text        PRIMARY KEY,
	revoked_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.revoked_sessions IS 'Signed-out console sessions.';

-- Not journaled: a restore reads the topics again.
CREATE TABLE ebb.cancels (
	aggregate_type text        NOT NULL,
	aggregate_id   text        NOT NULL,
	version        bigint      NOT NULL,
	event_id       uuid        NOT NULL,
	published_id   text        NOT NULL, -- the service's own event ID
	type           text        NOT NULL,
	digest         bytea       NOT NULL, -- SHA-256 of the payload
	unversioned    boolean     NOT NULL, -- version is derived from the offset
	topic_id       uuid        NOT NULL, -- zero if unknown
	partition      int         NOT NULL,
	created_at     timestamptz NOT NULL,
	occurred_at    timestamptz, -- as in ebb.events
	unique_hash    bytea, -- as in ebb.events
	repeats        boolean     NOT NULL DEFAULT false, -- it is the same event as an earlier cancel, and was not applied
	cancel_limit   bigint      NOT NULL, -- version + 1, or the version of the create after the attempt that it names
	reason         text        NOT NULL DEFAULT '', -- for a recovery, which applies the cancel later; empty once erased
	PRIMARY KEY (aggregate_type, aggregate_id, version, event_id)
);
COMMENT ON TABLE ebb.cancels IS 'The first position of each cancel event, which a redelivered record keeps.';
-- Finds a cancel by the ID that its service gave it.
CREATE INDEX cancels_published ON ebb.cancels (published_id);

CREATE TABLE ebb.cancel_markers (
	aggregate_type text        NOT NULL,
	aggregate_id   text        NOT NULL,
	version        bigint      NOT NULL,
	cancel_event   uuid        NOT NULL,
	reason         text        NOT NULL DEFAULT '',
	created_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (aggregate_type, aggregate_id)
);
COMMENT ON TABLE ebb.cancel_markers IS 'The latest cancel per aggregate. It applies to the events with lower versions.';

-- Operations

CREATE TABLE ebb.workers (
	id           text        PRIMARY KEY,
	worker_group text        NOT NULL,
	host         text        NOT NULL,
	pid          int         NOT NULL,
	started_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
	seen_at      timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX workers_group ON ebb.workers (worker_group);

-- There is no primary key: a heartbeat during pg_restore may insert a row that the dump also has,
-- and that must not fail the restore.
CREATE TABLE ebb.services (
	id         text        NOT NULL, -- random, one per process
	service    text        NOT NULL,
	host       text        NOT NULL,
	pid        int         NOT NULL,
	failures   text[]      NOT NULL DEFAULT '{}', -- failing readiness checks
	report     bytea, -- the monitor's results as JSON; unlike jsonb, it accepts any text in a message
	exit_error text        NOT NULL DEFAULT '',
	started_at timestamptz NOT NULL DEFAULT clock_timestamp(),
	seen_at    timestamptz NOT NULL DEFAULT clock_timestamp()
);
ALTER TABLE ebb.services REPLICA IDENTITY FULL;
COMMENT ON TABLE ebb.services IS 'Heartbeat and readiness of each process that has not shut down cleanly.';

-- Not journaled: the next `ebb apply` finds the same problems.
CREATE TABLE ebb.apply_problems (
	kind    text        NOT NULL, -- source, connector or destination
	name    text        NOT NULL, -- empty for a directory
	file    text        NOT NULL, -- empty if there is none
	version int         NOT NULL, -- the version that remains in effect, or zero
	reason  text        NOT NULL,
	fix     text        NOT NULL,
	missing boolean     NOT NULL DEFAULT false, -- it is active, but has no file
	waiting boolean     NOT NULL DEFAULT false, -- it is held back, and reason names the faulty files
	since   timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (kind, name, file)
);
COMMENT ON TABLE ebb.apply_problems IS 'What `ebb apply` could not apply.';

CREATE TABLE ebb.consumer_lag (
	consumer_group text        NOT NULL,
	topic          text        NOT NULL,
	partition      int         NOT NULL,
	next_offset    bigint      NOT NULL,
	since          timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (consumer_group, topic, partition)
);
COMMENT ON TABLE ebb.consumer_lag IS 'Partitions with consumer lag, and when the record at next_offset was first seen pending.';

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
CREATE INDEX operator_actions_time ON ebb.operator_actions (at, id);

-- Bulk operations, executed by package internal/ops/bulk.
CREATE TABLE ebb.operations (
	id          bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	plan        uuid        UNIQUE, -- a plan starts at most one operation
	action      text        NOT NULL, -- retry, replay, resend, redo, cancel, resolve
	target      text        NOT NULL DEFAULT '', -- as in ebb.plans
	selection   text        NOT NULL, -- description of the filters, for display
	who         text        NOT NULL,
	reason      text        NOT NULL,
	rate        int         NOT NULL, -- maximum items released per second; 0 for no limit
	state       text        NOT NULL DEFAULT 'RUNNING', -- RUNNING, PAUSED, STOPPED, FINISHED
	note        text        NOT NULL DEFAULT '', -- why it was paused or stopped
	gave_up     boolean     NOT NULL DEFAULT false, -- failures have stopped it, rather than an operator
	revision    bigint      NOT NULL DEFAULT 1, -- incremented on every change, for optimistic locking
	batch       int         NOT NULL DEFAULT 0, -- number of the latest batch
	unreleased  int         NOT NULL DEFAULT 0, -- items in that batch not yet released
	release_at  timestamptz NOT NULL DEFAULT clock_timestamp(), -- earliest next release allowed by rate
	created_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
	finished_at timestamptz -- when the last item finished
);
CREATE INDEX operations_open ON ebb.operations (id) WHERE finished_at IS NULL;

CREATE TABLE ebb.operation_items (
	operation   bigint NOT NULL,
	number      int    NOT NULL, -- items are released in this order
	saga_id     uuid   NOT NULL,
	destination text   NOT NULL,
	direction   text   NOT NULL,
	epoch       bigint NOT NULL, -- epoch of the step when it was selected; for a cancel, the number of create sagas
	state       text   NOT NULL DEFAULT 'PENDING', -- PENDING, RELEASED, then SUCCEEDED, FAILED or SKIPPED
	batch       int    NOT NULL DEFAULT 0, -- batch that released the item
	response    text   NOT NULL DEFAULT '', -- outcome and status of the first response after release
	blocked     boolean NOT NULL DEFAULT false, -- it has no call to make until a callback, an operator or another step
	reason      text   NOT NULL DEFAULT '', -- why it failed or was skipped
	changed     boolean NOT NULL DEFAULT false, -- it was skipped because it no longer matches the preview
	aggregate_type text NOT NULL DEFAULT '', -- known even after the saga has been deleted
	aggregate_id   text NOT NULL DEFAULT '',
	fingerprint    text NOT NULL DEFAULT '', -- of the previewed impact; the item is skipped if it differs
	answer         bytea, -- its own resolution from an answer sheet, encrypted like a response; cleared once it is applied
	PRIMARY KEY (operation, number)
);
CREATE INDEX operation_items_state ON ebb.operation_items (operation, state, number);
CREATE INDEX operation_items_batch ON ebb.operation_items (operation, batch) WHERE batch > 0;
CREATE INDEX operation_items_changed ON ebb.operation_items (operation) WHERE changed;
CREATE INDEX operation_items_cancels ON ebb.operation_items (saga_id) WHERE destination = '';

CREATE TABLE ebb.plans (
	id         uuid        PRIMARY KEY DEFAULT gen_random_uuid(),
	action     text        NOT NULL, -- as in ebb.operations, or decide, compensate, retry-dead-letters, dismiss
	target     text        NOT NULL, -- what the plan is tied to: a destination, a resolution or the revision of the configuration
	selection  text        NOT NULL, -- description of the filters; never evaluated
	summary    text        NOT NULL, -- such as "Cancel 351 bookings"
	rate       int         NOT NULL,
	items      json        NOT NULL, -- array of steps, sagas or dead letter IDs
	created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.plans IS 'The items that a preview showed. Bulk actions execute these and nothing else.';

-- A closed partition rejects inserts, so all its rows precede the WAL position at which it closed.
CREATE TABLE ebb.closed_partitions (
	name text   PRIMARY KEY,
	lsn  pg_lsn NOT NULL
);
COMMENT ON TABLE ebb.closed_partitions IS 'Outbox partitions that reject inserts; dropped once the replication slot confirms lsn.';

-- Rejects inserts into closed partitions.
CREATE FUNCTION ebb.reject_closed() RETURNS trigger
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
AS $ebb$
BEGIN
	RAISE EXCEPTION 'the partition for event % in %.% is closed: the event is older than the retention period', NEW.id, TG_TABLE_SCHEMA, TG_TABLE_NAME
		USING ERRCODE = 'restrict_violation',
		HINT = 'Insert the event with a new ID.';
END
$ebb$;

-- Not journaled: if a restore loses a source's record, a recovery holds its rows.
CREATE TABLE ebb.streams (
	source            text        PRIMARY KEY, -- '' for Ebb's own outbox
	revision          int         NOT NULL DEFAULT 1, -- increases when the record is replaced
	slot              text        NOT NULL,
	system_id         text        NOT NULL,
	timeline          bigint      NOT NULL,
	database          oid         NOT NULL,
	publication       oid         NOT NULL,
	publication_xmin  bigint      NOT NULL, -- changes when the publication is altered
	publication_owner oid         NOT NULL,
	membership        oid         NOT NULL, -- the table's entry in the publication; changes if the table is removed and added back
	confirmed         bigint      NOT NULL, -- a WAL position that the slot has confirmed
	mark              bigint      NOT NULL, -- the end of the WAL at marked_at
	marked_at         timestamptz NOT NULL,
	streamed_until    timestamptz, -- everything committed before this time is in Kafka
	address           text        NOT NULL DEFAULT '', -- at which the stream was seen; '' for a table in Ebb's database
	server_started_at timestamptz, -- of the server at that address
	-- The remaining columns describe the rows that predate a source.
	table_name        text        NOT NULL DEFAULT '', -- schema.table
	row_key           text        NOT NULL DEFAULT '', -- the expression that produced the keys in excluded_rows
	started_at        timestamptz, -- null if those rows are unknown
	start_boundary    jsonb, -- the rows of earlier transactions predate the source; null if unknown
	starting          boolean     NOT NULL DEFAULT false -- the slot may exist, but those rows are not recorded yet
);
COMMENT ON TABLE ebb.streams IS 'The last state in which the stream of each outbox was known to be complete.';

CREATE TABLE ebb.gaps (
	id         uuid        PRIMARY KEY DEFAULT gen_random_uuid(),
	revision   int         NOT NULL DEFAULT 1, -- increases with each change
	source     text        NOT NULL, -- '' for Ebb's own outbox
	cause      text        NOT NULL,
	key        text        NOT NULL DEFAULT '', -- tells the gaps of one cause apart
	reason     text        NOT NULL,
	period     tstzrange   NOT NULL DEFAULT '(,)', -- when the affected events were written; unbounded where that is unknown
	aggregates text[]      NOT NULL DEFAULT '{}', -- IDs of some affected aggregates
	lost       int, -- set if a recovery has stopped at a loss: the number of lost events, or 0 if that is unknown
	found_at   timestamptz NOT NULL DEFAULT clock_timestamp(),
	resolution text        CHECK (resolution IN ('repaired', 'accepted')), -- null while the gap is open
	closed_at  timestamptz,
	CHECK ((resolution IS NULL) = (closed_at IS NULL))
);
COMMENT ON TABLE ebb.gaps IS 'Evidence that a stream may have lost events. A gap stays open until `ebb recover` closes it.';
CREATE UNIQUE INDEX gaps_open ON ebb.gaps (source, cause, key) WHERE resolution IS NULL;

CREATE TABLE ebb.audits (
	source         text        PRIMARY KEY, -- '' for Ebb's own outbox
	revision       bigint      NOT NULL DEFAULT 0, -- increases with each change of state, so that monitors can run concurrently
	state          jsonb       NOT NULL DEFAULT '{}', -- the cursors; see package internal/recovery/audit
	through        timestamptz, -- earlier rows were found in Kafka, or are in a gap
	expired_before timestamptz, -- some earlier rows were passed over because their records may have expired
	auditable      boolean     NOT NULL DEFAULT true,
	problem        text        NOT NULL DEFAULT '', -- why the last turn did not finish
	fix            text        NOT NULL DEFAULT '', -- SQL that makes the table auditable
	waiting        int         NOT NULL DEFAULT 0, -- at least this many rows wait for the recovery of a stopped stream
	stalls_at      timestamptz NOT NULL -- each step forward postpones it
);
COMMENT ON TABLE ebb.audits IS 'How far the outbox rows of each stream have been compared with Kafka.';

-- Exempt from retention, because an outbox may keep its rows forever.
CREATE TABLE ebb.excluded_rows (
	aggregate text    NOT NULL REFERENCES ebb.streams ON DELETE CASCADE,
	prior     boolean NOT NULL, -- the keys are those of rows that predate the source; otherwise, those of lost events
	prefix    bytea   NOT NULL, -- the first two bytes of each key
	keys      bytea[] NOT NULL -- hashes of a row's ID and key, or the ID, digest and key of events whose loss was accepted
);
CREATE INDEX excluded_rows_prefix ON ebb.excluded_rows (aggregate, prior, prefix);
COMMENT ON TABLE ebb.excluded_rows IS 'Outbox rows that `ebb recover` does not republish, and lost events that it no longer lists.';

CREATE TABLE ebb.database_identities (
	number        int         PRIMARY KEY DEFAULT 1 CHECK (number > 0), -- only the owner may set it
	token         uuid        NOT NULL,
	installation  uuid        NOT NULL DEFAULT gen_random_uuid(), -- the same in every row, backup and copy
	system_id     text        NOT NULL,
	timeline      bigint      NOT NULL,
	oids          text        NOT NULL DEFAULT '', -- OIDs of the database and this table; a dump restore changes them
	kafka         uuid        NOT NULL, -- ID of the ebb.database-identity topic
	lost_from     timestamptz, -- start of the period in which data may have been lost
	lost_until    timestamptz,
	gaps          text[], -- history that was missing from Kafka during this recovery
	accepted_loss jsonb, -- what could not be restored, and who accepted the loss
	automatic     boolean     NOT NULL DEFAULT false, -- the monitor ran this recovery, and no operator has seen its report
	who           text        NOT NULL DEFAULT '',
	reason        text        NOT NULL DEFAULT '',
	started_at    timestamptz NOT NULL DEFAULT clock_timestamp(),
	finished_at   timestamptz, -- null during a recovery, which blocks all services

	announced_from  bigint NOT NULL DEFAULT 0, -- offset in ebb.database-identity; a process that was announced earlier cannot ingest
	all_in_doubt    text   NOT NULL DEFAULT '', -- why this recovery put every new event in doubt, if it did
	addresses       text[] NOT NULL DEFAULT '{}', -- where services have reached this database; only these may admit a new server instance
	imports_foreign boolean NOT NULL DEFAULT false -- see ebb recover --foreign-results
);
COMMENT ON TABLE ebb.database_identities IS
	'Server identity of this database: one row for the first start and one per recovery. The highest number is current.';

CREATE TABLE ebb.namespace (
	name text NOT NULL
);
CREATE UNIQUE INDEX namespace_single_row ON ebb.namespace ((true));
COMMENT ON TABLE ebb.namespace IS 'The namespace in which the schema was created. Processes that use another one are rejected.';
INSERT INTO ebb.namespace VALUES ('{{namespace}}');

CREATE TABLE ebb.key_secret (
	secret bytea NOT NULL CHECK (length(secret) = 32)
);
CREATE UNIQUE INDEX key_secret_single_row ON ebb.key_secret ((true));
COMMENT ON TABLE ebb.key_secret IS 'The secret from which idempotency keys are derived. It is created with the schema, so every backup has it.';
INSERT INTO ebb.key_secret VALUES (sha256(uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())));

CREATE TABLE ebb.verified_topics (
	topic    text PRIMARY KEY,
	topic_id uuid NOT NULL, -- zero if the topic did not exist
	instance text NOT NULL -- database and server start time at verification
);
COMMENT ON TABLE ebb.verified_topics IS 'The topics that this database was last verified against.';

-- Composite types for batched writes

-- A sagastore statement sends a transaction's rows as a single array of one of these. Never alter
-- a type that a running release may use: add a new type, and drop the old one in the next release.
CREATE TYPE ebb.saga_row AS (
	aggregate_type text, aggregate_id text, lock_key bigint, topic text, partition int, record_offset bigint, reopened boolean, lacks_call boolean,
	asleep boolean,
	-- The rest follows sagaColumns in core_saga_columns.go.
	id uuid, event_type text, kind text, aggregate_version bigint, state text, revision bigint, attention text, reason text,
	cancel_limit bigint, failing_since timestamptz, cause text, pending_decision text, pivot_cancel_limit bigint,
	lost_from timestamptz, lost_until timestamptz, timed_out boolean, failed_with_create boolean, outlives_create boolean,
	canceled_by_operator boolean, pivot_cancel_by_operator boolean, canceled_before_pivot_due boolean
);
CREATE TYPE ebb.step_row AS (
	saga_id uuid, plan_position smallint, queue_type text, queue_id text, queue_version bigint, delayed boolean,
	-- The rest follows stepColumns in core_step_columns.go.
	destination text, direction text, state text, doubt text, attempt int, requests int, lookups int, epoch int, expired_leases int,
	credential text, since_epoch int, worker text, lease_until timestamptz, looking_up boolean, sent_until timestamptz,
	next_attempt_at timestamptz, first_attempt_at timestamptz, first_sent_at timestamptz, expect_by timestamptz, seq bigint,
	spec_version int, superseded boolean, sent_by_operator boolean, response_kind text, response_epoch int, abort text, conflict text,
	outage boolean, undo_by_key boolean, undo_mode text, resolution text, reason text, reason_code text, reason_arg text,
	failure_code text, failure_status int, failure_name text, not_before timestamptz, asleep boolean, credential_changed boolean,
	completed_manually boolean, set_aside boolean, given_up boolean, effect_remains boolean, effect_certain boolean, sent_anyway boolean,
	undone_by_redo boolean, left_pending boolean, sent_after_loss boolean
);
CREATE TYPE ebb.new_event AS (
	published_id text, is_create boolean, amount numeric, currency text, customer text, search text[],
	id uuid, type text, aggregate_type text, aggregate_id text, aggregate_version bigint, schema_id int, payload bytea, body bytea, encrypted boolean,
	traceparent text, created_at timestamptz, occurred_at timestamptz, digest bytea, reused_id uuid, unversioned boolean, topic_id uuid, partition int,
	unique_hash bytea
);
CREATE TYPE ebb.new_request AS (
	saga_id uuid, destination text, direction text, since_epoch bigint, spec_version int, renewed_epoch bigint, route int, content bytea
);
CREATE TYPE ebb.new_call AS (
	saga_id uuid, destination text, direction text, epoch bigint, attempt int, worker text, sent boolean, settled boolean, fenced boolean,
	outcome text, status int, response_header bytea, response_body bytea, error text, started_at timestamptz, duration_us bigint,
	vendor_id text, delivered boolean, queried boolean, identifiers bigint[]
);
CREATE TYPE ebb.new_offset AS (
	consumer_group text, topic text, topic_id uuid, partition int, next_offset bigint
);
CREATE TYPE ebb.new_dead_letter AS (
	topic text, partition int, record_offset bigint, reason text, key bytea, headers bytea, value bytea, record_time timestamptz, topic_id uuid,
	webhook text, retry_after_us bigint, code text, source text, aggregate_value text, event_type text
);
CREATE TYPE ebb.new_cancel_marker AS (
	aggregate_type text, aggregate_id text, version bigint, cancel_event uuid, reason text
);
