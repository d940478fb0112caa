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
// # Adding a check
//
// Write a function that takes a probe, add it to the catalog, give each new [inspect.Code] a headline, and
// describe it in docs/reference/monitoring.md. A new headline needs an entry in docs/guides/troubleshoot.md.
package health
