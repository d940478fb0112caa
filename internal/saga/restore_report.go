package saga

// Reflects reports whether the aggregate contains a published step result, or a later one.
func (a *Aggregate) Reflects(p PublishedStep) bool {
	_, t := a.findStep(p.Saga, p.Dest, p.Direction())
	return t != nil && (t.Since > p.Since || t.State == Succeeded || p.Kind == StepFailed && t.State.Terminal())
}

// ManualStep is a step that requires operator action, now or once it is unblocked.
type ManualStep struct {
	Saga ID
	Dest string
	Dir  Direction
	// IfCanceled marks an undo that is needed only if the saga is compensated later.
	IfCanceled bool
	Reason     string
}

// ManualSteps returns the steps of a restored aggregate that are parked or will park, including
// undo steps that have not been created yet. The answer for one call may end the doubt of those
// that run after it.
func (a *Aggregate) ManualSteps(env Env) []ManualStep {
	var out []ManualStep
	for _, s := range a.Sagas {
		for _, t := range s.Steps {
			if reason := a.willPark(env, s, t); reason != "" {
				out = append(out, ManualStep{Saga: s.ID, Dest: t.Dest, Dir: t.Dir, Reason: reason})
			}
			if reason := s.undoWillPark(env, t); reason != "" {
				out = append(out, ManualStep{Saga: s.ID, Dest: t.Dest, Dir: Undo, IfCanceled: s.isForward(), Reason: reason})
			}
		}
	}
	return out
}

// willPark returns why step t of s cannot proceed without an operator, or "".
func (a *Aggregate) willPark(env Env, s *Saga, t *Step) string {
	switch {
	case t.State.Terminal(), t.InDoubt() && !s.needsResult(t):
		return ""
	case a.isUnwanted(s, t) && !t.Rules.HasLookup(Do):
		return reasonUnwanted
	}
	return t.willPark(env)
}

// willPark returns why the step cannot proceed without an operator, or "".
func (t *Step) willPark(env Env) string {
	switch {
	case t.State == Parked:
		return t.Reason
	case !t.InDoubt() || t.Rules.HasLookup(t.Dir):
		return ""
	case !t.Rules.canResend(t.Dir):
		return "may have been sent before the failover or restore; the destination is not idempotent and has no lookup"
	case t.keyExpired(env):
		return "may have been sent before the failover or restore, and its idempotency key has expired"
	}
	return ""
}

// undoWillPark is willPark for the undo step that createUndos would create for t.
func (s *Saga) undoWillPark(env Env, t *Step) string {
	switch {
	case t.Dir != Do || !t.needsUndo() || s.undoOf(t) != nil || t.UndoMode == UndoNone:
		return ""
	case t.UndoMode.parkReason() != "":
		return t.UndoMode.parkReason()
	}
	undo := Step{Dir: Undo, Rules: t.Rules}
	s.markNewUndoInDoubt(&undo, t)
	return undo.willPark(env)
}
