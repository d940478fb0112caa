package saga

import (
	"cmp"
	"slices"
	"time"
)

// Aggregate is the state of one aggregate, loaded under its lock. Transitions modify it in place
// and buffer their emissions until TakeEmissions is called.
type Aggregate struct {
	Type string
	Key  string
	// Sagas is sorted by Version. At equal versions, creates come first and cancels last, and then
	// the ID decides.
	//
	// To avoid loading a long history or queue, the caller may omit sagas that the transition
	// neither reads nor changes. It must include:
	//
	//   - the sagas that the transition applies to
	//   - sagas that are being compensated, except for those that OmittedUndoSeq stands for
	//   - completed sagas that need attention or are reopened
	//   - sagas with an open conflict
	//   - for each destination, the first other saga whose step there is open and not superseded
	//   - all creates, if one is open, compensated or being ingested, or CancelLimit is set
	//   - for a transition that rejects a create or times it out, all sagas, because it undoes the
	//     lifecycle
	//   - for a transition that skips a call with Rules.ParkRejections because of its condition, all
	//     sagas if Policy.RemovedDestinations is not empty
	//   - for Ingest, the latest saga that has been sent to the destination under each of its
	//     names, which may supersede the event
	//   - for Ingest of a create, all sagas, because any of them may have left an effect
	//   - for Ingest, the completed sagas that have a step with RedoneAt
	//   - sagas that outlive their create
	//   - sagas with a given-up call, and then all sagas if a step may depend on an earlier event
	//   - for EarlierSuccess, all creates and the saga that it returns
	//   - for Cancel, MarkRepeat and operator actions, and if HasUndecidedCancel or MayRepayTwice is
	//     true for the above, all sagas
	Sagas []*Saga
	// SeqBase is greater than every Seq assigned so far. It is read from a database sequence under
	// the lock, and is zero if all sagas are loaded.
	SeqBase int64
	// OmittedUndoSeq is zero unless the caller has omitted sagas of the undo queue. None of them has
	// a higher [Saga.QueuedUndoSeq]. See undo_queue.go.
	OmittedUndoSeq int64
	// Rechecks are stored by the caller, which calls Advance after each of their polls. See
	// recheck.go.
	Rechecks []OpenRecheck
	// CancelLimit is the limit of the latest cancel, or zero. Events with a lower version are
	// canceled. CancelReason is its reason, which is never empty.
	CancelLimit  int64
	CancelReason string
	Policy       Policy

	emissions []Emission
}

// Policy holds the parts of a source's latest files that affect transitions or the status.
type Policy struct {
	// HasCreates reports whether the source has create events.
	HasCreates bool
	// KeepAfterPivot keeps an aggregate that is canceled after a pivot, instead of asking an
	// operator.
	KeepAfterPivot bool
	// PivotEvents lists the event types that have Rules.PivotEvent in the latest version of a
	// destination.
	PivotEvents []string
	// Subscribers holds the destinations that now receive each event type, except for notices.
	Subscribers map[string][]string
	// RemovedDestinations lists the destinations that were removed, and that no other one has
	// continued under a new name. It also has those whose follow-up, such as a refund, was removed.
	RemovedDestinations []string
	// UnreadDependencies lists the destinations in the Rules.AfterUnread of any version. It says only
	// which sagas must be loaded; see [Aggregate.MayRepayTwice].
	UnreadDependencies []string
}

// Saga tracks the execution of the plan for one event of an aggregate.
//
// An ordinary order uses only the first two groups of fields. Each other group belongs to one of
// the special cases in the package documentation, and is zero until that case occurs.
type Saga struct {
	// ID, EventType, Kind and Version are those of the event.
	ID        ID
	EventType string
	Kind      EventKind
	Version   int64
	State     State
	// Steps holds the do steps in plan order, followed by the undo steps in creation order.
	Steps []*Step
	// Revision counts the saga's published events, so that consumers can ignore stale ones.
	Revision int64
	// Attention is the reason the saga requires operator action, if any.
	Attention string

	// Compensation.

	// FailingSince is when the saga became FAILING, or zero if it has not.
	FailingSince Instant
	// Reason is the reason for compensation.
	Reason string
	// Cause is the destination whose rejection or missing callback triggered compensation. It is
	// empty otherwise, including for a cancel, an operator action, or a timeout that a poll has
	// confirmed.
	Cause string
	// CancelLimit is the limit of the service's cancel that compensated the saga, or zero.
	CancelLimit int64
	// CanceledByOperator is set if an operator's cancel compensated the saga.
	CanceledByOperator bool
	// FailedWithCreate is set if the saga is compensated because it follows a create that was
	// rejected, timed out or was compensated by an operator. It is not set if that create was
	// canceled.
	FailedWithCreate bool

	// Pivots. Only the first saga of a lifecycle has these fields.

	// PendingDecision is the reason for a cancel that follows a pivot and awaits an operator's
	// decision.
	PendingDecision string
	// PivotCancelLimit is the [CancelLimit] of the latest cancel that followed a pivot, if that was
	// the service's. PivotCancelByOperator is set if it was an operator's. Both remain after the
	// decision.
	PivotCancelLimit      int64
	PivotCancelByOperator bool
	// CanceledBeforePivotDue is set if the service wrote a cancel while a delay still held back the
	// lifecycle's pivot.
	CanceledBeforePivotDue bool

	// Pending results.

	// TimedOut is set if the timeout of one of the saga's pending steps triggered compensation.
	TimedOut bool

	// Events that outlive their create.

	// OutlivesCreate is set if the aggregate's create was undone, and the saga was not compensated
	// with it. It is not set for the cancel itself, or for the notices that follow it.
	//
	// The flag is stored, because each transition would otherwise park again what an operator has
	// just retried.
	OutlivesCreate bool

	// Lost history.

	// LostFrom and LostUntil bound a period for which the saga store lost data. An undo created now
	// may already have been sent in that period.
	LostFrom, LostUntil Instant
}

