// Package connector configures the Debezium connector of each source, manages it through the Kafka
// Connect REST API, and restarts it when it fails. Ebb's own outbox has no connector, because the
// relay always streams it.
//
// This package is not a supported API, and can change in any release.
//
// # Configuration
//
// [Config.Render] returns a connector's options, and debezium/connector.json shows those of the
// sample. The database password is a reference that the worker resolves (`${env:NAME}`, with
// config.providers=env), so no secret passes through the REST API or Connect's topics. Options that
// protect against lost or blocked events cannot be overridden, and [Config.UnsafeOptions] checks
// them in a running connector.
//
// Every source whose table has the standard layout ([cdc.Layout.Standard]) passes through
// Debezium's outbox EventRouter. Other tables pass through a chain of Kafka's own transformations
// that writes the same records. The EventRouter cannot take every table, because it requires a
// non-null text column. It sends every row to the source's own topic, because routing by value
// would let a table write to the topic of another source.
//
// # Watchdog
//
// Connect never restarts a failed task, and a task's state does not indicate whether it is making
// progress. [Watchdog] maps observations to actions without performing I/O:
//
//	RUNNING, slot advancing or caught up        no action
//	RUNNING, slot stalled with WAL pending      restart
//	FAILED                                      restart with backoff
//	same failure at the same position 3 times   hold until something changes; report the fix
//	PAUSED, STOPPED                             no action (requested by an operator)
//
// The connector writes a heartbeat to the WAL every few seconds, so a slot that does not advance
// while WAL is pending indicates a stalled stream, even if the connector is RUNNING. A restart
// resends unconfirmed events in the same order and with the same IDs, which consumers use to
// deduplicate them.
//
// # Offsets and the slot
//
// Connect stores the connector's offset, which is a WAL position. The offset becomes invalid when
// the relay reads the slot or the database is restored. If it is too high, the connector skips
// events while still reporting RUNNING. [ResetOffsets] deletes the offset; with
// snapshot.mode=no_data, the connector then starts from the slot's confirmed position.
package connector
