# A source file for the table of Debezium's outbox event router.
aggregate: purchase
outbox: { table: public.outbox }
fields: { aggregate: aggregatetype }
