CREATE TABLE ebb.event_format (
	name text NOT NULL CHECK (name IN ('avro', 'json'))
);
CREATE UNIQUE INDEX event_format_single_row ON ebb.event_format ((true));
COMMENT ON TABLE ebb.event_format IS 'The format in which every process writes Ebb''s own events. It never changes.';
INSERT INTO ebb.event_format VALUES ('{{event_format}}');

-- Builds of 0.3 from before this migration write only Avro. They look for '0.3' in the list, so a database with JSON
-- events leaves that out. They advise the last entry as the version to use.
CREATE OR REPLACE FUNCTION ebb.supported_releases() RETURNS text[] LANGUAGE sql STABLE
RETURN CASE (SELECT name FROM ebb.event_format) WHEN 'json' THEN ARRAY['0.3 with JSON events', '0.3.0'] ELSE ARRAY['0.3'] END;

CREATE TABLE ebb.schemas (
	id           int     PRIMARY KEY,
	definition   text    NOT NULL,
	dependencies text[],
	exact        boolean NOT NULL -- the definition is Ebb's own text, not the registry's rendering of it
);
COMMENT ON TABLE ebb.schemas IS 'Copies of the Avro schemas in use, by their ID in the registry. They are read while the registry is down.';
