package inspect

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/apierror"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

const (
	callWindow  = 1000 // number of calls that RecentCalls summarizes
	listedCalls = 20   // number of calls that it lists
)

// Calls summarizes a destination's latest 1,000 calls, including undos, polls and lookups.
type Calls struct {
	Count int `json:"count"`
	// Since is when the oldest of them finished. It is zero if there are none.
	Since time.Time `json:"since,omitzero"`
	// Rejected counts definitive rejections. Errors counts the calls that neither succeeded, were
	// rejected nor are pending, such as timeouts and responses that match no rule.
	Errors   int `json:"errors"`
	Rejected int `json:"rejected"`
	// ConsecutiveErrors counts the errors since the last call that was not one. An open circuit
	// breaker allows few calls, so an outage barely raises Errors.
	ConsecutiveErrors int `json:"consecutiveErrors"`
	// Latency covers the calls that were sent. It is nil if there are none.
	Latency *Latency `json:"latency,omitempty"`
	// Latest lists up to 20 of the calls, latest first.
	Latest []RecentCall `json:"latest"`
}

// RecentCall is a finished call to a destination.
type RecentCall struct {
	Saga        string    `json:"sagaId"`
	Aggregate   string    `json:"source"`
	AggregateID string    `json:"aggregateId"`
	Direction   string    `json:"direction"`
	Queried     bool      `json:"queried,omitempty"` // a poll, lookup or abort
	Outcome     string    `json:"outcome"`
	Status      int       `json:"status,omitempty"` // HTTP status, or 0 if there was no response
	FinishedAt  time.Time `json:"finishedAt"`
	Seconds     float64   `json:"durationSeconds"`
	// Error is the API's own error from the masked response, or else the transport error.
	Error string `json:"error,omitempty"`

	id    saga.ID
	epoch int64
	sent  bool
}

// The groups of calls that RecentCalls can list.
const (
	CallErrors     = "errors"
	CallRejections = "rejected"
)

// group returns CallErrors, CallRejections or "".
func (c RecentCall) group() string {
	switch c.Outcome {
	case saga.OutcomeSucceeded.String(), saga.OutcomePending.String(), saga.OutcomeNotFound.String():
		return ""
	case saga.OutcomeRejected.String():
		return CallRejections
	}
	return CallErrors
}

// recentCallsSQL has one branch per partial index. Delivered and restored results are not calls.
const (
	callsTo = `(SELECT saga_id, direction, epoch, queried, sent, outcome, status, recorded_at, duration_us
	FROM ebb.calls WHERE destination = $1 AND NOT delivered AND worker <> 'recovered' AND `
	latestCalls    = " ORDER BY recorded_at DESC LIMIT $2)"
	recentCallsSQL = `SELECT saga_id, direction, epoch, queried, sent, outcome, status, recorded_at, duration_us / 1e6::float FROM (` +
		callsTo + "direction = 'do' AND outcome = 'SUCCEEDED' AND settled" + latestCalls + " UNION ALL " +
		callsTo + "direction = 'undo' AND outcome = 'SUCCEEDED' AND settled" + latestCalls + " UNION ALL " +
		callsTo + "NOT (outcome = 'SUCCEEDED' AND settled) AND outcome <> 'SKIPPED'" + latestCalls +
		latestCalls + " c ORDER BY recorded_at DESC"
)

// RecentCalls returns a destination's latest calls. If only is CallErrors or CallRejections, it
// lists only those calls, but still summarizes all. It returns ErrInvalidFilter for any other
// nonempty value.
func RecentCalls(ctx context.Context, cfg StatusConfig, destination, only string) (Calls, error) {
	if only != "" && only != CallErrors && only != CallRejections {
		return Calls{}, fmt.Errorf("%w: unknown group of calls %q; use %s or %s", ErrInvalidFilter, only, CallErrors, CallRejections)
	}
	rows, _ := cfg.Pool.Query(ctx, recentCallsSQL, destination, callWindow) // CollectRows returns the error
	calls, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (c RecentCall, err error) {
		err = row.Scan((*[16]byte)(&c.id), &c.Direction, &c.epoch, &c.Queried, &c.sent, &c.Outcome, &c.Status, &c.FinishedAt, &c.Seconds)
		c.Saga = c.id.String()
		c.FinishedAt = c.FinishedAt.UTC()
		return c, err
	})
	if err != nil {
		return Calls{}, fmt.Errorf("read recent calls: %w", err)
	}
	out := Calls{Count: len(calls), Latest: []RecentCall{}}
	var seconds []float64
	for i, c := range calls {
		out.Since = c.FinishedAt
		switch c.group() {
		case CallErrors:
			out.Errors++
			if out.Errors == i+1 {
				out.ConsecutiveErrors++
			}
		case CallRejections:
			out.Rejected++
		}
		if c.sent {
			seconds = append(seconds, c.Seconds)
		}
		if len(out.Latest) < listedCalls && (only == "" || only == c.group()) {
			out.Latest = append(out.Latest, c)
		}
	}
	out.Latency = latencyOf(seconds)
	return out, describeCalls(ctx, cfg, destination, out.Latest)
}

// describeCalls sets the aggregate and error of each call. The aggregate remains empty if retention
// has deleted the saga.
func describeCalls(ctx context.Context, cfg StatusConfig, destination string, calls []RecentCall) error {
	var ids, failed []saga.ID
	for _, c := range calls {
		ids = append(ids, c.id)
		if c.group() != "" && !slices.Contains(failed, c.id) {
			failed = append(failed, c.id)
		}
	}
	owners, err := cfg.Store.AggregatesOf(ctx, ids)
	if err != nil {
		return err
	}
	sagas, err := cfg.Store.SagasByID(ctx, failed)
	if err == nil && len(sagas) > 0 {
		err = Details(ctx, cfg.Pool, cfg.Store, false, sagas)
	}
	for i, c := range calls {
		calls[i].Aggregate = owners[c.id].Type
		calls[i].AggregateID = owners[c.id].ID
		if at := slices.IndexFunc(sagas, func(v sagastore.SagaView) bool { return v.ID == c.Saga }); at >= 0 && c.group() != "" {
			calls[i].Error = c.errorIn(sagas[at], destination)
		}
	}
	return err
}

// maxErrorLength is the length to which the error of a call is truncated.
const maxErrorLength = 120

// errorIn returns the call's error from its saga, which must have been passed to Details.
func (c RecentCall) errorIn(v sagastore.SagaView, destination string) string {
	for _, t := range v.Steps {
		if t.Destination != destination || t.Direction != c.Direction || t.StepDetails == nil {
			continue
		}
		for _, a := range t.Attempts {
			if a.Epoch != c.epoch || a.Outcome != c.Outcome || a.Delivered {
				continue
			}
			name := apierror.InResponse(a.Status, []byte(a.Response))
			if a.Outcome != saga.OutcomePending.String() && name != apierror.Unnamed(a.Status) {
				return name
			}
			return truncate(a.Error, maxErrorLength)
		}
	}
	return ""
}
