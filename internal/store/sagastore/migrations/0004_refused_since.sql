-- When the file of a new destination was first refused. The destination has missed the events from then until applied_at.
ALTER TABLE ebb.destinations ADD COLUMN refused_since timestamptz;
