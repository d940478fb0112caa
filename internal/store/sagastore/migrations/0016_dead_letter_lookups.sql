-- An order finds its open dead letters by this index. It holds a digest, because a record key can have any size.
ALTER TABLE ebb.dead_letters ADD COLUMN aggregate_id bytea; -- as the record's source maps it; if it is null, key stands in
CREATE INDEX dead_letters_open ON ebb.dead_letters (sha256(coalesce(aggregate_id, key))) WHERE resolution = '';

-- A plan for dead letters keeps what its report shows. These columns are null in other plans.
ALTER TABLE ebb.plans
	ADD COLUMN filter_digest bytea, -- identifies the filter, whose text may quote a payload
	ADD COLUMN records jsonb, -- array of all selected dead letters, including those that are not among the items
	ADD COLUMN reported_at timestamptz; -- when its first execution finished

-- These rows held the same for development builds, out of the reach of an erasure.
DELETE FROM ebb.plans WHERE action IN ('dead-letter-preview', 'dead-letter-result');
