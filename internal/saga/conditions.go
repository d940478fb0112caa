package saga

import (
	"errors"
	"fmt"
	"slices"
)

// A deployment never silently changes whether a waiting call is made.
//
// A step's destinations are fixed when its event is stored, but their files can change while it
// waits. Suppose that a deployment gives the orders in dollars to a second provider. An order from
// before has no step at that provider, so the first one's new condition would leave it unpaid.
//
// When a step's turn comes, the caller therefore tests the conditions of every version since the
// step was planned, and passes the verdicts to [Aggregate.FollowConditions]. If a version reverses
// the verdict of the one before it, the step parks until an operator has chosen between the old and
// the new conditions. That choice is made once for all files of the deployment, so that the steps
// of an order agree. It covers only the steps whose verdict that deployment has reversed. A later
// version that restores the verdict, as a rollback does, ends the question without a choice.
//
// The step then runs under the latest version that has the chosen verdict, because a request is
// written for the events that its conditions admit.
//
// A notice always follows the latest version (T6). For an order that has other destinations than a
// new one, see conditions_mismatch.go.

// ErrConditionChanged is returned by Retry for a step that would only park again.
var ErrConditionChanged = errors.New("a deployment has changed whether the call is made; choose its old or its new conditions")

// Verdict is what the conditions of one version of a destination say about an event.
type Verdict uint8

// Verdicts.
const (
	VerdictUnknown Verdict = iota // the conditions cannot be tested, or not yet
	VerdictCall                   // a route matches
	VerdictNoCall                 // the step is skipped, or rejected without a call
)

// ConditionChoice says which conditions decide the calls that were waiting during a deployment. It
// is empty until an operator has chosen.
type ConditionChoice string

// The choices.
const (
	OldConditions ConditionChoice = "old"
	NewConditions ConditionChoice = "new"
)

// IsValid reports whether c is one of the two choices.
func (c ConditionChoice) IsValid() bool { return c == OldConditions || c == NewConditions }

// TestedVersion is a version of a step's destination, with its verdict about the step's event.
type TestedVersion struct {
	// Dest differs from the step's if the destination was renamed. The step cannot run under such a
	// version, but its verdict counts, because the other files of its deployment rely on it.
	Dest    string
	Version int
	Rules   *Rules
	Verdict Verdict
	// Choice is that for the deployment of this version.
	Choice ConditionChoice
}

// ConditionHistory is what has become of a step's conditions while it waited.
type ConditionHistory struct {
	// Versions begins with [Step.DecidingVersion], and has the later versions that receive the event.
	Versions []TestedVersion
	// Registered counts all versions of the destination. A parked step remembers it, so that the
	// caller can tell when there is another one to test.
	Registered int
}

// versionsOf returns the versions that have the name dest, which are those that its step can run under.
func (h ConditionHistory) versionsOf(dest string) []TestedVersion {
	return slices.DeleteFunc(slices.Clone(h.Versions), func(v TestedVersion) bool { return v.Dest != dest })
}

func (h ConditionHistory) hasOnlyNotices() bool {
	return !slices.ContainsFunc(h.Versions, func(v TestedVersion) bool { return !v.Rules.IsNotice() })
}

// ConditionQuestion is why a step has parked with ReasonConditionChanged.
type ConditionQuestion struct {
	// Dest and Version identify the version that has reversed the verdict.
	Dest    string
	Version int
	// OldMakesCall is true if the old conditions make the call, and false if the new ones do.
	OldMakesCall bool
	// Registered is that of the [ConditionHistory].
	Registered int
}

// conditionQuestionFormat encodes a ConditionQuestion as a CodeArg. The store's queries rely on it.
const conditionQuestionFormat = "%s %d %t %d"

// ConditionQuestion returns the question of a step, or false if it has not parked with one.
func (t *Step) ConditionQuestion() (ConditionQuestion, bool) {
	var q ConditionQuestion
	if t.Code != ReasonConditionChanged {
		return q, false
	}
	_, err := fmt.Sscanf(t.CodeArg, conditionQuestionFormat, &q.Dest, &q.Version, &q.OldMakesCall, &q.Registered)
	return q, err == nil
}

// DecidingVersion returns the version with which the [ConditionHistory] of the step begins.
func (t *Step) DecidingVersion() int {
	if t.ConditionVersion != 0 {
		return t.ConditionVersion
	}
	return t.SpecVersion
}

// Upgrade is like Adopt, but leaves it to FollowConditions whether the new version's conditions
// apply.
func (a *Aggregate) Upgrade(env Env, id ID, dest string, version int, rules *Rules) bool {
	_, t := a.findStep(id, dest, Do)
	if t == nil {
		return false
	}
	deciding := t.DecidingVersion()
	if !a.Adopt(env, id, dest, version, rules) {
		return false
	}
	if deciding != version {
		t.ConditionVersion = deciding
	}
	return true
}

// IsAboutToTestConditions reports whether a claim of step t of s would now decide whether its call
// is made. The caller must call FollowConditions before such a claim, if the destination has a
// later version than [Step.DecidingVersion].
func (a *Aggregate) IsAboutToTestConditions(env Env, s *Saga, t *Step) bool {
	if t.Dir != Do || !s.isDue(t, env.Now) {
		return false
	}
	if t.InDoubt() {
		return t.Doubt == HistoryInDoubt
	}
	return t.State == Ready && a.mayStart(s, t) && a.GivenUpDependency(s, t) == nil
}

