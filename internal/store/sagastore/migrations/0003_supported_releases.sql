-- The minor releases that may use this database, oldest first. Each minor release replaces the
-- function with one that lists its predecessor and itself. Every release calls it, so its name and
-- type must never change, and every role must be able to execute it.
CREATE FUNCTION ebb.supported_releases() RETURNS text[] LANGUAGE sql STABLE RETURN ARRAY['0.3'];
