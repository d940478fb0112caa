CREATE TABLE ebb.condition_choices (
	applied_at timestamptz PRIMARY KEY, -- of the deployment's versions in ebb.destinations
	conditions text        NOT NULL CHECK (conditions IN ('old', 'new')),
	who        text        NOT NULL,
	chosen_at  timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE ebb.condition_choices IS 'Which conditions decide the calls that were waiting during a deployment.';

-- Runs as its owner, like ebb.journal_row.
CREATE FUNCTION ebb.journal_condition_choice() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp
AS $ebb$
BEGIN
	PERFORM ebb.journal('ConditionsChosen',
		format('deployment of %s UTC', to_char(NEW.applied_at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US')), to_jsonb(NEW));
	RETURN NULL;
END
$ebb$;
REVOKE EXECUTE ON FUNCTION ebb.journal_condition_choice() FROM PUBLIC; -- or a role could attach it to a table of its own

CREATE TRIGGER journal AFTER INSERT ON ebb.condition_choices FOR EACH ROW EXECUTE FUNCTION ebb.journal_condition_choice();
