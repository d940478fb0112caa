// Package kafkaserver runs an in-process Kafka broker and schema registry for `ebb up`.
//
// # Model
//
//   - [StartBroker] runs a single kfake node with a data directory, on loopback only.
//   - [StartSchemaRegistry] wraps srfake to check compatibility and to persist each change before
//     responding.
//
// # Invariants
//
//   - Acknowledged records survive kill -9 without duplicates. Power loss may drop the latest
//     records unless Sync is set. See also BrokerConfig.Republishable.
//   - A schema ID is never reassigned, because records refer to it for as long as they exist.
//   - Only one process uses a data directory or registry file at a time. This is enforced by a file
//     lock that the operating system releases on exit.
//   - A dead group member loses its partitions even if it died while joining, a case that kfake
//     does not handle.
//
// # Errors
//
// Startup fails with an [InUseError] if the directory is in use.
// After a write failure, the registry responds with 503 until it is restarted, so that it never
// exposes an unpersisted ID. Clients treat this as an outage and wait. A partial last line in the
// registry file is dropped, because it comes from a crash before the response. Any other corruption
// fails startup with a [CorruptError].
//
// Neither server is suitable for production. There is no replication or access control, and the
// broker's data may not survive an upgrade.
package kafkaserver
