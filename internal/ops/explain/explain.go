package explain

import (
	"slices"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// NeedsAttention reports whether a saga or one of its steps requires operator action.
func NeedsAttention(v sagastore.SagaView) bool {
	return v.Attention != "" || slices.ContainsFunc(v.Steps, IsParked)
}

// IsParked reports whether a step waits for an operator.
func IsParked(t sagastore.StepView) bool { return t.State == saga.Parked }

// Surroundings is everything that explanations depend on besides the sagas.
type Surroundings struct {
	Words  Vocabulary
	Stalls []Stall
	// Sources is needed only if a saga requires operator action.
	Sources sources.Set
	// StoredActions holds each saga's actions that depend on stored responses, such as its [ConflictActions].
	StoredActions map[saga.ID][]AvailableAction
	// MissingUndoValues holds, for each saga and destination, the value whose absence keeps a parked undo from being built.
	MissingUndoValues map[saga.ID]map[string]string
	// NoCompensator is true if no process is running to compensate a FAILING saga.
	NoCompensator bool
}

// Annotate gives sagas and their steps a headline, and the unfinished ones a suggested command.
func (around Surroundings) Annotate(sagas []sagastore.SagaView) {
	for i, v := range sagas {
		x := explainer{Surroundings: around, saga: v}
		if NeedsAttention(v) || v.LacksCall() || slices.ContainsFunc(v.Steps, hasResultToRecord) {
			x.actions = AllowedActions(v, around.Words.Labels, around.StoredActions[v.ID])
			x.strandedCalls = v.Aggregate.StrandedCalls()
		}
		for j := range v.Steps {
			x.annotateStep(&v.Steps[j])
		}
		x.annotateSaga(&sagas[i])
	}
}

// explainer gathers the facts about a saga and its steps, and suggests commands for them.
type explainer struct {
	Surroundings
	saga sagastore.SagaView

	// These are set only if an operator has something to decide or record.
	actions       []AvailableAction
	strandedCalls []saga.StrandedCall
}

// annotateSaga sets the headline and the suggested command of a saga whose steps are annotated.
func (x *explainer) annotateSaga(v *sagastore.SagaView) {
	v.Headline = sagaFacts{SagaView: *v, labels: x.Words.Labels, noCompensator: x.NoCompensator}.describe()
	if !v.Unfinished() {
		if givenUp := DecidingStep(*v); givenUp != nil {
			v.Next = givenUp.Next
		} else if i := slices.IndexFunc(v.Steps, hasResultToRecord); i >= 0 {
			v.Next = v.Steps[i].Next
		}
		return
	}
	v.Waits = v.Headline.String()
	t := MostUrgentStep(v.Steps)
	switch {
	case v.AwaitsDecision():
		v.Next.Fix = x.decisionAdvice()
	case t != nil:
		v.Next = t.Next
	case v.State == saga.Failing && x.NoCompensator:
		v.Next.Fix = StartHint(heartbeat.Compensator)
	}
}

// annotateStep sets the status, the headline and the suggested commands of a step.
func (x *explainer) annotateStep(t *sagastore.StepView) {
	t.Failure = x.Words.Mask(t.Failure, t.Dest, t.SpecVersion)
	t.Error = ErrorOf(t.Failure)
	f := x.factsOf(*t)
	t.Status, t.Headline = f.describe()
	t.Headline.Effect = effectOf(*t, x.saga, f.labels)
	t.MoneyHeld = moneyHeld(*t, x.saga, f.labels)
	if t.State.Terminal() && !t.HasConflict() {
		switch {
		case hasResultToRecord(*t):
			t.Next.Fix = x.leftPendingAdvice(*t)
		case t.Lacking:
			t.Next.Fix = x.givenUpAdvice(*t)
		}
		return
	}
	t.Waits = t.Headline.String()
	t.Next.Fix = x.stepAdvice(f)
	retrying := t.Status == wording.Waiting && !t.Pending() && t.Failure != (saga.Failure{})
	t.Paused = f.stall != nil && f.stall.Kind == Paused
	if retrying && !t.Paused && t.Due != 0 {
		t.NextTry = new(t.Due.Time())
	}
	if IsParked(*t) || t.Asleep {
		t.Blocks = blockedEvent(x.saga, *t)
	}
	if IsParked(*t) {
		t.NextIsRetry = x.retriesGroup(*t)
		t.NextForAll = x.groupAdvice(*t)
	}
}

func (x *explainer) factsOf(t sagastore.StepView) stepFacts {
	now := x.saga.Env.Now
	f := stepFacts{StepView: t, labels: x.Words.Labels[t.Dest], now: now.Time(), stall: x.stallOf(t)}
	f.nextIsLookup = t.State == saga.Resolving && t.Rules.HasLookup(t.Dir)
	f.missingUndoValue = x.missingUndoValue(t)
	f.ownEventUndone = x.saga.AsksAboutOwnCall(t.Step)
	f.nextIsAbort = x.saga.NextIsAbort(t.Step)
	f.overdue = t.State == saga.Expected && x.saga.Attention != "" && t.ExpectBy != 0 && t.ExpectBy <= now
	if t.State == saga.Waiting {
		f.blocker = blockerOf(x.saga, t)
	}
	if t.State == saga.Waiting && x.saga.Attention != "" {
		f.overdueRecheck = x.saga.Aggregate.OverdueRecheck(x.saga.Saga, t.Step)
	}
	return f
}

// missingUndoValue describes the value whose absence keeps an undo step from being built, or returns "".
func (x *explainer) missingUndoValue(t sagastore.StepView) string {
	if !isUndo(t) {
		return ""
	}
	return x.MissingUndoValues[x.saga.ID][t.Dest]
}

// stallOf returns the reason why calls to the step's destination are stalled, or nil if they are not.
func (x *explainer) stallOf(t sagastore.StepView) *Stall {
	for i, d := range x.Stalls {
		if d.Destination == t.Dest && (d.Direction == "" || d.Direction == t.Dir.String()) {
			return &x.Stalls[i]
		}
	}
	return nil
}
