# Runs Ebb with PostgreSQL, Kafka and Debezium. Its settings are in .env.
include:
  - deploy/compose/ebb.yml
