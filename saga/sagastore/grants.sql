-- What roles may do in schema ebb; granted after every migration, so that a new table is never forgotten. Group roles without login: grant
-- them to the roles that log in. Roles belong to the server, so they may be there already, or be made by someone else at this moment; where
-- roles may not be made here, and are not there, this does nothing.
DO $grants$
DECLARE
	t text;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb grants', 0));
	IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_pipeline') THEN
		BEGIN
			CREATE ROLE ebb_pipeline NOLOGIN;
		EXCEPTION
			WHEN duplicate_object OR unique_violation THEN NULL;
			WHEN insufficient_privilege THEN
				RAISE NOTICE 'role ebb_pipeline was not made: this role may not make roles';
		END;
	END IF;

	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_pipeline') THEN
		GRANT USAGE ON SCHEMA ebb TO ebb_pipeline;
		GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA ebb TO ebb_pipeline;
		GRANT USAGE ON ALL SEQUENCES IN SCHEMA ebb TO ebb_pipeline;
		GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA ebb TO ebb_pipeline;
		REVOKE EXECUTE ON FUNCTION ebb.journal_row() FROM ebb_pipeline;
		-- All but what is written once.
		FOR t IN SELECT format('ebb.%I', relname) FROM pg_class
			WHERE relnamespace = 'ebb'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition
				AND relname NOT IN ('outbox', 'events', 'requests', 'calls', 'operator_actions', 'database_identities')
		LOOP
			EXECUTE format('GRANT UPDATE, DELETE ON %s TO ebb_pipeline', t);
		END LOOP;
		GRANT UPDATE (payload, body, encrypted, schema_id) ON ebb.events TO ebb_pipeline; -- of events that could not be read at first
	END IF;
	-- The order service shows sagas and cannot write them. It stores outcomes that it cannot read as dead letters, cancels the orders of bulk
	-- operations, and, as every role, checks that this is the database that Kafka knows.
	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_producer') THEN
		GRANT USAGE ON SCHEMA ebb TO ebb_producer;
		GRANT INSERT, DELETE ON ebb.revoked_sessions TO ebb_producer; -- for sign-out
		GRANT SELECT ON ALL TABLES IN SCHEMA ebb TO ebb_producer;
		GRANT INSERT ON ebb.dead_letters, ebb.database_identities TO ebb_producer;
		GRANT INSERT, UPDATE ON ebb.verified_topics TO ebb_producer;
		GRANT UPDATE ON ebb.operations, ebb.operation_items TO ebb_producer;
		GRANT INSERT, UPDATE, DELETE ON ebb.services TO ebb_producer;
	END IF;
	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_cdc') THEN
		GRANT USAGE ON SCHEMA ebb TO ebb_cdc;
		GRANT SELECT ON ebb.database_identities, ebb.verified_topics, ebb.offsets, ebb.destinations TO ebb_cdc;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ebb.services TO ebb_cdc; -- the relay's heartbeat
	END IF;
	IF to_regclass('orders.outbox') IS NOT NULL AND EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_pipeline') THEN
		GRANT USAGE ON SCHEMA orders TO ebb_pipeline;
		GRANT SELECT (id) ON orders.outbox TO ebb_pipeline;
		GRANT SELECT (key, order_id) ON orders.request_keys TO ebb_pipeline; -- for search
		GRANT SELECT ON orders.orders TO ebb_pipeline; -- for the plans of bulk operations
	END IF;
END
$grants$;
