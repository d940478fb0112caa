
-- The journal publishes state that cannot be derived from source, step and saga events, so that
-- `ebb recover` can restore it. Entries are outbox rows, written in the transaction that makes the
-- change. restorer_journal.go applies them.

CREATE TABLE ebb.restored_entries (
	id          uuid        PRIMARY KEY,
	restored_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.restored_entries IS 'Journal entries that a recovery has applied; a rerun skips them.';

CREATE TABLE ebb.erased_events (
	id        uuid        PRIMARY KEY,
	erased_at timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.erased_events IS 'Events that are missing from ebb.outbox on purpose; a recovery does not count them as lost.';

CREATE TABLE ebb.erased_payloads (
	id             uuid        PRIMARY KEY,
	aggregate_type text        NOT NULL,
	aggregate_id   text        NOT NULL,
	erased_at      timestamptz NOT NULL
);
COMMENT ON TABLE ebb.erased_payloads IS 'Source events whose data was erased; their copies in Kafka are ignored.';
CREATE INDEX erased_payloads_aggregate ON ebb.erased_payloads (aggregate_type, aggregate_id);

-- Callers hold a lock on the subject, so seq orders its entries without a clock. Data that would
-- exceed the payload limit of the outbox is omitted, and a recovery reports the entry as lost.
CREATE FUNCTION ebb.journal(kind text, subject text, data jsonb, key text DEFAULT NULL) RETURNS void
LANGUAGE sql
AS $ebb$
	INSERT INTO ebb.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
	SELECT ebb.uuid7(), 'ebb-journal', coalesce(key, kind), kind, convert_to(jsonb_build_object(
		'seq', nextval('ebb.completion'), 'subject', subject, 'data', CASE WHEN octet_length(data::text) <= 500000 THEN data END
	)::text, 'UTF8'), 0, 1
	WHERE current_setting('ebb.restoring', true) IS DISTINCT FROM 'on'
		OR NOT has_table_privilege(session_user, 'ebb.restored_entries', 'INSERT') -- any role can change that setting
$ebb$;

-- Returns the journal entry that holds the state of a saga. sagastore.PublishCheckpoints publishes it.
--
-- A checkpoint includes all requests because their count determines the idempotency keys. Response
-- bodies have the same size limit as in step events, plus 64 bytes for what encryption adds. Calls are
-- included if they hold a final result, the response that an open step depends on, or the latest use
-- of a vendor ID.
CREATE FUNCTION ebb.checkpoint(saga uuid) RETURNS TABLE (subject text, key text, data text)
LANGUAGE sql
AS $ebb$
	SELECT format('saga %s of %s %s', s.id, s.aggregate_type, s.aggregate_id), s.aggregate_id, jsonb_build_object(
		'saga', to_jsonb(s),
		'steps', ARRAY(SELECT to_jsonb(t) FROM ebb.steps t WHERE t.saga_id = saga),
		'requests', ARRAY(SELECT to_jsonb(r) FROM ebb.requests r WHERE r.saga_id = saga),
		'events', ARRAY(SELECT to_jsonb(e) FROM ebb.events e WHERE e.id = saga AND octet_length(coalesce(e.body, e.payload)) <= 65536),
		'calls', ARRAY(SELECT to_jsonb(c) - CASE WHEN c.epoch = t.response_epoch THEN '' ELSE 'response_header' END
				|| CASE WHEN octet_length(c.response_body) > 65536 + 64
					THEN '{"response_body": null, "error": "response was too large to restore"}'::jsonb ELSE '{}' END
			FROM ebb.calls c JOIN ebb.steps t USING (saga_id, destination, direction)
			WHERE c.saga_id = saga AND (c.settled OR c.outcome = 'REJECTED' OR c.delivered OR c.epoch = t.response_epoch
				OR c.vendor_id IS NOT NULL AND NOT EXISTS (SELECT FROM ebb.calls l WHERE l.saga_id = saga AND l.epoch > c.epoch
					AND (l.destination, l.direction, l.vendor_id, l.delivered) = (c.destination, c.direction, c.vendor_id, false))))
	)::text
	FROM ebb.sagas s WHERE s.id = saga
$ebb$;

-- Runs as its owner, who alone may write these kinds of entries.
CREATE FUNCTION ebb.journal_row() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $ebb$
DECLARE
	kind constant text := TG_ARGV[0];
BEGIN
	CASE kind
	WHEN 'DestinationRegistered' THEN
		PERFORM ebb.journal(kind, format('%s version %s', NEW.name, NEW.version), to_jsonb(NEW));
	WHEN 'SourceRegistered' THEN
		PERFORM ebb.journal(kind, format('%s version %s', NEW.aggregate, NEW.version), to_jsonb(NEW));
	WHEN 'DestinationPaused' THEN
		PERFORM ebb.journal(kind, NEW.name, to_jsonb(NEW));
	WHEN 'DestinationResumed' THEN
		PERFORM ebb.journal(kind, OLD.name, to_jsonb(OLD));
	WHEN 'HoldChanged' THEN
		PERFORM ebb.journal(kind, NEW.destination, to_jsonb(NEW));
	WHEN 'GapChanged' THEN
		PERFORM ebb.journal(kind, format('gap %s (%s)', NEW.id, concat_ws(', ', NEW.cause, nullif(NEW.source, ''))), to_jsonb(NEW));
	WHEN 'SessionRevoked' THEN
		PERFORM ebb.journal(kind, 'session', to_jsonb(NEW));
	WHEN 'DeadLetterClosed' THEN
		PERFORM ebb.journal(kind, format('%s partition %s offset %s', NEW.topic, NEW.partition, NEW.record_offset),
			to_jsonb(NEW) - '{id,key,headers,value}'::text[]
				|| jsonb_build_object('digest', coalesce(NEW.digest, sha256(NEW.headers || coalesce(NEW.key, '') || coalesce(NEW.value, '')))));
	WHEN 'OperationChanged' THEN -- without the selection and the reason, which may name a customer
		PERFORM ebb.journal(kind, format('operation %s (%s, by %s)', NEW.id, NEW.action, NEW.who), jsonb_build_object(
			'id', NEW.id, 'created_at', NEW.created_at, 'state', NEW.state, 'gave_up', NEW.gave_up,
			'pending', EXISTS (SELECT FROM ebb.operation_items WHERE operation = NEW.id AND state = 'PENDING')));
	WHEN 'ActionRecorded' THEN
		PERFORM ebb.journal(kind, left(NEW.action || ' ' || NEW.target, 500), to_jsonb(NEW) - '{id,before,after}'::text[]);
	END CASE;
	RETURN NULL;
END
$ebb$;
REVOKE EXECUTE ON FUNCTION ebb.journal_row() FROM PUBLIC; -- or a role could attach it to a table of its own

-- A recovery applies entries as the owner, so a forged one could register a destination. Other roles may write only the
-- entries for rows that they can change anyway.
CREATE FUNCTION ebb.reject_forged_entry() RETURNS trigger
LANGUAGE plpgsql
SET search_path = pg_catalog, pg_temp
AS $ebb$
BEGIN
	IF NOT has_table_privilege('ebb.destinations', 'INSERT') THEN
		RAISE insufficient_privilege USING MESSAGE = format('permission denied for journal entry %s', NEW.type);
	END IF;
	RETURN NEW;
END
$ebb$;
CREATE TRIGGER reject_forged_entry BEFORE INSERT ON ebb.outbox FOR EACH ROW
	WHEN (NEW.aggregatetype = 'ebb-journal' AND NEW.type NOT IN ('SagaCheckpoint', 'HeldEventsDecided'))
	EXECUTE FUNCTION ebb.reject_forged_entry();

CREATE TRIGGER journal AFTER INSERT OR UPDATE ON ebb.gaps FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('GapChanged');
CREATE TRIGGER journal AFTER INSERT ON ebb.sources FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('SourceRegistered');
CREATE TRIGGER journal AFTER INSERT ON ebb.destinations FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('DestinationRegistered');
CREATE TRIGGER journal AFTER INSERT ON ebb.paused_destinations FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('DestinationPaused');
CREATE TRIGGER journal_delete AFTER DELETE ON ebb.paused_destinations FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('DestinationResumed');
CREATE TRIGGER journal AFTER INSERT OR UPDATE ON ebb.compensation_holds FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('HoldChanged');
CREATE TRIGGER journal AFTER INSERT ON ebb.revoked_sessions FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('SessionRevoked');
CREATE TRIGGER journal AFTER UPDATE OF resolution ON ebb.dead_letters FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('DeadLetterClosed');
CREATE TRIGGER journal AFTER INSERT ON ebb.operator_actions FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('ActionRecorded');
-- Deferred so that it sees the items that the same transaction writes.
CREATE CONSTRAINT TRIGGER journal AFTER INSERT OR UPDATE OF state, batch ON ebb.operations INITIALLY DEFERRED
	FOR EACH ROW EXECUTE FUNCTION ebb.journal_row('OperationChanged');
