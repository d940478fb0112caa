-- The role of the service. Ebb uses it too, because creating a publication requires owning the
-- table. With a role of its own, `ebb source add` prints the SQL for the owner to run.
CREATE ROLE bookings LOGIN REPLICATION PASSWORD 'bookings';
CREATE DATABASE bookings OWNER bookings;
\connect bookings
SET ROLE bookings;

CREATE TABLE bookings (
	id         text          PRIMARY KEY,
	guest      text          NOT NULL,
	total      numeric(12,2) NOT NULL CHECK (total > 0),
	currency   char(3)       NOT NULL,
	status     text          NOT NULL DEFAULT 'pending',
	payment_id text,
	reason     text,
	revision   bigint        NOT NULL DEFAULT 0 -- of the latest outcome
);

CREATE TABLE outbox (
	id             bigint      GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	aggregate_type text        NOT NULL,
	aggregate_id   text        NOT NULL,
	event_type     text        NOT NULL,
	event_data     jsonb       NOT NULL,
	created_at     timestamptz NOT NULL DEFAULT clock_timestamp()
);
