-- Release 0.3 dropped an owed call if it took an undo to cover it. Such a call now parks, but an order that is already undone
-- stays as it is. A compensated saga with outlives_create is one about whose owed calls the last word has been said.
UPDATE ebb.sagas s SET outlives_create = true
WHERE state = 'COMPENSATED' AND kind IN ('change', 'cancel') AND NOT outlives_create
	AND (cancel_limit <> 0 OR canceled_by_operator OR failed_with_create)
	AND EXISTS (
		SELECT FROM ebb.steps t JOIN ebb.destinations d ON (d.name, d.version) = (t.destination, t.spec_version)
		WHERE t.saga_id = s.id AND t.direction = 'do' AND t.state IN ('ABANDONED', 'REJECTED')
			AND d.rules @> '{"ParkRejections": true, "UndoNone": true}')
	AND NOT EXISTS (
		SELECT FROM ebb.sagas other
		WHERE (other.aggregate_type, other.aggregate_id) = (s.aggregate_type, s.aggregate_id)
			AND other.state IN ('FAILING', 'COMPENSATING'));
