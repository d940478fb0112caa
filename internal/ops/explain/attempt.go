package explain

import (
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// HandlerResult says how an attempt of a Go handler ended, such as "rejected by the handler". It takes the place of
// an HTTP status. The attempt's Error tells an error, a timeout and a panic apart, which all leave the outcome unknown.
func HandlerResult(a sagastore.AttemptView) string {
	switch {
	case a.Outcome == saga.OutcomeSucceeded.String():
		return "succeeded"
	case !a.Sent:
		return "not sent"
	case a.Outcome == saga.OutcomeRejected.String():
		return "rejected by the handler"
	case a.Outcome == saga.OutcomePending.String():
		return "result pending"
	case a.Outcome == saga.OutcomeNotFound.String():
		return "nothing found"
	case a.Outcome == saga.OutcomeRetry.String():
		return "retry requested"
	case a.Outcome == saga.OutcomeMisconfigured.String():
		return "misconfigured"
	case a.Outcome == saga.OutcomeAbort.String() && a.Status != 0:
		return "abort accepted"
	case a.Outcome == saga.OutcomeAbort.String():
		return "abort failed"
	case a.Queried:
		return "check inconclusive"
	}
	return "outcome unknown"
}
