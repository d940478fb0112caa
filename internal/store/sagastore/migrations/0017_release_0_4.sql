-- Some builds of 0.3 write only Avro. They look for '0.3' in the list, so a database with JSON events leaves that out.
CREATE OR REPLACE FUNCTION ebb.supported_releases() RETURNS text[] LANGUAGE sql STABLE
RETURN CASE (SELECT name FROM ebb.event_format) WHEN 'json' THEN ARRAY['0.3 with JSON events', '0.4'] ELSE ARRAY['0.3', '0.4'] END;
