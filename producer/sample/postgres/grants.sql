-- Privileges on the orders schema, applied after every migration. Grant the group role ebb_producer to the service's
-- login role if that does not own the tables. Roles are cluster-wide, so it may already exist.
DO $grants$
BEGIN
	PERFORM pg_advisory_xact_lock(hashtextextended('ebb grants', 0));
	IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_producer') THEN
		BEGIN
			CREATE ROLE ebb_producer NOLOGIN;
		EXCEPTION
			WHEN duplicate_object OR unique_violation THEN NULL;
			WHEN insufficient_privilege THEN
				RAISE NOTICE 'role ebb_producer was not created: permission denied';
		END;
	END IF;

	IF EXISTS (SELECT FROM pg_roles WHERE rolname = 'ebb_producer') THEN
		GRANT USAGE ON SCHEMA orders TO ebb_producer;
		GRANT SELECT, INSERT, UPDATE ON orders.orders TO ebb_producer;
		GRANT SELECT, INSERT ON orders.outbox TO ebb_producer;
		GRANT SELECT ON orders.outbox_default TO ebb_producer;
		GRANT SELECT, INSERT, UPDATE, DELETE ON orders.request_keys, orders.schemas TO ebb_producer;
		GRANT SELECT, INSERT ON orders.dead_letters TO ebb_producer;
		GRANT SELECT, UPDATE ON orders.orders_id_seq TO ebb_producer;
		GRANT EXECUTE ON FUNCTION orders.outbox_make_partitions(int), orders.outbox_delete_before(date) TO ebb_producer;
	END IF;
END
$grants$;
