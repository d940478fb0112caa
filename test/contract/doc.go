// Package contract verifies that the relay produces the same output as Debezium. The relay and the
// real connector, configured as by `ebb apply`, read the same database actions from one
// write-ahead log and write to a real Kafka. Every record must match byte for byte in topic,
// partition, key, headers, header order and value, except for the differences below.
//
// It is a separate module so that the main module does not depend on a container engine client.
// Tests that use containers require the containers build tag; `make contract` runs them. The
// comparison logic is tested without containers.
//
// # Differences
//
// The two readers may differ only in these ways, none of which matters to a consumer:
//
//   - A record's timestamp is the time at which its reader read the row.
//   - A record without a key goes to any partition, so such records are unordered.
//   - After a crash, Debezium repeats the records since its last stored offset, and the relay those
//     since its last stored WAL position. Consumers skip duplicates.
//   - Debezium writes to __debezium-heartbeat.<prefix> and to Kafka Connect's topics, and the relay
//     to ebb.relay.state.
//   - For an update of a primary key, Debezium writes a second record with the header
//     __debezium.oldkey, and the relay writes none. Ebb's publications exclude updates.
//
// # Test flow
//
//	rows ──▶ WAL ─┬─ Debezium slot ─▶ Connect (killed midway) ─▶ topics, from offset 0
//	              └─ relay slot ────▶ relay (killed midway) ───▶ same topics, after Debezium
//
// Both slots are created before the first row is written. The relay runs after the connector is
// deleted, so that both can use the same topics.
//
// `make bench-cdc` (build tag bench) benchmarks both on the same containers. See bench_test.go.
//
// `ebb recover` is killed and rerun with a connector whose offsets are wrong. Package compose runs
// the documented procedure for switching between Debezium and the relay.
//
// The Kafka and registry client tests are also rerun against these containers instead of the
// in-memory implementations.
package contract
