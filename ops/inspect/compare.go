package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Comparison describes how a draft destination file would have handled the destination's latest
// calls.
type Comparison struct {
	Calls       int          `json:"calls"`
	Differences []Difference `json:"differences"` // most frequent first
}

// Difference counts the calls that the draft changes in the same way.
type Difference struct {
	What    string `json:"what"`
	Calls   int    `json:"calls"`
	Example string `json:"example"` // ID of an aggregate
	// Aggregate is the type of Example.
	Aggregate string `json:"aggregate"`
}

const (
	// maxComparedCalls is the maximum number of calls to compare.
	maxComparedCalls = 1000

	latestStepsSQL = `SELECT e.id, e.aggregate_type, e.aggregate_id, e.type, e.created_at, t.spec_version, e.encrypted,
	(SELECT count(*) FROM ebb.requests r WHERE r.saga_id = e.id AND r.destination = $1 AND r.direction = 'do')
FROM (SELECT * FROM ebb.events ORDER BY created_at DESC LIMIT 10 * $2::int) e
JOIN ebb.steps t ON t.saga_id = e.id AND t.destination = $1 AND t.direction = 'do'
	WHERE t.first_sent_at IS NOT NULL ORDER BY e.created_at DESC LIMIT $2`

	latestResponsesSQL = `SELECT DISTINCT ON (destination) destination, status, response_body FROM ebb.calls
WHERE saga_id = $1 AND direction = 'do' AND status > 0 ORDER BY destination, epoch DESC, recorded_at DESC`
)

// Compare uses a draft file to render a destination's latest requests and classify their stored
// responses. It sends nothing, and does not read confidential (see Redacts) or encrypted events.
func Compare(ctx context.Context, db Database, store *sagastore.Store, file *config.Spec) (Comparison, error) {
	out := Comparison{Differences: []Difference{}}
	steps, err := latestSteps(ctx, db, file.Name)
	if err != nil {
		return out, fmt.Errorf("read latest calls: %w", err)
	}
	m, err := loadMasks(ctx, store)
	if err != nil {
		return out, err
	}
	c, redacts := comparer{db, store, m, file}, m.redacts()
	versions := map[int]*config.Spec{}
	for _, step := range steps {
		previous := versions[step.SpecVersion]
		if previous == nil {
			v, err := store.VersionOf(ctx, file.Name, step.SpecVersion)
			if err != nil {
				return out, err
			}
			if previous, err = config.Parse(file.Name, v.Source); err != nil {
				return out, err
			}
			versions[step.SpecVersion] = previous
		}
		compare := c.plain
		if redacts || step.encrypted {
			compare = c.masked
		}
		what, err := compare(ctx, previous, step.Claimed)
		if errors.Is(err, saga.ErrNoStep) {
			continue // deleted concurrently
		}
		if err != nil {
			return out, err
		}
		out.add(what, step.Aggregate)
	}
	slices.SortStableFunc(out.Differences, func(a, b Difference) int { return cmp.Compare(b.Calls, a.Calls) })
	return out, nil
}

// comparedStep is a forward step without the body of its event.
type comparedStep struct {
	sagastore.Claimed
	encrypted bool
}

func latestSteps(ctx context.Context, db Database, destination string) ([]comparedStep, error) {
	rows, err := db.Query(ctx, latestStepsSQL, destination, maxComparedCalls)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (s comparedStep, err error) {
		var requests int
		err = row.Scan((*[16]byte)(&s.Saga), &s.Aggregate.Type, &s.Aggregate.ID, &s.EventType,
			&s.EventTime, &s.SpecVersion, &s.encrypted, &requests)
		s.Dest, s.Key = destination, saga.Key(s.Saga, destination, saga.Do, requests)
		return s, err
	})
}

// comparer compares steps with what a draft file would have done.
type comparer struct {
	db    Database
	store *sagastore.Store
	masks masks
	draft *config.Spec
}

func (c comparer) plain(ctx context.Context, previous *config.Spec, step sagastore.Claimed) (string, error) {
	opened, err := c.store.OpenStep(ctx, step.Saga, step.Dest, saga.Do)
	if err != nil {
		return "", err
	}
	responses, err := latestResponses(ctx, c.db, step.Saga)
	if err != nil {
		return "", err
	}
	return endpoint.Difference(previous, c.draft, opened.Claimed, responses), nil
}

func (c comparer) masked(ctx context.Context, previous *config.Spec, step sagastore.Claimed) (string, error) {
	steps, err := c.masks.steps(ctx, c.db, c.store, []pgtype.UUID{{Bytes: step.Saga, Valid: true}})
	if err != nil {
		return "", err
	}
	var sent *render.Request
	responses := map[string]sagastore.Response{}
	for _, s := range steps[step.Saga] {
		if s.direction != saga.Do {
			continue
		}
		if s.destination == step.Dest {
			sent = s.request
		}
		if n := len(s.responses); n > 0 {
			responses[s.destination] = s.responses[n-1]
		}
	}
	return endpoint.MaskedDifference(previous, c.draft, step, sent, responses), nil
}

func latestResponses(ctx context.Context, db Database, id saga.ID) (map[string]sagastore.Response, error) {
	rows, err := db.Query(ctx, latestResponsesSQL, [16]byte(id))
	if err != nil {
		return nil, fmt.Errorf("read responses: %w", err)
	}
	out := map[string]sagastore.Response{}
	var name string
	var r sagastore.Response
	_, err = pgx.ForEachRow(rows, []any{&name, &r.Status, &r.Body}, func() error {
		out[name] = sagastore.Response{Status: r.Status, Body: slices.Clone(r.Body)}
		return nil
	})
	return out, err
}

func (c *Comparison) add(what string, key sagastore.Key) {
	c.Calls++
	if what == "" {
		return
	}
	at := slices.IndexFunc(c.Differences, func(d Difference) bool { return d.What == what })
	if at < 0 {
		at = len(c.Differences)
		c.Differences = append(c.Differences, Difference{What: what, Example: key.ID, Aggregate: key.Type})
	}
	c.Differences[at].Calls++
}
