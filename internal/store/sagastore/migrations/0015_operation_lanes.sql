-- Each lane of an operation has its own batches. An operation from before this migration has one lane.
ALTER TABLE ebb.operation_items ADD COLUMN lane text NOT NULL DEFAULT ''; -- the destinations whose responses it waits for
ALTER TABLE ebb.operations ADD COLUMN lane text NOT NULL DEFAULT ''; -- of the latest batch
