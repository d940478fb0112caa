// Package lifecycle runs a process as a group of actors and reports its health.
//
// The first actor to exit stops the others. Group.Run waits for all of them and returns the first
// one's error. A signal triggers a graceful shutdown, and a second signal exits immediately.
package lifecycle
