CREATE TABLE ebb.rechecks (
	saga_id     uuid        NOT NULL,
	claim       uuid, -- identifies the poll in progress; a further webhook clears it, which fences that poll
	reported_at timestamptz NOT NULL DEFAULT clock_timestamp(), -- when the first webhook arrived
	due_at      timestamptz NOT NULL, -- during a poll, when its lease expires
	failures    int         NOT NULL DEFAULT 0, -- polls that ended without an answer
	destination text        NOT NULL,
	direction   text        NOT NULL,
	vendor_id   text        NOT NULL,
	who         text        NOT NULL, -- the caller that delivered the webhook
	reason      text        NOT NULL DEFAULT '', -- why the latest poll had no answer
	PRIMARY KEY (saga_id, destination, direction, vendor_id)
);
COMMENT ON TABLE ebb.rechecks IS 'One row per finished request that a webhook has named, until a poll has told its state.';
CREATE INDEX rechecks_due ON ebb.rechecks (destination, direction, due_at);
