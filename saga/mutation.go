package saga

// mutation disables one rule. Only this package's tests set it, to prove that the model detects the
// loss of each rule.
type mutation uint8

const (
	skipNothing          mutation = iota
	skipFence                     // results are accepted under any epoch
	skipInDoubt                   // a missing response is treated as no effect
	skipAdvance                   // steps and sagas do not advance after a transition
	skipRecheck                   // a claim does not recheck ordering
	skipCancelMarker              // a cancel ignores events consumed later
	skipScope                     // a rejected create compensates only its own saga
	skipExpected                  // a saga completes despite EXPECTED steps
	skipReverse                   // an undo does not wait for later steps
	skipAwait                     // an undo does not wait for in-flight attempts
	skipConsistencyDelay          // "not found" is trusted while an attempt may be in flight
	skipConfirm                   // a rejected resend is trusted despite an in-doubt attempt
	skipPauseTimeout              // a step in doubt at a paused destination waits forever
	skipPivot                     // a saga past its pivot is compensated like any other
	skipHold                      // compensation ignores holds
	skipUnmatched                 // an unmatched response is a rejection
	skipRepeat                    // a reclassified rejection is trusted despite an in-doubt attempt
	skipPending                   // "not found" is trusted for a pending step
	skipEarly                     // a result is delivered while a request is in flight
	skipDoubt                     // a lost step record is treated as no effect
	skipLoss                      // a possibly lost success is treated as no effect
	skipUndoByKey                 // a step to be undone by key is treated as no effect
	skipFreshStart                // a rejected create also voids later creates
	skipAwaitCreate               // a create does not wait for the outcome of an earlier one
	skipStrayCancel               // a create runs after a cancel that canceled no create
)
