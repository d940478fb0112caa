-- Development versions before release 0.3 edited the first two migrations in place, so their
-- databases have the same version number but other tables. One such edit added this column.
DO $ebb$
BEGIN
	IF NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('ebb.streams') AND attname = 'start_boundary') THEN
		RAISE EXCEPTION 'a development version from before release 0.3 created this database, and it cannot be upgraded; '
			'finish its orders with that version, and then start with an empty database and new Kafka topics';
	END IF;
END
$ebb$;
