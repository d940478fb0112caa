// Package failpoint kills or pauses a process at a named point in the code, so that tests can
// verify that a crash there loses no data.
//
// # Model
//
// Code calls Hit with a constant name wherever a crash matters, such as just before and after a
// commit. In production, Hit is a no-op that costs one atomic load. A test starts the program as a
// child process with EBB_FAILPOINTS set:
//
//	EBB_FAILPOINTS="producer.create.before-commit=kill,relay.acked=kill@3,outcome.applied=pause"
//
// Each entry is NAME=ACTION, which triggers on every hit, or NAME=ACTION@N, which triggers only on
// the Nth hit. Hits are counted per name, starting at 1, across all goroutines in the process.
//
//	kill    sends SIGKILL to the current process, so no deferred calls, flushes
//	        or exit handlers run. Hit does not return.
//	pause   blocks the calling goroutine until the process receives SIGUSR1.
//	        Other signals are unaffected.
//	error   makes Hit return an *Error.
//
// A failpoint shared by several destinations or groups also has a scoped name, such as
// worker.after-response.billing; see HitIn.
//
// Before running the action, Hit writes the line "failpoint NAME: ACTION" to standard error, so
// that the parent can wait for it instead of sleeping.
//
// # Failure behavior
//
// If the list is invalid, the process exits at startup with status 2 and a message that names the
// entry. Otherwise a test could pass without its fault ever being injected. This package does not
// detect names that are never hit; the parent notices because the line above never appears.
package failpoint
