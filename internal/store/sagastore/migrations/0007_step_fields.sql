-- See the fields of saga.Step with the same names.
ALTER TABLE ebb.steps
	ADD COLUMN address           text    NOT NULL DEFAULT '',
	ADD COLUMN address_changed   boolean NOT NULL DEFAULT false,
	ADD COLUMN condition_version int     NOT NULL DEFAULT 0,
	ADD COLUMN redone_at         timestamptz;

-- The successor to ebb.step_row, which the previous release uses.
CREATE TYPE ebb.step_row_2 AS (
	saga_id uuid, plan_position smallint, queue_type text, queue_id text, queue_version bigint, delayed boolean,
	-- The rest follows stepColumns in core_step_columns.go.
	destination text, direction text, state text, doubt text, attempt int, requests int, lookups int, epoch int, expired_leases int,
	credential text, since_epoch int, worker text, lease_until timestamptz, looking_up boolean, sent_until timestamptz,
	next_attempt_at timestamptz, first_attempt_at timestamptz, first_sent_at timestamptz, expect_by timestamptz, seq bigint,
	spec_version int, superseded boolean, sent_by_operator boolean, response_kind text, response_epoch int, abort text, conflict text,
	outage boolean, undo_by_key boolean, undo_mode text, resolution text, reason text, reason_code text, reason_arg text,
	failure_code text, failure_status int, failure_name text, not_before timestamptz, asleep boolean, credential_changed boolean,
	completed_manually boolean, set_aside boolean, given_up boolean, effect_remains boolean, effect_certain boolean, sent_anyway boolean,
	undone_by_redo boolean, left_pending boolean, sent_after_loss boolean, address text, address_changed boolean, condition_version int,
	redone_at timestamptz
);