// Env is the external state that transitions read.
type Env struct {
	// Now is the current database time.
	Now Instant
	// Connection is that with which a claimed step would be sent. Only Claim reads it.
	Connection Connection
	// Jitter returns a random duration up to atMost. If nil, no jitter is applied.
	Jitter func(atMost time.Duration) time.Duration
	// OnHold reports whether the compensation that do step t would cause is on hold because too
	// many sagas are failing. It is called once for each rejection of a running saga, which may
	// itself exceed the step's HoldPolicy. If nil, nothing is on hold.
	OnHold func(t *Step) bool
	// Reported returns the outcome of the delivered result that contradicts a step, or zero if it
	// is unknown. It affects only the text of Saga.Attention, and may be nil.
	Reported func(id ID, dest string, dir Direction) Outcome
	// Paused reports whether claims for dest are paused. If nil, nothing is paused.
	Paused func(dest string) bool
	// Backlogged reports whether the consumer of dest has deliberately stopped reading, so that its
	// EXPECTED steps are not overdue. If nil, none has.
	Backlogged func(dest string) bool
	// Restoring is set while a recovery ingests events whose results Restore has yet to apply.
	Restoring bool
}

func (e Env) isOnHold(t *Step) bool { return e.OnHold != nil && e.OnHold(t) }

func (e Env) backlogged(dest string) bool { return e.Backlogged != nil && e.Backlogged(dest) }

func (e Env) paused(dest string) bool { return e.Paused != nil && e.Paused(dest) }

// Clone returns a copy that is suitable for a dry run of a transition.
func (a *Aggregate) Clone() *Aggregate {
	c := *a
	c.emissions = nil
	c.Sagas = make([]*Saga, len(a.Sagas))
	for i, s := range a.Sagas {
		clone := s.snapshot()
		c.Sagas[i] = &clone
	}
	return &c
}

// Find returns the saga with the given ID, or nil.
func (a *Aggregate) Find(id ID) *Saga {
	for _, s := range a.Sagas {
		if s.ID == id {
			return s
		}
	}
	return nil
}

// Step returns the step with the given destination and direction, or nil.
func (s *Saga) Step(dest string, dir Direction) *Step {
	for _, t := range s.Steps {
		if t.Dir == dir && t.Dest == dest {
			return t
		}
	}
	return nil
}

// insert adds a saga in order.
func (a *Aggregate) insert(s *Saga) {
	i, _ := slices.BinarySearchFunc(a.Sagas, s, compareSagas)
	a.Sagas = slices.Insert(a.Sagas, i, s)
}

func compareSagas(x, y *Saga) int {
	if x.Version != y.Version {
		return cmp.Compare(x.Version, y.Version)
	}
	return cmp.Or(cmp.Compare(x.rankInVersion(), y.rankInVersion()), slices.Compare(x.ID[:], y.ID[:]))
}

// rankInVersion orders the events that share a version, as when one transaction places an order and
// edits it.
//
// A cancel comes last, so that it covers its own version. Otherwise, a service that does not raise
// the version for a cancel would leave its customer charged.
func (s *Saga) rankInVersion() int {
	switch {
	case s.isAttempt():
		return 0
	case s.Kind == Canceling:
		return 2
	}
	return 1
}

// isAttempt reports whether the saga's event is a create that is not a repeat.
func (s *Saga) isAttempt() bool { return s.Kind == Create || s.Kind == ExtraCreate }

// Sort sorts Sagas into the order that transitions rely on.
func (a *Aggregate) Sort() { slices.SortFunc(a.Sagas, compareSagas) }

// Reopened reports whether the saga is completed but has an unfinished step from Join, Resend or
// Redo.
func (s *Saga) Reopened() bool {
	return s.State == Completed && slices.ContainsFunc(s.Steps, func(t *Step) bool { return !t.State.Terminal() })
}

// Unfinished reports whether the saga has work left for Ebb or for an operator.
func (s *Saga) Unfinished() bool { return s.State.Open() || s.Attention != "" || s.Reopened() }

// undoOf returns the step that undoes the latest success of the do step, nil if there is none yet.
func (s *Saga) undoOf(t *Step) *Step {
	if u := s.Step(t.Dest, Undo); u != nil && u.Seq == t.Seq && t.Seq != 0 {
		return u
	}
	return nil
}

// nextSeq returns the next position in the completion order. The aggregate lock guarantees
// uniqueness.
func (a *Aggregate) nextSeq() int64 {
	highest := a.SeqBase
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			highest = max(highest, t.Seq)
		}
	}
	return highest + 1
}

// before reports whether x comes before y in the aggregate's order of events.
func before(x, y *Saga) bool { return compareSagas(x, y) < 0 }

func (a *Aggregate) findStep(id ID, dest string, dir Direction) (*Saga, *Step) {
	s := a.Find(id)
	if s == nil {
		return nil, nil
	}
	return s, s.Step(dest, dir)
}

// isForward reports whether the saga is running or completed.
func (s *Saga) isForward() bool { return s.State == Running || s.State == Completed }

// hasStarted reports whether a step of the saga has been claimed or has succeeded.
func (s *Saga) hasStarted() bool {
	return slices.ContainsFunc(s.Steps, func(t *Step) bool { return t.Epoch > 0 || t.State == Succeeded })
}

func (a *Aggregate) sagasOfKind(kind EventKind) []*Saga {
	return slices.DeleteFunc(slices.Clone(a.Sagas), func(s *Saga) bool { return s.Kind != kind })
}
