CREATE SCHEMA IF NOT EXISTS accounting;
CREATE TABLE IF NOT EXISTS accounting.entries (
	reference   text    PRIMARY KEY,
	document    text    NOT NULL,
	amount      numeric NOT NULL,
	currency    text    NOT NULL CHECK (currency IN ('EUR', 'USD')),
	canceled_at timestamptz
);
