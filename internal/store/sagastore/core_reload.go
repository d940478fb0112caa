package sagastore

import (
	"errors"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
)

// incompleteLoadError means that the transitions have turned out to need sagas that were not loaded. Nothing was written.
type incompleteLoadError struct{ missing []loadScope }

func (*incompleteLoadError) Error() string { return "a transition needs the rest of its aggregate" }

// checkLoad returns an *incompleteLoadError if the transitions needed sagas that were not loaded.
func (u *unitOfWork) checkLoad() error {
	var missing []loadScope
	for k, from := range u.loadedFrom {
		l := u.aggs[k]
		if from != wholeHistory && slices.ContainsFunc(l.agg.Sagas, l.needsWholeHistory) {
			missing = append(missing, loadScope{key: k, from: wholeHistory})
		}
	}
	if missing == nil {
		return nil
	}
	return &incompleteLoadError{missing}
}

// needsWholeHistory reports whether s has changed in a way that may affect, or depend on, any other saga of its aggregate.
func (l *loaded) needsWholeHistory(s *saga.Saga) bool {
	was, _ := l.snapshot(s.ID)

	// A create that is rejected or times out is undone with its lifecycle.
	hasFailed := s.Cause != "" && was.head.Cause == "" || s.TimedOut && !was.head.TimedOut
	if s.Kind == saga.Create && hasFailed {
		return true
	}

	// A false condition may overlook a call to a removed destination, in any event.
	isNewlySkipped := func(t *saga.Step) bool {
		wasSkipped := func(old saga.Step) bool { return old.Dest == t.Dest && old.Code == saga.ReasonSkippedByCondition }
		return t.Rules.ParkRejections && t.Code == saga.ReasonSkippedByCondition && !slices.ContainsFunc(was.steps, wasSkipped)
	}
	return len(l.agg.Policy.RemovedDestinations) > 0 && slices.ContainsFunc(s.Steps, isNewlySkipped)
}

// reloading runs a transaction, and repeats it with additional scopes while its load is incomplete.
// That is rare, so this costs less than loading the whole queue for each attempt of a create.
func reloading(run func(additional []loadScope) error) error {
	var additional []loadScope
	for {
		err := run(additional)
		incomplete, ok := errors.AsType[*incompleteLoadError](err)
		if !ok {
			return err
		}
		additional = append(additional, incomplete.missing...)
	}
}
