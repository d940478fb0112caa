-- Finds the conflicts of a long history, which hold back all of its calls.
CREATE INDEX steps_conflict ON ebb.steps (queue_id, queue_type) WHERE conflict = 'open';
