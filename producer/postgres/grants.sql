-- Privileges on the orders schema, applied after every migration. Grant these NOLOGIN group roles to your login roles.
-- Roles are cluster-wide, so they may already exist. Missing roles are skipped if the current user lacks CREATEROLE.
DO $grants$
DECLARE
	role_name text;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb grants', 0));
	FOREACH role_name IN ARRAY ARRAY['ebb_producer', 'ebb_cdc'] LOOP
		CONTINUE WHEN EXISTS (SELECT FROM pg_roles WHERE rolname = role_name);
		BEGIN
			EXECUTE format('CREATE ROLE %I NOLOGIN', role_name);
		EXCEPTION
			WHEN duplicate_object OR unique_violation THEN NULL;
			WHEN insufficient_privilege THEN
				RAISE NOTICE 'skipped role %: permission denied to create role', role_name;
		END;
	END LOOP;

	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_producer') THEN
		GRANT USAGE ON SCHEMA orders TO ebb_producer;
		GRANT SELECT, INSERT, UPDATE ON orders.orders TO ebb_producer;
		GRANT SELECT, INSERT ON orders.outbox TO ebb_producer;
		GRANT SELECT ON orders.outbox_default TO ebb_producer;
		GRANT SELECT, INSERT, UPDATE, DELETE ON orders.request_keys TO ebb_producer;
		GRANT SELECT, INSERT, DELETE ON orders.dead_letters TO ebb_producer;
		GRANT SELECT, UPDATE ON orders.server, orders.orders_id_seq TO ebb_producer;
		GRANT EXECUTE ON FUNCTION orders.outbox_make_partitions(int), orders.outbox_delete_before(date) TO ebb_producer;
	END IF;
	-- The login role for change data capture needs its own REPLICATION attribute,
	-- which is not inherited.
	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_cdc') THEN
		GRANT USAGE ON SCHEMA orders TO ebb_cdc;
		GRANT SELECT ON orders.outbox TO ebb_cdc;
	END IF;
END
$grants$;
