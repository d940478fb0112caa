package inspect

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// RecentCall is a finished call to a destination, including an undo, a poll or a lookup.
type RecentCall struct {
	Saga        string    `json:"sagaId"`
	Aggregate   string    `json:"source"` // empty if retention has deleted the saga
	AggregateID string    `json:"aggregateId"`
	Direction   string    `json:"direction"`
	Queried     bool      `json:"queried,omitempty"` // a poll, lookup or abort
	Outcome     string    `json:"outcome"`
	Status      int       `json:"status,omitempty"` // HTTP status, or 0 if there was no response
	FinishedAt  time.Time `json:"finishedAt"`
	Seconds     float64   `json:"durationSeconds"`
	// Error is the API's own error from the masked response, or the reason why there was no response.
	Error string `json:"error,omitempty"`

	id    saga.ID
	epoch int64
	sent  bool
	made  bool // false for a delivered or restored result, which shares the table
}

// The groups of unsuccessful calls.
const (
	CallsFailed   = "failed"   // such as timeouts and responses that match no rule
	CallsRejected = "rejected" // definitively
)

// Group returns CallsFailed, CallsRejected or "".
func (c RecentCall) Group() string {
	switch c.Outcome {
	case saga.OutcomeSucceeded.String(), saga.OutcomePending.String(), saga.OutcomeNotFound.String(), saga.OutcomeAbort.String():
		return ""
	case saga.OutcomeRejected.String():
		return CallsRejected
	}
	return CallsFailed
}

// The conditions of the partial indexes on a destination's calls by time.
const (
	succeededCalls = "direction = 'do' AND outcome = 'SUCCEEDED' AND settled"
	undoneCalls    = "direction = 'undo' AND outcome = 'SUCCEEDED' AND settled"
	otherCalls     = "NOT (outcome = 'SUCCEEDED' AND settled) AND outcome <> 'SKIPPED'"
)

// callScan selects the latest rows of ebb.calls. It has no condition that an index does not answer, so
// its cost depends only on its limit.
type callScan struct {
	destination   string
	since, before time.Time // zero for no bound
	unsuccessful  bool      // skip most successful calls
	limit         int       // exceeded only by rows that tie with the last
}

// read returns the rows, latest first.
func (s callScan) read(ctx context.Context, db Database) ([]RecentCall, error) {
	indexes := []string{otherCalls}
	if !s.unsuccessful {
		indexes = append(indexes, succeededCalls, undoneCalls)
	}
	latest := fmt.Sprintf(" ORDER BY recorded_at DESC FETCH FIRST %d ROWS WITH TIES", s.limit)
	var branches []string
	for _, index := range indexes {
		branches = append(branches, `(SELECT saga_id, direction, epoch, queried, sent, NOT delivered AND worker <> 'recovered', outcome, status,
			recorded_at, duration_us / 1e6::float FROM ebb.calls WHERE destination = @destination AND `+index+
			when(!s.since.IsZero(), "recorded_at >= @since")+when(!s.before.IsZero(), "recorded_at < @before")+latest+")")
	}
	args := pgx.NamedArgs{"destination": s.destination, "since": s.since, "before": s.before}
	rows, _ := db.Query(ctx, "SELECT * FROM ("+strings.Join(branches, " UNION ALL ")+") c"+latest, args) // CollectRows returns the error
	calls, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (c RecentCall, err error) {
		err = row.Scan((*[16]byte)(&c.id), &c.Direction, &c.epoch, &c.Queried, &c.sent, &c.made, &c.Outcome, &c.Status, &c.FinishedAt, &c.Seconds)
		c.FinishedAt = c.FinishedAt.UTC()
		return c, err
	})
	if err != nil {
		return nil, fmt.Errorf("read calls: %w", err)
	}
	return calls, nil
}

const (
	callPageSize = 20
	// maxCallsPerPage is the number of rows that ListCalls searches to fill a page.
	maxCallsPerPage = 1000
)

// CallFilter selects a page of a destination's calls.
type CallFilter struct {
	Destination string
	Only        string    // CallsFailed, CallsRejected, or "" for all
	Before      time.Time // CallPage.Next of the previous page, or zero
}

