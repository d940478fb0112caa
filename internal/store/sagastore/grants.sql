-- The complete list of privileges in schema ebb, applied after every migration. A table that is not listed is the owner's
-- alone. Keep a privilege for as long as the previous release needs it, because that release runs during an upgrade.
--
-- Only the owner registers files, because a destination file decides where credentials are sent. No other role can set
-- the time of an entry in the audit log, or change an entry.
--
-- These are group roles: grant them to login roles. Roles are cluster-wide, so they may already exist or be created
-- concurrently. A role that is missing and cannot be created is skipped.
DO $grants$
DECLARE
	pipeline constant text[] := '{ebb_pipeline}'; -- consumers, the compensator and Go handlers
	console  constant text[] := '{ebb_console}';
	relay    constant text[] := '{ebb_cdc}';
	engine   constant text[] := pipeline || console; -- the console runs the engine too, as in a cancel or a replay
	everyone constant text[] := engine || relay;

	role_name text;
	privilege text;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb grants', 0));
	FOREACH role_name IN ARRAY everyone LOOP
		CONTINUE WHEN to_regrole(role_name) IS NOT NULL;
		BEGIN
			EXECUTE format('CREATE ROLE %I NOLOGIN', role_name);
		EXCEPTION
			WHEN duplicate_object OR unique_violation THEN NULL;
			WHEN insufficient_privilege THEN
				RAISE NOTICE 'role % was not created: permission denied', role_name;
		END;
	END LOOP;

	FOR role_name IN SELECT rolname FROM pg_roles WHERE rolname = ANY (everyone) LOOP
		EXECUTE format('REVOKE ALL ON ALL TABLES IN SCHEMA ebb FROM %I', role_name);
		EXECUTE format('REVOKE ALL ON ALL SEQUENCES IN SCHEMA ebb FROM %I', role_name);
		EXECUTE format('REVOKE ALL ON ALL FUNCTIONS IN SCHEMA ebb FROM %I', role_name);
		EXECUTE format('REVOKE ALL ON SCHEMA ebb FROM %I', role_name);
	END LOOP;

	FOR role_name, privilege IN SELECT rolname, granted FROM pg_roles JOIN (VALUES
		-- Every service verifies its database, and sends heartbeats.
		(everyone, 'USAGE ON SCHEMA ebb'),
		(everyone, 'SELECT ON ebb.database_identities, ebb.destinations, ebb.event_format, ebb.excluded_rows, ebb.gaps, ebb.namespace,
			ebb.offsets, ebb.outbox, ebb.sources, ebb.streams, ebb.verified_topics'),
		(everyone, 'UPDATE (addresses) ON ebb.database_identities'),
		(everyone, 'SELECT, INSERT, UPDATE, DELETE ON ebb.services'),
		(engine,   'INSERT (token, system_id, timeline, kafka, oids, reason, finished_at) ON ebb.database_identities'),
		(engine,   'INSERT, UPDATE ON ebb.verified_topics'),

		-- Events and their sagas.
		(engine,   'USAGE ON SEQUENCE ebb.completion'),
		(engine,   'SELECT ON ebb.backpressure, ebb.declined_rows, ebb.erased_events, ebb.erased_payloads, ebb.key_secret,
			ebb.lost_periods, ebb.paused_destinations, ebb.retention, ebb.workers'),
		(engine,   'SELECT, INSERT ON ebb.calls, ebb.events, ebb.outbox, ebb.requests'),
		(engine,   'SELECT, INSERT, UPDATE ON ebb.cancel_markers, ebb.cancels, ebb.compensation_holds, ebb.dead_letters,
			ebb.held_events, ebb.offsets, ebb.sagas, ebb.steps'),
		(engine,   'SELECT, INSERT, UPDATE, DELETE ON ebb.rechecks, ebb.schemas'),
		(engine,   'UPDATE (ignored, ignored_at) ON ebb.retention'),
		(engine,   'UPDATE (unique_hash, is_create) ON ebb.events'), -- for creates that prove to be repeats or extra creates
		(pipeline, 'UPDATE (payload, body, encrypted, schema_id, amount, currency, customer, search) ON ebb.events'), -- if decoded later

		-- Consuming and calling.
		(pipeline, 'INSERT, UPDATE ON ebb.backpressure, ebb.workers'),
		(pipeline, 'DELETE ON ebb.dead_letters, ebb.paused_destinations, ebb.workers'),
		(pipeline, 'UPDATE (announced_from) ON ebb.database_identities'),
		-- These roles record and widen gaps, but do not close them.
		(pipeline || relay, 'INSERT (source, cause, key, reason, period, aggregates), UPDATE (revision, reason, period, aggregates) ON ebb.gaps'),

		-- Operators' actions. The console starts a bulk operation, and the compensator runs it.
		(engine,   'SELECT, INSERT (who, action, target, reason, before, after) ON ebb.operator_actions'),
		(engine,   'SELECT, UPDATE (state, note, gave_up, revision, lane, batch, unreleased, release_at, finished_at) ON ebb.operations'),
		(engine,   'SELECT, UPDATE ON ebb.operation_items'),
		(console,  'INSERT (plan, action, selection, rate, who, reason, target) ON ebb.operations'),
		(console,  'INSERT ON ebb.operation_items'),
		(console,  'INSERT, DELETE ON ebb.paused_destinations'),
		(engine,   'SELECT ON ebb.condition_choices'),
		(console,  'INSERT ON ebb.condition_choices'),
		(console,  'SELECT, INSERT, DELETE ON ebb.plans, ebb.revoked_sessions'),
		(console,  'UPDATE (executed, filter_digest, records, reported_at) ON ebb.plans'),
		(console,  'SELECT ON ebb.apply_problems, ebb.audits, ebb.consumer_lag')
	) AS list (roles, granted) ON rolname = ANY (roles) LOOP
		EXECUTE format('GRANT %s TO %I', privilege, role_name);
	END LOOP;

	-- A function that runs as its caller adds no privilege. A server may still withhold it from PUBLIC.
	FOR role_name, privilege IN SELECT rolname, 'EXECUTE ON FUNCTION ' || p.oid::regprocedure FROM pg_roles r, pg_proc p
		WHERE rolname = ANY (everyone) AND pronamespace = 'ebb'::regnamespace AND NOT prosecdef
			AND NOT has_function_privilege(r.oid, p.oid, 'EXECUTE')
	LOOP
		EXECUTE format('GRANT %s TO %I', privilege, role_name);
	END LOOP;
END
$grants$;
