-- Set on a new destination whose file was refused at first. It has missed the events from then until applied_at.
ALTER TABLE ebb.destinations ADD COLUMN refused_since timestamptz;
