package saga_test

import "github.com/ebbline/ebb/internal/saga"

// stepRecord is what a walk has seen of a step. The step's own times and counts must agree with it.
type stepRecord struct {
	key keyRecord
	// hasEarlierKey is set if a request was sent under an earlier key.
	hasEarlierKey bool

	// counts and timeoutStart begin again at restartedAt. timeoutStart is zero until it is known.
	restartedAt  saga.Instant
	counts       claimCounts
	timeoutStart saga.Instant

	// credential is that of the latest claim before the step was in doubt.
	credential string

	// since is the latest value of Step.Since that the record has accounted for.
	since int64
	// latestEpoch is that of the latest claim, and obsoleteEpoch that of the latest one before a
	// resend or a new key. lateEpochs lists the claims whose leases have expired.
	latestEpoch   int64
	obsoleteEpoch int64
	lateEpochs    []int64
}

// keyRecord describes the requests that were claimed with a step's current key.
type keyRecord struct {
	requests  int
	firstSent saga.Instant
	sentUntil saga.Instant
	// isSpent is set once another request with the key would be useless, because the destination
	// would replay a rejection or a success that has been undone.
	isSpent bool
}

// claimCounts holds the fields of saga.Step that count claims.
type claimCounts struct{ Attempt, Requests, Lookups, ExpiredLeases int }

func (r *stepRecord) restart(now saga.Instant) {
	r.restartedAt = now
	r.counts = claimCounts{}
	r.timeoutStart = 0
}

func (r *stepRecord) replaceKey(now saga.Instant) {
	r.hasEarlierKey = r.hasEarlierKey || r.key.requests > 0
	r.key = keyRecord{}
	r.restart(now)
}

// fence makes all claims of step t so far obsolete.
func (r *stepRecord) fence(t *saga.Step) {
	r.since = t.Since
	r.obsoleteEpoch = r.latestEpoch
}

// A situation is one in which a rule could be right only the first time. The test fails if the walks
// stop reaching it.
type situation string

const (
	callWithNewKey        situation = "a call is sent with a new key"
	undoWithNewKey        situation = "an undo is sent with a new key"
	resendWithNewKey      situation = "a new key is resent in doubt"
	newKeyExpires         situation = "a new key expires"
	absenceAfterResend    situation = "a lookup finds nothing too soon after a resend"
	obsoleteSuccess       situation = "a success arrives after a resend or a new key"
	doubtAcrossCredential situation = "a step in doubt is claimed with another credential"
)

var situations = []situation{
	callWithNewKey, undoWithNewKey, resendWithNewKey, newKeyExpires, absenceAfterResend, obsoleteSuccess, doubtAcrossCredential,
}

func (w *walk) reach(s situation, isReached bool) {
	if isReached {
		w.reached[s]++
	}
}

// mayStillArrive reports whether the latest request of a step can still take effect.
func (w *walk) mayStillArrive(dir saga.Direction) bool {
	return w.env.Now < w.records[dir].key.sentUntil.Add(walkConsistencyDelay)
}

// hasKeyExpired reports whether the destination may have forgotten the current key of a step.
func (w *walk) hasKeyExpired(dir saga.Direction) bool {
	return w.env.Now >= w.records[dir].key.firstSent.Add(w.rules.Window)
}

// recordClaim records and checks a claim of the step that was before.
func (w *walk) recordClaim(before saga.Step) {
	t := w.step(before.Dir)
	r := w.records[before.Dir]
	w.require(t.Epoch > r.latestEpoch, "epoch %d follows epoch %d", t.Epoch, r.latestEpoch)
	r.latestEpoch = t.Epoch

	if !before.InDoubt() {
		r.credential = w.env.Connection.Credential
	}
	hasOtherCredential := r.credential != w.env.Connection.Credential
	w.require(t.CredentialChanged == hasOtherCredential, "CredentialChanged is %t", t.CredentialChanged)
	w.require(t.LookingUp || !hasOtherCredential, "a request in doubt was resent with another credential")
	w.reach(doubtAcrossCredential, hasOtherCredential)

	if t.LookingUp {
		r.counts.Lookups++
	} else {
		w.recordRequest(before)
	}
	got := claimCounts{Attempt: t.Attempt, Requests: t.Requests, Lookups: t.Lookups, ExpiredLeases: t.ExpiredLeases}
	w.require(got == r.counts, "the counts are %+v, want %+v", got, r.counts)

	// The timeout starts with the first claim, or for a step in doubt as soon as it is restarted.
	if r.timeoutStart == 0 {
		w.require(t.FirstAttempt == w.env.Now || before.InDoubt() && t.FirstAttempt >= r.restartedAt, "the timeout has not started over")
		r.timeoutStart = t.FirstAttempt
	}
	w.require(t.FirstAttempt == r.timeoutStart, "the start of the timeout is off by %s", t.FirstAttempt.Sub(r.timeoutStart))
}

// recordRequest is the part of recordClaim for a claim that sends the step's request.
func (w *walk) recordRequest(before saga.Step) {
	r := w.records[before.Dir]
	w.require(!r.key.isSpent, "a request reuses a key that was rejected or undone")
	if before.InDoubt() {
		w.require(!w.hasKeyExpired(before.Dir), "a request in doubt was resent after its key had expired")
		w.reach(resendWithNewKey, r.hasEarlierKey)
	}
	if r.key.requests == 0 {
		r.key.firstSent = w.env.Now
		w.checkFirstRequest(w.step(before.Dir))
	}
	r.key.requests++
	r.key.sentUntil = w.env.Now.Add(walkLease)
	r.counts.Attempt++
	r.counts.Requests++
	r.counts.Lookups = 0
}

