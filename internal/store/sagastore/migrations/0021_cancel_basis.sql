-- What the preview of a cancel has shown besides its work. Release 0.3 compares the whole fingerprint, so these cannot be part of it.
ALTER TABLE ebb.operation_items
	ADD COLUMN history     text   NOT NULL DEFAULT '', -- of the previewed impact; empty if only the fingerprint is known
	ADD COLUMN dead_letter bigint NOT NULL DEFAULT 0; -- the undelivered event that the preview has listed
