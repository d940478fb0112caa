-- Exempt from retention and erasure, because a service may write an old event again at any time, and a key reveals nothing.
CREATE TABLE ebb.declined_rows (
	prefix bytea   NOT NULL, -- the first two bytes of each key
	keys   bytea[] NOT NULL -- keyed hashes; see inbox_declined.go
);
CREATE INDEX declined_rows_prefix ON ebb.declined_rows (prefix);
COMMENT ON TABLE ebb.declined_rows IS 'The unique_by values of the rows that predate their source and need no delivery.';

-- Not journaled, because reading a table again changes nothing.
CREATE TABLE ebb.declined_scans (
	source  text PRIMARY KEY,
	version int  NOT NULL -- in ebb.sources
);
COMMENT ON TABLE ebb.declined_scans IS 'The version of each source under which its declined rows were last read.';
