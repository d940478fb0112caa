package sagastore

import (
	"errors"

	"github.com/ebbline/ebb/internal/saga"
)

// incompleteLoadError means that a transaction rejected a create without having loaded the sagas
// that follow it, which the rejection compensates too. Nothing was written.
type incompleteLoadError struct{ missing []loadScope }

func (*incompleteLoadError) Error() string { return "a create was rejected without its later sagas" }

// checkLoad returns an *incompleteLoadError if the transitions needed sagas that were not loaded.
func (u *unitOfWork) checkLoad() error {
	var missing []loadScope
	for k, from := range u.loadedFrom {
		l := u.aggs[k]
		for _, s := range l.agg.Sagas {
			was, _ := l.snapshot(s.ID)
			if s.Kind == saga.Create && from != wholeHistory && (s.Cause != "" && was.head.Cause == "" || s.TimedOut && !was.head.TimedOut) {
				missing = append(missing, loadScope{key: k, from: wholeHistory})
			}
		}
	}
	if missing == nil {
		return nil
	}
	return &incompleteLoadError{missing}
}

// reloading runs a transaction, and repeats it with additional scopes while its load is incomplete.
// Rejections are rare, so this costs less than loading the whole queue for each attempt of a create.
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
