package saga

import (
	"cmp"
	"errors"
	"slices"
)

// The rule "once" makes all rows of a type the same event, without saying anything about the rows
// themselves. A later row is therefore a [Repeat] only if nothing suggests that the service had a
// reason to write a new event. Otherwise it is uncompared, and an operator decides.
//
// The rule compares across the whole aggregate, because a late copy from an earlier attempt would
// otherwise charge twice.

// The results of DoubtOnce.
var (
	errOnceInOtherAttempt = errors.New("unique_by is once, but the earlier event of this type belongs to another create; " +
		"a rule such as $.attemptId avoids this question")
	errOnceAfterUndo = errors.New("unique_by is once, but the earlier event of this type was undone; " +
		"a rule that reads an ID of the event avoids this question")
	errOnceNewAttempt = errors.New("unique_by is once, but no earlier create stands, and this one has another payload; " +
		"a rule such as $.attemptId avoids this question")
	errOnceAfterUndecoded = errors.New("unique_by is once, but the earlier event of this type could not be decoded, " +
		"so this one may correct it")
)

// Likeness is how the payload of a stored event compares with that of another row.
type Likeness uint8

// Likeness values.
const (
	OtherPayload     Likeness = iota // the payloads differ, or one was erased or cannot be read
	SamePayload                      // the payloads are equal
	UndecodedPayload                 // the stored event is still undecoded, and its bytes differ
)

// ComparePayloads returns the likeness of a stored event to a row of the same type.
type ComparePayloads func(stored, row ID) Likeness

// DoubtOnce returns why an event may be new, although its type is declared to happen once and an
// earlier row has that type. It returns nil if the event is a [Repeat]. The aggregate must hold all
// creates, and all events of that type.
func (a *Aggregate) DoubtOnce(ev Event, compare ComparePayloads) error {
	if ev.Kind == Create {
		return a.doubtOnceCreate(ev, compare)
	}
	original := a.originalInAttempt(ev)
	if original != nil && compare(original.ID, ev.ID) == UndecodedPayload {
		return errOnceAfterUndecoded
	}
	return a.doubtOnceChange(original)
}

// doubtOnceCreate treats a create as a repeat if an earlier create has the same payload or still
// stands.
//
// For example, a card is declined, and the customer enters another. Ignoring that row would lose the
// order. But it may also be a copy with a new timestamp, and the customer may have left.
func (a *Aggregate) doubtOnceCreate(ev Event, compare ComparePayloads) error {
	var doubt error
	for _, s := range a.Sagas {
		if !s.mayBeOriginalOf(ev) {
			continue
		}
		switch likeness := compare(s.ID, ev.ID); {
		case likeness == SamePayload:
			return nil
		case likeness == UndecodedPayload:
			doubt = errOnceAfterUndecoded
		case s.isForward() && !s.isUncompared():
			return nil
		}
	}
	return cmp.Or(doubt, errOnceNewAttempt)
}

// doubtOnceChange takes the result of originalInAttempt for an event other than a create.
//
// For example, an order is placed, declined and confirmed, and then placed and confirmed again. The
// second confirmation may be meant for the second attempt, which would lack its label if the row
// were ignored. But it may also be a late copy of the first, and sending that could charge twice.
func (a *Aggregate) doubtOnceChange(original *Saga) error {
	if original == nil {
		return errOnceInOtherAttempt
	}

	// The service may have written the event again to make up for one that was rejected.
	create := a.createOf(original)
	if !original.isForward() && create != nil && create.isForward() {
		return errOnceAfterUndo
	}
	return nil
}

// originalInAttempt returns the latest saga that has the type and the attempt of ev, or nil.
func (a *Aggregate) originalInAttempt(ev Event) *Saga {
	attempt := a.attemptOf(&Saga{ID: ev.ID, Kind: Change, Version: ev.Version})
	for _, s := range slices.Backward(a.Sagas) {
		if s.mayBeOriginalOf(ev) && a.attemptOf(s) == attempt {
			return s
		}
	}
	return nil
}

func (s *Saga) mayBeOriginalOf(ev Event) bool {
	return s.ID != ev.ID && s.EventType == ev.Type && s.Kind != Repeat
}

// attemptOf is like createOf, but may return an extra create.
func (a *Aggregate) attemptOf(s *Saga) *Saga {
	for _, c := range slices.Backward(a.Sagas) {
		if c.isAttempt() && !before(s, c) {
			return c
		}
	}
	return nil
}

// HasAttemptFrom reports whether a create has the given version or a later one. If that is the
// limit of a cancel, another cancel of the same type may be meant for this create.
func (a *Aggregate) HasAttemptFrom(version int64) bool {
	return slices.ContainsFunc(a.Sagas, func(s *Saga) bool { return s.isAttempt() && s.Version >= version })
}

// DoubtRepeatsAfter is for a create that has just been ingested, possibly after events that follow
// it. One of those may have been taken for the repeat of an earlier attempt's event. It then parks,
// as it would have if the create had arrived in time. isOnce reports whether an event type is that
// of a change with the rule "once".
func (a *Aggregate) DoubtRepeatsAfter(env Env, createID ID, isOnce func(eventType string) bool) {
	create := a.Find(createID)
	if create == nil || !create.isAttempt() || !create.isForward() {
		return
	}
	for _, s := range a.sagasOfKind(Repeat) {
		if !isOnce(s.EventType) || a.attemptOf(s) != create {
			continue
		}
		original := a.originalInAttempt(Event{ID: s.ID, Type: s.EventType, Version: s.Version})
		if doubt := a.doubtOnceChange(original); doubt != nil {
			a.reopenRepeat(env, s, Change, doubt)
		}
	}
}

// RepeatsLeftBy returns the repeats of an undone create that may have been meant to take its place.
// It leaves out those that a cancel covers, and those after which the order has made calls.
func (a *Aggregate) RepeatsLeftBy(create *Saga) []*Saga {
	if create.Kind != Create || create.isForward() || create.CanceledByOperator {
		return nil
	}
	var repeats []*Saga
	for _, s := range a.lifecycleOf(create) {
		switch {
		case s.hasStarted():
			repeats = nil
		case s.Kind == Repeat && s.EventType == create.EventType && !s.precedesCancel(a.CancelLimit):
			repeats = append(repeats, s)
		}
	}
	return repeats
}

// DoubtRepeatsLeftBy is for a create with the rule "once" whose compensation has just begun. A row
// that was taken for its repeat parks, if it would have on arriving now. For example, the customer
// has entered a second card while the first was pending.
func (a *Aggregate) DoubtRepeatsLeftBy(env Env, create *Saga, compare ComparePayloads) {
	for _, s := range a.RepeatsLeftBy(create) {
		if doubt := a.doubtOnceCreate(Event{ID: s.ID, Type: s.EventType}, compare); doubt != nil {
			a.reopenRepeat(env, s, Create, doubt)
		}
	}
}

// reopenRepeat turns a repeat into an uncompared event of the given kind.
func (a *Aggregate) reopenRepeat(env Env, s *Saga, kind EventKind, doubt error) {
	s.Kind = kind
	s.State = Running
	for _, t := range s.Steps {
		t.Resolution = ""
		t.park(ReasonUncompared, doubt.Error())
	}
	a.Sort() // a create precedes the events with its version
	a.advance(env)
}
