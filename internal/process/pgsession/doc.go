// Package pgsession opens PostgreSQL sessions with timeouts that detect dead peers.
//
// A killed process closes its connections, but one that freezes or loses power or network does not.
// The server then keeps its transaction and locks until TCP times out, which takes 15 minutes with
// a response in flight and 2 hours otherwise. This blocks the sagas in that transaction and
// everything waiting for the same locks. Likewise, a client hangs if its server disappears.
//
//   - The server terminates a session that is idle in a transaction for [IdleInTransaction]. Ebb
//     blocks only on the database while holding a lock, so only a dead or frozen process reaches
//     this timeout. If the process resumes, it finds its connection closed and retries the
//     transaction (G10). PostgreSQL does not consider a session idle if it froze while sending a
//     transaction, so package sagastore terminates those.
//   - Both server and client close a connection whose peer has been unresponsive for about
//     [PeerTimeout].
//   - A proxy answers at the TCP level for a server that is gone. So a client that has heard nothing
//     for [ResponseTimeout] asks the server, in a new session, whether it is still working on the
//     statement. If not, the statement fails as after any lost connection, its server process is
//     terminated, and its pool replaces all sessions. A slow statement or a wait for a lock is not
//     interrupted. A session that waits for notifications must ping the server more often.
//
// No fixed deadline suits every statement. A migration may take an hour, and a dead connection must
// not cost that long. The check is therefore in the connection, where no caller can forget it.
//
// A connection string can override these values, for example with
// ?idle_in_transaction_session_timeout=30s. It cannot override the isolation level, or the settings
// that decide how values are written and read as text. These are the same in every session,
// including a replication session.
//
// A connection pooler must be in session mode; see [ErrSharedSession].
//
// Numbers such as G10 refer to the guarantees in docs/guarantees.md.
package pgsession
