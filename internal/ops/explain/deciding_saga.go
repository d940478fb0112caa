package explain

import (
	"cmp"
	"slices"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// orderStatus returns the status of an aggregate that consists of the given sagas.
func orderStatus(sagas []sagastore.SagaView) wording.Status {
	latest := sagas[len(sagas)-1]
	a := saga.Aggregate{Policy: latest.Aggregate.Policy}
	for _, v := range sagas {
		a.Sagas = append(a.Sagas, v.Saga)
	}
	return a.Status(latest.Env)
}

// DecidingSaga returns the saga that best explains an aggregate's status, as [saga.Aggregate.Status] defines it. The
// sagas must be in their aggregate's order, and there must be at least one.
func DecidingSaga(sagas []sagastore.SagaView) *sagastore.SagaView {
	status := orderStatus(sagas)
	hasStatus := func(v sagastore.SagaView) bool { return StatusOf(v) == status }
	var found *sagastore.SagaView
	switch status {
	case wording.NeedsAction:
		found = firstSaga(sagas, func(v sagastore.SagaView) bool { return hasStatus(v) && !isSurplus(v) })
		found = cmp.Or(found, firstSaga(sagas, hasStatus))
	case wording.Waiting: // a reminder that sleeps for days must not hide a later event's failing call
		found = firstSaga(sagas, func(v sagastore.SagaView) bool { return hasStatus(v) && !isOnlyAsleep(v) })
		found = cmp.Or(found, firstSaga(sagas, hasStatus))
	case wording.InProgress, wording.PartlyCompleted:
		found = firstSaga(sagas, hasStatus)
	case wording.PartlyUndone:
		found = cmp.Or(firstSaga(sagas, hasStatus), firstSaga(sagas, sagastore.SagaView.HasEffectWithoutCreate))
	case wording.ChangeUndone:
		found = lastSaga(sagas, hasStatus)
	case wording.Undone:
		found = cmp.Or(CreateOf(sagas[len(sagas)-1], sagas), lastSaga(sagas, hasStatus))
	case wording.Completed:
		found = cmp.Or(firstSaga(sagas, hasRemainingEffect), latestOfStandingLifecycle(sagas))
	}
	return cmp.Or(found, &sagas[len(sagas)-1])
}

func isOnlyAsleep(v sagastore.SagaView) bool {
	t := MostUrgentStep(v.Steps)
	return t != nil && t.Asleep
}

func hasRemainingEffect(v sagastore.SagaView) bool { return len(v.RemainingEffects()) > 0 }

// latestOfStandingLifecycle returns the latest saga whose create has not been undone, or nil. It ignores surplus ones.
func latestOfStandingLifecycle(sagas []sagastore.SagaView) *sagastore.SagaView {
	return lastSaga(sagas, func(v sagastore.SagaView) bool {
		create := CreateOf(v, sagas)
		return !isSurplus(v) && (create == nil || !IsUndoing(*create))
	})
}

// CreateOf returns the latest create saga up to and including v, or nil.
func CreateOf(v sagastore.SagaView, sagas []sagastore.SagaView) *sagastore.SagaView {
	return lastSaga(sagas, func(s sagastore.SagaView) bool { return s.Kind == saga.Create && s.Version <= v.Version })
}

// firstSaga returns the first saga that matches, or nil.
func firstSaga(sagas []sagastore.SagaView, match func(sagastore.SagaView) bool) *sagastore.SagaView {
	if i := slices.IndexFunc(sagas, match); i >= 0 {
		return &sagas[i]
	}
	return nil
}

// lastSaga returns the last saga that matches, or nil.
func lastSaga(sagas []sagastore.SagaView, match func(sagastore.SagaView) bool) *sagastore.SagaView {
	for i, v := range slices.Backward(sagas) {
		if match(v) {
			return &sagas[i]
		}
	}
	return nil
}
