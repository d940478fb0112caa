-- The number of rows that a source's table had when its slot was created, other than those of other aggregate types.
ALTER TABLE ebb.streams ADD COLUMN prior_rows bigint NOT NULL DEFAULT 0;

-- The version that adds a source has a copy of that number, so that the journal has it. It is 0 in any other version.
ALTER TABLE ebb.sources ADD COLUMN prior_rows bigint NOT NULL DEFAULT 0;
