-- Finds the redone calls of a long history, which decide whether a new event may name an old ID.
CREATE INDEX steps_redone ON ebb.steps (queue_id, queue_type) WHERE redone_at IS NOT NULL;