// checkFirstRequest checks that a step which sends a key for the first time has kept nothing from
// its earlier keys. It compares all fields, so a new one must either be reset or be listed here.
func (w *walk) checkFirstRequest(t *saga.Step) {
	now := w.env.Now
	want := saga.Step{
		Dest: "A", Dir: t.Dir, State: saga.Calling, SpecVersion: 1, Rules: w.rules,
		Worker: "worker", Lease: now.Add(walkLease), Credential: w.env.Connection.Credential,
		Attempt: 1, Requests: 1, FirstAttempt: now, FirstSent: now, SentUntil: now.Add(walkLease),

		// These outlast a key.
		Epoch: t.Epoch, Since: t.Since, SentByOperator: t.SentByOperator, Conflict: t.Conflict, UndoMode: t.UndoMode, RedoneAt: t.RedoneAt,
	}
	if t.Dir == saga.Undo {
		want.Seq = w.step(saga.Do).Seq
	}
	w.require(*t == want, "the first request with a key has\n%+v, want\n%+v", *t, want)
	w.reach(callWithNewKey, w.records[t.Dir].hasEarlierKey && t.Dir == saga.Do)
	w.reach(undoWithNewKey, w.records[t.Dir].hasEarlierKey && t.Dir == saga.Undo)
}

// recordResult records and checks the result of the current claim of the step that was before.
func (w *walk) recordResult(before saga.Step, outcome saga.Outcome) {
	r := w.records[before.Dir]
	isLookup := before.LookingUp && !before.Pending()
	if isLookup {
		w.checkLookup(before, outcome)
		return
	}
	r.counts.ExpiredLeases = 0
	if before.LookingUp { // a poll
		return
	}
	switch outcome {
	case saga.OutcomeRetry, saga.OutcomeNotSent, saga.OutcomeMisconfigured, saga.OutcomeParked:
		r.counts.Attempt-- // G10
	case saga.OutcomeRejected:
		wasResent := before.Dir == saga.Do && before.Seq != 0
		r.key.isSpent = !before.InDoubt() && !wasResent
	}
}

// checkLookup checks that a lookup which reports no effect is believed exactly when the latest
// request can no longer take effect (G3).
func (w *walk) checkLookup(before saga.Step, outcome saga.Outcome) {
	reportsNoEffect := outcome == saga.OutcomeNotFound || outcome == saga.OutcomeRejected
	if !reportsNoEffect || !before.InDoubt() {
		return
	}
	t := w.step(before.Dir)
	isBelieved := !t.InDoubt() && !t.UndoByKey && t.State != saga.Succeeded
	isTooSoon := w.mayStillArrive(before.Dir)
	w.require(isBelieved != isTooSoon, "%s is believed: %t, and a request may still take effect: %t", outcome, isBelieved, isTooSoon)
	w.reach(absenceAfterResend, isTooSoon && w.records[before.Dir].key.requests > 1)
}

// recordKeyChange records that a step has a new key, and reports whether it has. Like the store, it
// takes that from Step.Since. Whether the key had to change is up to keyRecord.isSpent.
func (w *walk) recordKeyChange(dir saga.Direction) (changed bool) {
	t := w.step(dir)
	r := w.records[dir]
	if t.Since == r.since {
		return false
	}
	r.fence(t)
	r.replaceKey(w.env.Now)
	return true
}

// observe records and checks what any move can cause. call and reversal are the do and undo steps
// before the move.
func (w *walk) observe(call, reversal saga.Step) {
	if w.snapshot(saga.Undo).State == saga.Succeeded && reversal.State != saga.Succeeded {
		w.records[saga.Do].key.isSpent = true
		w.records[saga.Undo].key.isSpent = true
	}
	w.observeStep(saga.Do, call)
	if w.step(saga.Undo) != nil {
		w.observeStep(saga.Undo, reversal)
	}
}

func (w *walk) observeStep(dir saga.Direction, before saga.Step) {
	t := w.step(dir)
	r := w.records[dir]
	hasNewKey := w.recordKeyChange(dir)
	w.require(!hasNewKey || !before.InDoubt(), "the %s step got a new key while it was in doubt", dir)

	// The wait for a pending result has a timeout and a backoff of its own.
	if t.Pending() && !before.Pending() {
		r.timeoutStart = w.env.Now
		r.counts.Lookups = 0
	}

	w.require(t.FirstSent == r.key.firstSent, "FirstSent of the %s step is off by %s", dir, t.FirstSent.Sub(r.key.firstSent))
	if r.key.requests > 0 {
		w.require(t.SentUntil == r.key.sentUntil, "SentUntil of the %s step is off by %s", dir, t.SentUntil.Sub(r.key.sentUntil))
	}
	if t.Code == saga.ReasonKeyExpired && before.Code != saga.ReasonKeyExpired {
		w.require(w.hasKeyExpired(dir), "the %s step has parked before its key expired", dir)
		w.reach(newKeyExpires, r.hasEarlierKey)
	}
}
