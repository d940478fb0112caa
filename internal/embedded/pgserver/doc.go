// Package pgserver runs a PostgreSQL server as a child process, for `ebb up` and for tests.
//
// # Model
//
//	owner ────owner.lock──── data directory ─┬── data/        PGDATA, created by initdb
//	  │ pipe (lifeline)                      ├── port         reused across restarts
//	  ▼                                      ├── password     for role "ebb", mode 0600
//	supervisor (re-executed binary) ─child──▶└── server.log   the server's stderr
//
// The owner is the process that calls Start. The supervisor is the same executable, re-executed
// with a private environment variable that [MaybeSupervise] checks at the start of main. It reads
// from a pipe whose write end only the owner holds, so the kernel closes the pipe whenever the
// owner exits, even on kill -9. On EOF the supervisor shuts the server down, escalating from fast
// (SIGINT) to immediate (SIGQUIT) to SIGKILL.
//
//	absent ─initdb─▶ stopped ─Start─▶ starting ─ready─▶ running
//	                    ▲                                  │ Stop, or the owner exits
//	                    └──────────── stopping ◀───────────┘
//
// # Invariants
//
//   - A data directory has one owner, whose lock on owner.lock is released by the kernel on exit. A
//     second Start fails immediately with [InUseError]. A server whose owner has exited is shutting
//     down, so Start waits for it.
//   - The output of an interrupted initdb is never used, because initdb writes to a temporary
//     directory that is renamed on success.
//   - The server listens only on 127.0.0.1 and requires the generated password (SCRAM). Trust
//     authentication would make any local user a database superuser, able to run commands as the
//     server's account through COPY … PROGRAM.
//   - wal_level=logical is set in postgresql.conf, because a server with a logical slot does not
//     start without it.
//   - synchronous_commit is always on, so an acknowledged commit survives any process crash.
//
// # Durability
//
// By default fsync is off, and commits reach only the page cache. They survive kill -9 of the
// server and the owner, but not power loss or a kernel crash. full_page_writes stays on regardless,
// because SIGKILL can interrupt a write between memory pages and tear a PostgreSQL page. Set
// Config.Sync to make commits survive power loss.
//
// # Users
//
// The server normally runs as the current user. PostgreSQL cannot run as root, so in that case
// initdb and the server run as "postgres", or as "nobody" if that user does not exist. If the user
// cannot traverse the parents of the data directory, as with a checkout under /root, the files are
// stored in /var/lib/ebb/<hash of the path> and the data directory is a symlink. Server.DataDir
// returns the actual location. If the symlink is removed, the next Start deletes the files.
//
// # Failure behavior
//
// If the server exits unexpectedly, Server.Done is closed and Server.Err includes the tail of its
// log. Restarting it is up to the caller.
package pgserver
