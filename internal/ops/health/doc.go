// Package health finds an installation's problems. `ebb status`, the console and the monitor's
// metrics all show the findings of a [Checker], which runs one catalog of checks.
//
// # Model
//
// A [inspect.Finding] is a problem with the action that solves it. A check reports findings about one
// subject, such as the database or a source, and may add to the line that summarizes that subject.
// A finding that another one explains is omitted, so that a root cause appears once.
//
// A check that cannot run is a finding. Some checks need access that only the monitor is sure to
// have, such as the credentials of a source's database. The monitor's [Watcher] publishes their
// results in its heartbeat, and a process without that access uses those.
//
// Checks only read, except that the monitor stores the gaps that it finds, and that one check tries a
// write and rolls it back. They make catalog queries and metadata requests, and never scan finished sagas.
//
// A process runs a check itself if it can, so that a fix shows at once. No check compares files
// with a local directory, because its result would depend on where the command runs. Services
// report through heartbeats in PostgreSQL, because `ebb status` can run anywhere, and cannot
// discover their endpoints.
//
// # Waiting
//
// The status says to wait only while that can help, and no alert fires for what it says to wait
// for. A running recovery is recognized by its lock, which ends with its process. Whatever is
// starting remains an error, so that a script which waits for a clean status also waits for the
// services.
//
// A read-only database gets no suggested command, because that setting may be the fence of an old
// primary.
//
// Readiness describes only a process. A broken source must not take the monitor out of service.
//
// # Adding a check
//
// Write a function that takes a probe, add it to the catalog, give each new [inspect.Code] a headline, and
// describe it in docs/reference/monitoring.md. A new headline needs an entry in docs/guides/troubleshoot.md.
package health