// CanTestConditions reports whether the calls that the conditions of another version read have
// ended, for step t of s. Until then, that version's verdict is unknown.
func (a *Aggregate) CanTestConditions(s *Saga, t *Step, rules *Rules) bool {
	if len(rules.ConditionsRead) == 0 {
		return true
	}
	adopted := *t
	adopted.Rules = rules
	return a.mayStart(s, &adopted)
}

// FollowConditions pins a step to the version under which it runs, and reports whether it may be
// claimed. Otherwise, the step has parked or ended.
func (a *Aggregate) FollowConditions(env Env, id ID, dest string, h ConditionHistory) (mayClaim bool) {
	s, t := a.findStep(id, dest, Do)
	if !t.InDoubt() && a.mustNotFollowNewConditions(h) {
		if !t.SentByOperator {
			t.release()
			t.Failure = Failure{}
			t.park(ReasonOtherDestinations, "the new conditions were chosen, but were written for other destinations than this order has")
			a.advance(env)
			return false
		}
		h = h.keepingOldConditions()
	}

	own := h.versionsOf(dest)
	latest := own[len(own)-1]
	hasOnlyNotices := h.hasOnlyNotices()
	verdict, unanswered := chosenVerdict(h.Versions)
	if t.InDoubt() {
		return hasOnlyNotices || a.followConditionsAfterLoss(env, t, own, verdict, unanswered != nil)
	}

	// Some steps follow the latest version without a choice:
	//
	//   - A notice needs no operator.
	//   - A step without a verdict waits or parks.
	//   - A call that may be owed is sent on an operator's word, or parks because its condition is
	//     false. Once there is a choice, that decides it like any other call.
	isOwed := s.mayBeOwed(t) && unanswered != nil
	if hasOnlyNotices || latest.Verdict == VerdictUnknown || isOwed {
		upgraded := a.Upgrade(env, id, dest, latest.Version, latest.Rules)
		if upgraded || hasOnlyNotices || verdict == VerdictUnknown {
			return true
		}
	}

	if unanswered != nil {
		t.parkWithQuestion(ConditionQuestion{unanswered.Dest, unanswered.Version, verdict == VerdictCall, h.Registered})
		a.advance(env)
		return false
	}
	for _, v := range slices.Backward(own) {
		if v.Verdict == verdict && (v.Version == t.SpecVersion || a.Upgrade(env, id, dest, v.Version, v.Rules)) {
			return true
		}
	}

	// No version that the step can run under has the chosen verdict, as after a rename.
	if verdict == VerdictNoCall {
		a.RecordUnsent(env, id, dest, Result{Outcome: OutcomeSkipped, Reason: "the new conditions are false"})
		return false
	}
	t.park(ReasonConditionFalse, "the new conditions make the call, but the step cannot use the file that has them")
	a.advance(env)
	return false
}

// chosenVerdict returns the verdict that follows from the operators' choices. If a version reverses
// it and lacks a choice, it returns that version too.
func chosenVerdict(versions []TestedVersion) (verdict Verdict, unanswered *TestedVersion) {
	previous := VerdictUnknown
	for i, v := range versions {
		if v.Verdict == VerdictUnknown || v.Verdict == previous {
			continue
		}
		previous = v.Verdict
		unanswered = nil
		switch {
		case verdict == VerdictUnknown, v.Choice == NewConditions:
			verdict = v.Verdict
		case v.Verdict != verdict && v.Choice == "":
			unanswered = &versions[i]
		}
	}
	return verdict, unanswered
}

// followConditionsAfterLoss is FollowConditions for a call that may have been sent in a lost
// period. Such a step keeps its version. It parks unless that version's verdict stands, because the
// call may have been sent or skipped under another, and an operator's choice may have been lost too.
func (a *Aggregate) followConditionsAfterLoss(env Env, t *Step, own []TestedVersion, verdict Verdict, isUnanswered bool) (mayClaim bool) {
	i := slices.IndexFunc(own, func(v TestedVersion) bool { return v.Version == t.SpecVersion })
	if i < 0 || own[i].Verdict == VerdictUnknown {
		return true
	}
	stands := own[i].Verdict == verdict && !isUnanswered
	isOnlyLookedUp := own[i].Verdict == VerdictCall && t.NextIsLookup(env)
	if stands || isOnlyLookedUp {
		return true
	}
	t.park(ReasonHistoryLost, "in doubt after a failover or restore, and a deployment has changed whether the call is made")
	a.advance(env)
	return false
}

func (t *Step) parkWithQuestion(q ConditionQuestion) {
	change := "makes the call, which was to be skipped"
	if q.OldMakesCall {
		change = "skips the call, which was to be made"
	}
	t.release()
	t.Failure = Failure{}
	t.park(ReasonConditionChanged, fmt.Sprintf("version %d of %s %s", q.Version, q.Dest, change))
	t.CodeArg = fmt.Sprintf(conditionQuestionFormat, q.Dest, q.Version, q.OldMakesCall, q.Registered)
}

// RetestConditions restarts a step that has parked with ReasonConditionChanged, and reports whether
// it did. Call it once the question has an answer, or the destination has another version. Unlike a
// retry, it leaves the call an ordinary one, whose rejection compensates the saga.
func (a *Aggregate) RetestConditions(env Env, id ID, dest string) bool {
	_, t := a.findStep(id, dest, Do)
	if t == nil || t.State != Parked || t.Code != ReasonConditionChanged {
		return false
	}
	t.restart(env)
	a.advance(env)
	return true
}
