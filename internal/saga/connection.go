package saga

import "net/http"

// A destination can only be trusted to know a call that was made over the same [Connection]. Another
// address may be another region or a sandbox, and many APIs keep their idempotency keys separately
// for each credential. So a change of connection has these consequences:
//
//   - A request in doubt is not resent. A lookup or an operator ends the doubt.
//   - At another address, a lookup or a poll cannot show that a call had no effect, because a file
//     may count an absence as a rejection. An undo is not looked up there, because its success often
//     shows as an absence.
//   - A poll that finds nothing does not end a pending call. The credential may be another account's.
//   - An undo by key is not sent, and an undo that finds nothing has not succeeded.
//
// A step that is not in doubt uses the new connection at once. Restoring the earlier connection
// lifts all of these rules.
//
// A lookup before every resend would need no record of the connection. But "not found" counts only
// after Rules.ConsistencyDelay, so an ordinary timeout could then take hours.

// Connection identifies where a request goes, and as whom. Both fields are fingerprints. One that is
// empty or [Unresolved] is unknown, and counts as unchanged.
type Connection struct {
	Address    string
	Credential string
}

// Unresolved is the fingerprint of a value that the worker cannot read. Nothing is sent with it.
const Unresolved = "unresolved"

func isKnown(fingerprint string) bool { return fingerprint != "" && fingerprint != Unresolved }

func differ(a, b string) bool { return isKnown(a) && isKnown(b) && a != b }

// connection returns the connection of the attempts that are in doubt or in flight, or else of the
// latest one.
func (t *Step) connection() Connection {
	return Connection{Address: t.Address, Credential: t.Credential}
}

// trackConnection records the connection that a claim would use.
func (t *Step) trackConnection(c Connection) {
	if !t.InDoubt() || !isKnown(t.Address) {
		t.Address = c.Address
	}
	if !t.InDoubt() || !isKnown(t.Credential) {
		t.Credential = c.Credential
	}
	t.AddressChanged = differ(t.Address, c.Address)
	t.CredentialChanged = t.hasOtherCredential(c)
}

// hasOtherCredential reports whether the credential of c may hide the step's key.
func (t *Step) hasOtherCredential(c Connection) bool {
	return differ(t.Credential, c.Credential) && !t.Rules.KeyPolicy(t.Dir).AcrossCredentials
}

// connectionChanged reports whether the latest claim of a step in doubt had another connection than
// its attempts.
func (t *Step) connectionChanged() bool { return t.AddressChanged || t.CredentialChanged }

// parkForConnection parks a due step whose next attempt would be unsafe or prove nothing, because
// the connection has changed.
func (s *Saga) parkForConnection(env Env, t *Step) (parked bool) {
	sendsRequest := !t.NextIsLookup(env)
	looksUpUndo := t.Dir == Undo && !t.Pending()
	change, isElsewhere := s.changeSinceCall(t)
	switch {
	case t.AddressChanged && (sendsRequest || looksUpUndo):
		t.park(ReasonAddressChanged, "not resent, because the address has changed since the request was sent")
	case change.code == ReasonAddressChanged && looksUpUndo && !sendsRequest:
		t.park(ReasonAddressChanged, "not looked up, because the address has changed since the call was sent")
	case t.CredentialChanged && sendsRequest:
		t.park(ReasonCredentialChanged, "not resent, because the credential has changed since the request was sent and there is no lookup")
	case isElsewhere && sendsRequest && s.Step(t.Dest, Do).UndoByKey:
		t.park(change.code, "not undone by key, because the "+change.part+" has changed since the call was sent")
	default:
		return false
	}
	return true
}

// connectionChange names the part of a [Connection] that has changed.
type connectionChange struct {
	code ReasonCode
	part string
}

// changeSinceCall reports how the connection of the latest claim of t differs from that of the call
// which it undoes. It returns false for a do step.
func (s *Saga) changeSinceCall(t *Step) (change connectionChange, changed bool) {
	if t.Dir != Undo {
		return connectionChange{}, false
	}
	call := s.Step(t.Dest, Do)
	switch {
	case t.AddressChanged, differ(call.Address, t.Address):
		return connectionChange{ReasonAddressChanged, "address"}, true
	case t.CredentialChanged, call.hasOtherCredential(t.connection()):
		return connectionChange{ReasonCredentialChanged, "credential"}, true
	}
	return connectionChange{}, false
}

// findsNoEffect reports whether a lookup or a poll has found no effect of the step, and waiting for
// the destination's index would not change that.
func (t *Step) findsNoEffect(env Env, r Result) bool {
	if r.Outcome != OutcomeNotFound && r.Outcome != OutcomeRejected {
		return false
	}
	isConclusive := env.Now >= t.consistentAt() && !r.InDoubt
	return isConclusive || t.Pending() || env.Now >= t.caughtUpAt()
}

func (r Result) foundNothing() bool {
	return r.Status == http.StatusNotFound || r.Status == http.StatusGone
}

// provesSuccess reports whether r is a success that counts even from an attempt that has lost its claim. A poll
// or a lookup that has found nothing does not, because the step no longer knows which connection it used.
func (r Result) provesSuccess() bool {
	isAbsence := r.Queried && r.foundNothing()
	return r.Outcome == OutcomeSucceeded && !isAbsence
}

// distrustAbsence returns the result to apply in place of r. A file may count "no such booking" as a
// successful undo, or as the end of a pending call. Over another connection, that is said of every booking.
func (s *Saga) distrustAbsence(t *Step, r Result) Result {
	change, isElsewhere := s.changeSinceCall(t)
	endsPendingCall := t.Pending() && (r.Outcome == OutcomeSucceeded || r.Outcome == OutcomeRejected)
	switch {
	case !r.foundNothing():
	case r.Outcome == OutcomeSucceeded && isElsewhere:
		r.Outcome = OutcomeParked
		r.Code = change.code
		r.Reason = "found nothing to undo, but the " + change.part + " has changed since the call was sent"
	case endsPendingCall && t.AddressChanged:
		r.Outcome = OutcomeNotFound // which parks, like any absence at a new address
	case endsPendingCall && t.CredentialChanged:
		r.Outcome = OutcomeParked
		r.Code = ReasonCredentialChanged
		r.Reason = "the API does not know the request, but the credential has changed since it was sent"
	}
	return r
}

// IsForConnection reports whether the code parks a step because its [Connection] has changed.
func (c ReasonCode) IsForConnection() bool {
	return c == ReasonAddressChanged || c == ReasonCredentialChanged
}
