package sagastore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/saga"
)

// StoredResponse returns the exchange that c.Stored refers to. Its header and body are masked, and
// Err is set if the body is incomplete. The error is saga.ErrNoResponse if the exchange is missing,
// as after a restore.
func (s *Store) StoredResponse(ctx context.Context, c Claimed) (Exchange, error) {
	var x Exchange
	err := s.pool.QueryRow(ctx, `SELECT status, response_header, response_body, error FROM ebb.calls
WHERE saga_id = $1 AND destination = $2 AND direction = $3 AND epoch = $4 AND NOT fenced AND NOT delivered AND status <> 0
ORDER BY recorded_at DESC LIMIT 1`, [16]byte(c.Saga), c.Dest, c.Dir.String(), c.Stored.Epoch).Scan(&x.Status, &x.Header, &x.Body, &x.Err)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return x, saga.ErrNoResponse
	case err != nil:
		return x, fmt.Errorf("load stored response: %w", err)
	}
	return x, nil
}

// Reclassifier classifies a parked step's stored response with the latest rules. It returns nil if
// none matches, and OutcomeUnmatched if the data that would tell was masked or truncated. The step is
// then looked up, or stays parked.
type Reclassifier func(ctx context.Context, step OpenStep, response Exchange) (*AttemptResult, error)

// ReclassifyAll is like RetryAll, except that a step whose stored response reclassify resolves takes
// that result instead of being retried. reclassify may be nil.
func (s *Store) ReclassifyAll(
	ctx context.Context, steps []SelectedStep, reclassify Reclassifier, limit int, by Action, beforeCommit BeforeCommitFunc,
) error {
	results, err := s.reclassified(ctx, steps, reclassify)
	if err != nil {
		return fmt.Errorf("retry: %w", err)
	}
	annotate := func(ctx context.Context, tx pgx.Tx, released []Released) error {
		for i, r := range released {
			if m := results[r.SelectedStep].result; m != nil && r.Err == nil {
				released[i].Reclassified = m.Result.Outcome
			}
		}
		return beforeCommit(ctx, tx, released)
	}
	return s.releaseAll(ctx, "retry", steps, limit, by, annotate, func(u *unitOfWork, a *saga.Aggregate, p SelectedStep) error {
		r, tried := results[p]
		switch {
		case r.err != nil:
			return r.err
		case r.result != nil:
			return u.reclassify(a, r.result, by)
		}
		if t := step(a, p.Saga, p.Dest, p.Dir); t != nil && t.State == saga.Parked {
			u.pin(a, a.Find(p.Saga), t) // the old version may be why it was parked
		}
		err := a.RetryAndPark(u.env, p.Saga, p.Dest, p.Dir)
		if tried && errors.Is(err, saga.ErrUnresolved) {
			return fmt.Errorf("no result rule matches the stored response, and the %w", err)
		}
		return err
	})
}

// reclassification is what a Reclassifier returned for a step.
type reclassification struct {
	result *AttemptResult
	err    error
}

// reclassified calls reclassify for the steps that have a stored response.
func (s *Store) reclassified(
	ctx context.Context, steps []SelectedStep, reclassify Reclassifier,
) (map[SelectedStep]reclassification, error) {
	if reclassify == nil {
		return nil, nil
	}
	ids := make([]saga.ID, len(steps))
	for i, p := range steps {
		ids[i] = p.Saga
	}
	u, owners, err := s.loadSnapshot(ctx, ids)
	if err != nil {
		return nil, err
	}
	results := map[SelectedStep]reclassification{}
	for _, p := range steps {
		l := u.aggs[owners[p.Saga]]
		if l == nil || l.err != nil {
			continue
		}
		t := step(l.agg, p.Saga, p.Dest, p.Dir)
		if t == nil || !t.Reclassifiable() {
			continue
		}
		m, err := s.reclassifyOne(ctx, p, reclassify)
		switch {
		case IsTransient(err), ctx.Err() != nil:
			return nil, cmp.Or(ctx.Err(), err)
		case err == nil:
			results[p] = reclassification{result: m}
		case t.Code == saga.ReasonUnmatched: // a step parked for another reason can simply be retried
			results[p] = reclassification{err: fmt.Errorf("reclassify: %w", err)}
		}
	}
	return results, nil
}

func (s *Store) reclassifyOne(ctx context.Context, p SelectedStep, reclassify Reclassifier) (*AttemptResult, error) {
	open, err := s.OpenStep(ctx, p.Saga, p.Dest, p.Dir)
	if err != nil {
		return nil, err
	}
	response, err := s.StoredResponse(ctx, open.Claimed)
	if errors.Is(err, saga.ErrNoResponse) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	m, err := reclassify(ctx, open, response)
	if m != nil {
		m.Claimed = open.Claimed
	}
	return m, err
}

// reclassify applies a new result for a stored response, and records it as a copy of that exchange.
func (u *unitOfWork) reclassify(a *saga.Aggregate, m *AttemptResult, by Action) error {
	u.callData[stepKey{m.Saga, m.Dest, m.Dir}] = callData{m.SpecHash, m.Exchange.Status, m.Content, m.Exchange.Body, m.Undo, m.Route}
	if err := a.Reclassify(u.env, m.Saga, m.Dest, m.Dir, m.Stored.Epoch, m.Result); err != nil {
		return err
	}
	recorded := *m
	recorded.Epoch, recorded.Worker = m.Stored.Epoch, "operator "+by.Who
	t := step(a, m.Saga, m.Dest, m.Dir)
	u.saveResult(&recorded, t, saga.Parked, false)
	if m.Result.Outcome == saga.OutcomeUnmatched && t.State == saga.Parked && t.Rules.HasLookup(t.Dir) {
		return a.Retry(u.env, m.Saga, m.Dest, m.Dir)
	}
	return nil
}

// Responses returns the responses that finished a saga's do steps, by destination.
func (s *Store) Responses(ctx context.Context, id saga.ID) (map[string]Response, error) {
	b, in := &pgx.Batch{}, &requestInput{responses: map[string]Response{}}
	queueResponses(b, []pgtype.UUID{{Bytes: id, Valid: true}}, map[saga.ID]*requestInput{id: in})
	if err := s.pool.SendBatch(ctx, b).Close(); err != nil {
		return nil, fmt.Errorf("load responses: %w", err)
	}
	return in.responses, nil
}
