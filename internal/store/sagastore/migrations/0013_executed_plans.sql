-- A plan that starts an operation is not marked, because ebb.operations refers to it.
ALTER TABLE ebb.plans ADD COLUMN executed boolean NOT NULL DEFAULT false;
