-- Every existing order belongs to the first shard. The trigger copies the shard to each event, so
-- your service need not know about it. The service must insert an order before its first event, or
-- that event's insert fails.
BEGIN;
ALTER TABLE orders ADD COLUMN shard text NOT NULL DEFAULT 'shard-1' CONSTRAINT known_shard CHECK (shard IN ('shard-1', 'shard-2'));
ALTER TABLE outbox ADD COLUMN shard text NOT NULL DEFAULT 'shard-1';

CREATE FUNCTION copy_shard() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
  NEW.shard := (SELECT shard FROM orders WHERE id = NEW.aggregate_id);
  RETURN NEW;
END
$$;
CREATE TRIGGER copy_shard BEFORE INSERT ON outbox FOR EACH ROW EXECUTE FUNCTION copy_shard();
COMMIT;
