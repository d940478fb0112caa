-- Sends half of the new orders to the second installation. Run it only once both installations have
-- applied their source files.
ALTER TABLE orders ALTER COLUMN shard SET DEFAULT CASE WHEN random() < 0.5 THEN 'shard-1' ELSE 'shard-2' END;
