-- The outbox, and a user for the connector. Choose the password before you run this file.
--
-- The payload is text, because MySQL's json type turns an amount such as 19.90 into a
-- floating-point number. The ID is a UUID, because AUTO_INCREMENT hands out the same IDs again
-- after a restore.
CREATE TABLE shop.outbox (
    id           char(36) PRIMARY KEY,
    aggregate_id varchar(255) NOT NULL,
    event_type   varchar(255) NOT NULL,
    payload      longtext NOT NULL CHECK (json_valid(payload)),
    created_at   timestamp(6) NOT NULL DEFAULT current_timestamp(6)
);
CREATE USER debezium IDENTIFIED BY 'choose-a-password';
GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO debezium;
