// Package destinations registers destination files and keeps each process in sync with them.
//
//	directory ── Dir ──▶ versions in PostgreSQL ── Run ──▶ one function per destination
//
// PostgreSQL stores the registered versions of all destinations. Every process runs the latest
// version of each, regardless of its local files. A Dir registers files as they are added,
// changed or removed. Run starts, restarts and stops the process's work for each destination. A
// process that does not register destinations, such as the compensator, only calls Run and needs no
// directory.
//
// # Rolling deploys
//
// During a rolling deploy, some replicas have old files and others have new ones. A replica
// registers only files that are new to the pipeline, and changes that it observes in its own
// directory:
//
//   - A process that starts while others are running skips files that were registered and later
//     superseded, because it may be an outdated replica.
//   - A process that starts alone registers every file that differs from the latest version.
//   - Adding, changing or removing a file while the process runs registers the change, unless
//     another replica already has.
//
// A destination is not removed if its file is missing at startup, or if the directory is empty or
// unreadable.
package destinations
