CREATE TABLE orders.schemas (
	id           int     PRIMARY KEY,
	definition   text    NOT NULL,
	dependencies text[],
	exact        boolean NOT NULL -- the definition is the service's own text, not the registry's rendering of it
);
COMMENT ON TABLE orders.schemas IS 'Copies of the Avro schemas in use, by their ID in the registry. They are read while the registry is down.';
