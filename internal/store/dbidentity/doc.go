// Package dbidentity verifies that a service's database belongs to its Kafka cluster and has not
// been rolled back.
//
// # Model
//
//   - ebb.database_identities holds the identity number, token, server (system identifier and
//     timeline), topic ID and the addresses of the services. It is restored with the database.
//   - ebb.database-identity holds the number, token and server, and copies of ebb.key_secret and
//     ebb.event_format. It is a compacted topic, so it is never restored with the database.
//   - ebb.namespace holds the namespace of the topics and groups, which never changes.
//   - ebb.offsets holds the offsets up to which each consumer group has stored its records. They
//     are never lower than the offsets committed to Kafka.
//   - ebb.verified_topics holds the topic IDs and the server instance at the last check. See
//     [History].
//
// A [Checker] compares these at startup, every few seconds, and whenever its service connects to a
// new server instance, such as after a restart. It either admits the database or rejects it with a
// [RejectedError], which stops the service until a recovery has finished. Inconclusive checks are retried. Arbitrary records are
// not treated as evidence, because any producer can write them. The exception is the latest step
// and journal events, which are compared with the outbox after a restart.
//
//	closed ──check passes──▶ admitted (this server instance) ──new instance──▶ closed
//	   │ rejected                │ rejected
//	   ▼                         ▼
//	service stops            service stops
//
// A command does not wait for a checker. Before it shows or changes orders, it asks [CheckAdmitted].
//
// # Addresses
//
// Nothing inside a promoted copy or a disk snapshot tells it from a successor, but a successor is
// reached at the same address: the hosts, ports and database of the DSN, and the name of the
// deployment. Only a process with a stored address may admit or recover a new server instance. Once
// it has, services at any other address are admitted too, and store theirs. A read-only checker,
// such as the relay's or the monitor's, admits an instance only for itself. A list of allowed
// addresses in the configuration would not help, because it would be copied too.
//
// # Announcements
//
// A recovery needs to know which events the lost database may have had. A process therefore announces itself
// in the identity topic before it stores a record, and replaces the announcement with a report of its [Reach]
// when it stops. A killed process never reports, so each new process fences off the earlier announcements in
// its database, and replaces them and the earlier reports with one report. See [Announcer].
//
// Every record that was ever stored is thus covered by a report, or by an announcement that awaits
// one. Heartbeats or group membership could not ensure that, because they expire while a process
// can still write.
//
// The reports are about storing events, and not about claiming steps. Any process may claim a step,
// and much later, but every claim needs a stored record. Committed offsets cannot replace the
// reports, because they trail the calls. A log of calls in Kafka would cover killed processes too,
// but every call would wait for it.
//
// A redo, or a compensation whose request has not reached Kafka, is announced in the same topic. See
// [Announcer.AnnounceUndos].
//
// # Invariants
//
//   - After [Checker.Start], a pool guarded by [Checker.GuardPool] connects only to the admitted
//     server instance, so no transaction runs between a restore and the next check.
//   - A checker that has admitted its server holds a shared advisory lock, which a [Recovery] takes
//     exclusively, so services never run concurrently with a recovery. A checker that loses the
//     lock rejects connections, and one that sees a recovery waiting for it stops its service.
//   - A checker never admits a second identity number, because its service has in-memory state from
//     the earlier history. The service starts again with a new checker.
//   - The number in Kafka never decreases. A recovery publishes it at the start, so that services
//     using other copies of the database stop.
//   - Every admitted service is a member of the presence group, so a recovery can detect services
//     that use another copy.
//
// An outage of the database or Kafka is not a rejection. An admitted server stays admitted as long
// as the lock is held.
package dbidentity
