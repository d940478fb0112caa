package sagastore

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
)

// AttemptResult is the result of one attempt.
type AttemptResult struct {
	Claimed
	Worker string
	// SpecHash identifies the destination's version.
	SpecHash string
	Result   saga.Result
	Exchange Exchange
	// Undo is the rendered undo request for a successful attempt (G6). If it is nil, Result.Undo
	// gives the reason.
	Undo []byte
	// Fault reports whether the process's circuit breaker should count the result as a destination
	// failure.
	Fault bool
	// Released reports whether the attempt was skipped or interrupted for a local reason, such as
	// shutdown. The attempt is not counted (G10) and Result is ignored. If the request was sent,
	// the step may have taken effect.
	Released bool
	// VendorID is the value of callback.id for the response, or "". See Steps.Deliver.
	VendorID string
	// Identity keeps an operator from supplying the response for another step.
	Identity Identity
	// Unmatched and Mentions are set only for a recheck. See [saga.Recheck].
	Unmatched bool
	Mentions  []saga.Mention

	delivered bool
}

// Exchange is the audit record of one attempt.
type Exchange struct {
	Sent   bool
	Status int
	// Header is the response header in a destination-specific encoding, with credentials removed.
	Header []byte
	Body   []byte
	Err    string
	// Started includes a monotonic clock reading. It is converted to database time when stored.
	Started  time.Time
	Duration time.Duration
}

// maxRepeatedResponse limits the stored size of unsuccessful responses after the first attempt,
// because every retry may return the same large page.
const maxRepeatedResponse = 4 << 10

// TruncateResponse truncates the response body of an unsuccessful retry, unless the step stops at
// that response and may read it later.
func (m *AttemptResult) TruncateResponse() {
	body := m.Exchange.Body
	outcome := m.Result.Outcome
	published := outcome == saga.OutcomePending && m.Dir == saga.Do // outcomes show the latest pending response
	reclassifiable := outcome == saga.OutcomeUnmatched || m.Result.Code == saga.ReasonMissingValue
	needed := outcome == saga.OutcomeSucceeded || reclassifiable || outcome == saga.OutcomePending && !m.Polling()
	if m.Epoch == 1 || needed || published || len(body) <= maxRepeatedResponse {
		return
	}
	note := fmt.Sprintf("response (%d bytes, sha256 %x) truncated to %d bytes", len(body), sha256.Sum256(body), maxRepeatedResponse)
	m.Exchange.Body = slices.Clone(body[:maxRepeatedResponse]) // copy so the rest can be freed
	if m.Exchange.Err != "" {
		note = m.Exchange.Err + "; " + note
	}
	m.Exchange.Err = note
}

// Record stores attempt results in one transaction, including terminal states, responses, undo
// requests, follow-up transitions and their events. Each member must refer to a different step.
//
// It returns one error per member: nil, saga.ErrFenced if the result arrived too late to be applied
// (its exchange is still stored), or the error that prevented updating its aggregate.
func (s *Steps) Record(ctx context.Context, results []AttemptResult) ([]error, error) {
	return applyEach(ctx, s, "record", results, recordedClaim, (*unitOfWork).record, nil)
}

func recordedClaim(m *AttemptResult) *Claimed { return &m.Claimed }

