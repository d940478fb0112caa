CREATE SCHEMA hotel;

CREATE TABLE hotel.reservations (
	reference text    PRIMARY KEY,
	canceled  boolean NOT NULL DEFAULT false
);

CREATE TABLE hotel.message_log (
	message_id uuid        PRIMARY KEY,
	reference  text        NOT NULL,
	name       text        NOT NULL,
	body       jsonb       NOT NULL,
	logged_at  timestamptz NOT NULL DEFAULT clock_timestamp()
);

CREATE INDEX ON hotel.message_log USING brin (logged_at);
