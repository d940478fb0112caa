-- An ID means nothing in another registry. The rows are copies, which the next process to need them fetches again.
DELETE FROM ebb.schemas;
ALTER TABLE ebb.schemas
	ADD COLUMN registry text NOT NULL, -- its URLs
	DROP CONSTRAINT schemas_pkey,
	ADD PRIMARY KEY (registry, id);