// applyEach runs one transition per member in a single transaction and returns one error per
// member. If after is non-nil, it runs last in the same transaction.
func applyEach[T any](
	ctx context.Context, s *Steps, name string, results []T, of func(*T) *Claimed,
	transition func(*unitOfWork, *T) error, after func(*unitOfWork),
) ([]error, error) {
	needs := make([]loadScope, len(results))
	for i := range results {
		c := of(&results[i])
		needs[i] = scopeForSaga(c.Aggregate, c.Saga)
	}
	errs := make([]error, len(results))
	err := s.transact(ctx, name, needs, func(u *unitOfWork) error {
		for i := range results {
			c := of(&results[i])
			u.addScope(c.Dest)
			errs[i] = u.aggs[c.Aggregate].err
			if errs[i] == nil {
				errs[i] = transition(u, &results[i])
			}
		}
		if after != nil {
			after(u)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return errs, nil
}

func (u *unitOfWork) record(m *AttemptResult) error {
	if m.Released {
		return u.releaseClaim(m)
	}
	l := u.aggs[m.Aggregate]
	u.callData[stepKey{m.Saga, m.Dest, m.Dir}] = callData{m.SpecHash, m.Exchange.Status, m.Content, m.Exchange.Body, m.Undo, m.Route}
	t := step(l.agg, m.Saga, m.Dest, m.Dir)
	was := saga.StepState(0)
	if t != nil {
		was = t.State
	}
	result := m.describedResult()
	result.Queried = m.LookingUp
	if !m.Exchange.Started.IsZero() {
		result.Age = time.Since(m.Exchange.Started)
	}
	err := l.agg.Record(u.env, m.Saga, m.Dest, m.Dir, m.Epoch, result)
	if t == nil {
		return err
	}
	u.saveResult(m, t, was, err != nil)
	return err
}

// describedResult returns m.Result with the status of a complete response, and the API's own error of an unsuccessful one.
// Reading them here, from what is stored, ensures that they are masked.
func (m *AttemptResult) describedResult() saga.Result {
	r := m.Result
	incomplete := r.Code == saga.ReasonTimeout || r.Code == saga.ReasonConnectionClosed || r.Code == saga.ReasonBadResponse
	if m.Exchange.Status == 0 || incomplete || r.Code == saga.ReasonMissingValue { // the latter is no error of the API
		return r
	}
	r.Status = m.Exchange.Status
	if r.Outcome == saga.OutcomeSucceeded || r.Outcome == saga.OutcomePending {
		return r
	}
	r.CodeArg = apierror.InResponse(m.Exchange.Status, m.Exchange.Body, m.EventBody, m.Content)
	return r
}

// saveResult stores the exchange. For a do step that just became SUCCEEDED, it also saves the data
// needed by later steps and by its undo.
func (u *unitOfWork) saveResult(m *AttemptResult, t *saga.Step, was saga.StepState, fenced bool) {
	settled := was != saga.Succeeded && t.State == saga.Succeeded
	u.saveCall(u.env.Now, m, settled, fenced)
	if (m.VendorID != "" || t.Response.Kind == saga.Awaited) && !m.Polling() {
		u.checkpoint(m.Saga) // so that a restore recovers the pending response and its vendor ID
	}
	if !settled || m.Dir != saga.Do {
		return
	}
	u.settled[responseKey{m.Saga, m.Dest, t.Since}] = Response{Status: m.Exchange.Status, Body: m.Exchange.Body}
	if m.Result.UndoMode == saga.UndoPinned && !t.Rules.UndoByKey { // an undo by key was stored with the first attempt
		u.saveUndo(m.Saga, t, m.Route, m.Undo)
	}
}

// saveUndo stores the request that undoes the latest success of do step t.
func (u *unitOfWork) saveUndo(id saga.ID, t *saga.Step, route int, content []byte) {
	u.saveRequest(id, t, saga.Undo, route, content)
	if u.byOperator {
		u.renderedUndo = &CorrectedUndo{Version: t.SpecVersion, Route: route, Content: content}
	}
}

func step(a *saga.Aggregate, id saga.ID, dest string, dir saga.Direction) *saga.Step {
	if s := a.Find(id); s != nil {
		return s.Step(dest, dir)
	}
	return nil
}

// saveCall stores the exchange of an attempt that has ended at now.
func (u *unitOfWork) saveCall(now saga.Instant, m *AttemptResult, settled, fenced bool) {
	x := m.Exchange
	started := now
	if !x.Started.IsZero() {
		started = now.Add(-time.Since(x.Started))
	}
	w := u.rows.calls.row(newCall)
	w.uuid(m.Saga)
	w.name(m.Dest)
	w.name(m.Dir.String())
	w.int64(m.Epoch)
	w.int32(int32(m.Attempt))
	w.text(m.Worker)
	w.bool(x.Sent)
	w.bool(settled)
	w.bool(fenced)
	w.name(m.Result.Outcome.String())
	w.int32(int32(x.Status))
	w.bytes(u.encryptBody(x.Header, m.Saga))
	w.bytes(u.encryptBody(x.Body, m.Saga))
	w.text(x.Err)
	w.time(started)
	w.int64(x.Duration.Microseconds())
	w.optionalText(pgtype.Text{String: m.VendorID, Valid: validVendorID(m.VendorID)})
	w.bool(m.delivered)
	w.bool(m.LookingUp && !m.delivered)
	w.int64s(u.hashIdentifiers(m.Identity.Values()))
}

// Minimal returns the result stripped of anything the database could reject: bodies, free text and
// the undo request. A success must be recorded even without them. Its saga is parked if it later
// needs compensation.
func (m AttemptResult) Minimal() AttemptResult {
	note := fmt.Sprintf("response not stored: status %d, %d bytes, sha256 %x",
		m.Exchange.Status, len(m.Exchange.Body), sha256.Sum256(m.Exchange.Body))
	m.Exchange.Body = nil
	m.Exchange.Header = nil
	m.Exchange.Err = note
	m.Result.Reason = ""
	m.Result.Code = ""
	m.Result.CodeArg = ""
	m.Undo = nil
	if m.Result.UndoMode == saga.UndoPinned {
		m.Result.UndoMode = saga.UndoBroken
	}
	return m
}

func (u *unitOfWork) releaseClaim(m *AttemptResult) error {
	err := u.aggs[m.Aggregate].agg.Release(u.env, m.Saga, m.Dest, m.Dir, m.Epoch, m.Exchange.Sent)
	if err == nil && m.Exchange.Sent {
		u.recordNoResponse(m.Claimed, m.Worker, "interrupted by shutdown")
	}
	return err
}

// recordNoResponse stores the exchange of an attempt that received no response.
func (u *unitOfWork) recordNoResponse(c Claimed, worker, why string) {
	u.saveCall(u.env.Now, &AttemptResult{
		Claimed: c, Worker: worker, Result: saga.Result{Outcome: saga.OutcomeUnknown}, Exchange: Exchange{Sent: true, Err: why},
	}, false, false)
}