// CallPage is a page of calls, latest first.
type CallPage struct {
	// Calls has about 20 calls. It has fewer, or none, if the matching calls are far apart.
	Calls []RecentCall `json:"calls"`
	// Next is the CallFilter.Before of the next page. It is zero on the last page.
	Next time.Time `json:"nextBefore,omitzero"`
}

// ListCalls returns a page of calls. It reads a bounded number of rows. It returns ErrInvalidFilter
// if f.Only is unknown.
func ListCalls(ctx context.Context, cfg StatusConfig, f CallFilter) (CallPage, error) {
	if f.Only != "" && f.Only != CallsFailed && f.Only != CallsRejected {
		return CallPage{}, fmt.Errorf("%w: unknown group of calls %q; use %s or %s", ErrInvalidFilter, f.Only, CallsFailed, CallsRejected)
	}
	scan := callScan{destination: f.Destination, before: f.Before, unsuccessful: f.Only != "", limit: maxCallsPerPage}
	rows, err := scan.read(ctx, cfg.Pool)
	if err != nil {
		return CallPage{}, err
	}
	page := CallPage{Calls: []RecentCall{}}
	if len(rows) >= scan.limit {
		page.Next = rows[len(rows)-1].FinishedAt
	}
	var last time.Time
	for _, c := range rows {
		if !c.made || f.Only != "" && f.Only != c.Group() {
			continue
		}
		if len(page.Calls) >= callPageSize && c.FinishedAt.Before(last) { // a page never ends within a tie
			page.Next = last
			break
		}
		c.Saga = c.id.String()
		page.Calls = append(page.Calls, c)
		last = c.FinishedAt
	}
	err = loadCallDetails(ctx, cfg, f.Destination, page.Calls)
	return page, err
}

// loadCallDetails sets the aggregate and error of each call.
func loadCallDetails(ctx context.Context, cfg StatusConfig, destination string, calls []RecentCall) error {
	var ids, failed []saga.ID
	for _, c := range calls {
		ids = append(ids, c.id)
		if c.Group() != "" && !slices.Contains(failed, c.id) {
			failed = append(failed, c.id)
		}
	}
	owners, err := cfg.Store.Views.AggregatesOf(ctx, ids)
	if err != nil {
		return err
	}
	sagas, err := cfg.Store.Views.SagasByID(ctx, failed)
	if err != nil {
		return err
	}
	if len(sagas) > 0 {
		if err := Details(ctx, cfg.Pool, cfg.Store, false, sagas); err != nil {
			return err
		}
	}
	for i, c := range calls {
		calls[i].Aggregate = owners[c.id].Type
		calls[i].AggregateID = owners[c.id].ID
		if at := slices.IndexFunc(sagas, func(v sagastore.SagaView) bool { return v.ID == c.id }); at >= 0 && c.Group() != "" {
			calls[i].Error = c.errorIn(sagas[at], destination)
		}
	}
	return nil
}

// maxErrorLength is the length to which the error of a call is truncated.
const maxErrorLength = 120

// errorIn returns the call's error from its saga, which must have been passed to Details.
func (c RecentCall) errorIn(v sagastore.SagaView, destination string) string {
	for _, t := range v.Steps {
		if t.Dest != destination || t.Dir.String() != c.Direction || t.StepDetails == nil {
			continue
		}
		for _, a := range t.Attempts {
			if a.Epoch != c.epoch || a.Outcome != c.Outcome || a.Delivered {
				continue
			}
			if a.Status == 0 {
				return truncate(a.Error, maxErrorLength)
			}
			return apierror.InResponse(a.Status, []byte(a.Response), requestsOf(v)...)
		}
	}
	return ""
}

// requestsOf returns the URLs and bodies of the requests of a saga that has been passed to Details.
func requestsOf(v sagastore.SagaView) [][]byte {
	var parts [][]byte
	for _, t := range v.Steps {
		if t.StepDetails != nil && t.Request != nil {
			parts = append(parts, []byte(t.Request.URL), []byte(t.Request.Body))
		}
	}
	return parts
}
