package sagastore

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// responseOfSuccess returns what a step reads of a call that has succeeded in saga s. stored is the zero Response if
// the call has none.
//
// Only a step's state says whether its call has succeeded. The response may be gone, because an operator has recorded
// the call without one, or because it was empty, erased, or too large to store or restore. It must not read as absent
// then, or a second provider with `when: "!has(from.first)"` would charge the order again.
//
// The reader parks instead, even if it only asks has(from.first). Answering true would need a value
// that is present but unreadable, and a wrong answer about any of its fields could move money.
func responseOfSuccess(s *saga.Saga, stored Response) Response {
	body := bytes.TrimSpace(stored.Body)
	isNull := string(body) == "null" // as from a Go handler that returns nil; has() is false for a null
	if len(body) > 0 && !isNull {
		return stored
	}
	return Response{Missing: "its call for " + s.EventType + " succeeded, but the response was empty, erased or never stored"}
}

// addDependencyResponses sets what do step t reads of each call that it depends on. The responses that are stored for
// its own saga must have been loaded into to.
func (u *unitOfWork) addDependencyResponses(ctx context.Context, k Key, s *saga.Saga, t *saga.Step, to *requestInput) error {
	if err := u.addEarlierResponses(ctx, k, s, t, to); err != nil {
		return err
	}
	for _, name := range t.Rules.After {
		if success := s.OwnSuccess(name); success != nil {
			to.responses[name] = responseOfSuccess(s, to.responses[success.Dest])
		} else if own := s.Step(name, saga.Do); own != nil && own.State == saga.Rejected {
			delete(to.responses, name) // the API has reversed the success that it belongs to
		}
	}
	return nil
}

// addEarlierResponses adds the responses that do step t reads from earlier events.
func (u *unitOfWork) addEarlierResponses(ctx context.Context, k Key, s *saga.Saga, t *saga.Step, to *requestInput) error {
	names := s.EarlierDependencies(t)
	if len(names) == 0 || len(u.store.catalog.sourceSet().Get(k.Type).CreatedBy) == 0 {
		return nil
	}
	if err := u.loadEarlierSuccesses(ctx, k, s, names); err != nil {
		return err
	}
	for _, name := range names {
		from, success, err := u.aggs[k].agg.EarlierSuccess(s, name)
		if err != nil {
			to.responses[name] = Response{Missing: err.Error()}
			continue
		}
		if from == nil {
			continue
		}
		response, err := readResponse(ctx, u.tx, from.ID, success.Dest)
		if err != nil {
			return err
		}
		response.Body = to.decrypt(u.store.steps, response.Body, from.ID)
		to.responses[name] = responseOfSuccess(from, response)
	}
	return nil
}

const latestResponseSQL = `SELECT status, response_body FROM ebb.calls
WHERE saga_id = $1 AND destination = $2 AND direction = 'do' AND settled ORDER BY epoch DESC LIMIT 1`

// readResponse returns the response to a successful do step, with the body in its stored form. It returns the zero
// Response if there is none.
func readResponse(ctx context.Context, db eventReader, id saga.ID, dest string) (Response, error) {
	var r Response
	err := db.QueryRow(ctx, latestResponseSQL, [16]byte(id), dest).Scan(&r.Status, &r.Body)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return Response{}, fmt.Errorf("read response of %s: %w", dest, err)
	}
	return r, nil
}

// Responses returns the responses that a step's expressions can read, by destination. They are those that
// finished the do steps of its saga, and those from earlier events that it depends on.
func (s *Steps) Responses(ctx context.Context, c Claimed) (map[string]Response, error) {
	in := &requestInput{responses: map[string]Response{}}
	err := s.readSnapshot(ctx, []loadScope{scopeForSaga(c.Aggregate, c.Saga)}, func(u *unitOfWork) error {
		l := u.aggs[c.Aggregate]
		if l.err != nil {
			return l.err
		}
		t := step(l.agg, c.Saga, c.Dest, saga.Do)
		if t == nil {
			return saga.ErrNoStep
		}
		b := &pgx.Batch{}
		s.queueResponses(b, uuidsOf([]saga.ID{c.Saga}), map[saga.ID]*requestInput{c.Saga: in})
		if err := u.tx.SendBatch(ctx, b).Close(); err != nil {
			return err
		}
		return u.addDependencyResponses(ctx, c.Aggregate, l.agg.Find(c.Saga), t, in)
	})
	if err != nil {
		return nil, fmt.Errorf("load responses: %w", err)
	}
	return in.responses, in.err
}
