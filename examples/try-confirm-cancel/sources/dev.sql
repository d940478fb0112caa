-- The shop's tables. `ebb up` runs this file in its development database. Amounts are in cents.
CREATE SCHEMA IF NOT EXISTS shop;

CREATE TABLE IF NOT EXISTS shop.products (
    sku   text   PRIMARY KEY,
    price bigint NOT NULL
);
INSERT INTO shop.products VALUES ('kettle', 4200), ('mug', 1250), ('sticker', 0) ON CONFLICT DO NOTHING;

CREATE TABLE IF NOT EXISTS shop.orders (
    id              text    PRIMARY KEY,
    customer        text    NOT NULL,
    country         text    NOT NULL,
    status          text    NOT NULL,
    cancellation    text    NOT NULL DEFAULT '',
    redirect_url    text    NOT NULL DEFAULT '',
    -- The latest attempt to pay, and the ID of its order.placed event.
    attempt         integer NOT NULL DEFAULT 0,
    placed_event_id text    NOT NULL DEFAULT ''
);

CREATE TABLE IF NOT EXISTS shop.items (
    order_id        text   NOT NULL REFERENCES shop.orders,
    sku             text   NOT NULL REFERENCES shop.products,
    price           bigint NOT NULL,
    refund          text   NOT NULL DEFAULT '',
    return_event_id text,
    PRIMARY KEY (order_id, sku)
);

CREATE TABLE IF NOT EXISTS shop.outbox (
    id         bigserial   PRIMARY KEY,
    order_id   text        NOT NULL,
    event_type text        NOT NULL,
    payload    jsonb       NOT NULL,
    created_at timestamptz NOT NULL DEFAULT clock_timestamp()
);

-- The latest outcome that the shop has applied for each saga.
CREATE TABLE IF NOT EXISTS shop.outcomes (
    saga_id  uuid   PRIMARY KEY,
    revision bigint NOT NULL
);
