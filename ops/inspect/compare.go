package inspect

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/dryrun"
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
	// Changes holds the values that differ for Example.
	Changes []dryrun.Change `json:"changes"`
}

const (
	// maxComparedCalls is the maximum number of calls to compare.
	maxComparedCalls = 1000
	// maxChanges and maxChangeLength limit the example of a difference.
	maxChanges      = 50
	maxChangeLength = 500

	latestStepsSQL = `SELECT e.id, e.aggregate_type, e.aggregate_id, e.type, e.created_at, t.spec_version, e.encrypted,
	(SELECT count(*) FROM ebb.requests r WHERE r.saga_id = e.id AND r.destination = $1 AND r.direction = 'do')
FROM (SELECT * FROM ebb.events ORDER BY created_at DESC LIMIT 10 * $2::int) e
JOIN ebb.steps t ON t.saga_id = e.id AND t.destination = $1 AND t.direction = 'do'
	WHERE t.first_sent_at IS NOT NULL ORDER BY e.created_at DESC LIMIT $2`

	// pastResponsesSQL reads the latest response of each kind, because a step may have many attempts.
	pastResponsesSQL = `SELECT destination, direction, queried, delivered, outcome, status, response_header, response_body FROM (
	SELECT DISTINCT ON (destination, direction, queried, delivered, outcome, status) * FROM ebb.calls
	WHERE saga_id = $1 AND status > 0 AND (settled OR NOT fenced) AND (destination = $2 OR settled)
	ORDER BY destination, direction, queried, delivered, outcome, status, epoch DESC, recorded_at DESC
) c ORDER BY direction, epoch, recorded_at`
)

// Compare replays a destination's latest steps with a draft file; see dryrun.Compare. It sends
// nothing, and does not read confidential (see Redacts) or encrypted events.
func Compare(ctx context.Context, db Database, store *sagastore.Store, file *config.Spec) (Comparison, error) {
	out := Comparison{Differences: []Difference{}}
	secret, err := store.KeySecret(ctx)
	if err != nil {
		return out, err
	}
	steps, err := latestSteps(ctx, db, secret, file.Name)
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
		difference, err := compare(ctx, previous, step.Claimed)
		if errors.Is(err, saga.ErrNoStep) {
			continue // deleted concurrently
		}
		if err != nil {
			return out, err
		}
		out.add(difference, step.Aggregate)
	}
	slices.SortStableFunc(out.Differences, func(a, b Difference) int { return cmp.Compare(b.Calls, a.Calls) })
	return out, nil
}

// comparedStep is a forward step without the body of its event.
type comparedStep struct {
	sagastore.Claimed
	encrypted bool
}

func latestSteps(ctx context.Context, db Database, secret saga.KeySecret, destination string) ([]comparedStep, error) {
	rows, err := db.Query(ctx, latestStepsSQL, destination, maxComparedCalls)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (s comparedStep, err error) {
		var requests int
		err = row.Scan((*[16]byte)(&s.Saga), &s.Aggregate.Type, &s.Aggregate.ID, &s.EventType,
			&s.EventTime, &s.SpecVersion, &s.encrypted, &requests)
		s.Dest = destination
		s.Key = secret.Key(s.Saga, destination, saga.Do, requests)
		s.UndoKey = secret.Key(s.Saga, destination, saga.Undo, 1)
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

func (c comparer) plain(ctx context.Context, previous *config.Spec, step sagastore.Claimed) (dryrun.Difference, error) {
	opened, err := c.store.OpenStep(ctx, step.Saga, step.Dest, saga.Do)
	if err != nil {
		return dryrun.Difference{}, err
	}
	h := history{dryrun.History{Input: endpoint.Input(opened.Claimed, nil), UndoKey: step.UndoKey}, step.Dest}
	var (
		destination, direction string
		r                      dryrun.PastResponse
		status                 int
		header, body           []byte
	)
	rows, err := c.db.Query(ctx, pastResponsesSQL, [16]byte(step.Saga), step.Dest)
	if err == nil {
		columns := []any{&destination, &direction, &r.Queried, &r.Delivered, &r.Outcome, &status, &header, &body}
		_, err = pgx.ForEachRow(rows, columns, func() error {
			parsed := http.Header{}
			_ = json.Unmarshal(header, &parsed) // empty if the response had none
			r.Direction, _ = saga.ParseDirection(direction)
			r.Response = render.StoredResponse(status, parsed, slices.Clone(body), false)
			h.add(destination, r)
			return nil
		})
	}
	if err != nil {
		return dryrun.Difference{}, fmt.Errorf("read responses: %w", err)
	}
	return dryrun.Compare(previous, c.draft, h.History), nil
}

func (c comparer) masked(ctx context.Context, previous *config.Spec, step sagastore.Claimed) (dryrun.Difference, error) {
	steps, err := c.masks.steps(ctx, c.db, c.store, []pgtype.UUID{{Bytes: step.Saga, Valid: true}})
	if err != nil {
		return dryrun.Difference{}, err
	}
	h := history{dryrun.History{Input: endpoint.Input(step, nil), UndoKey: step.UndoKey, Masked: true}, step.Dest}
	var sent *render.Request
	for _, s := range steps[step.Saga] {
		if s.destination == step.Dest && s.direction == saga.Do {
			sent = s.request
		}
		for _, r := range s.responses {
			if r.Status > 0 && (r.Settled || !r.Fenced) {
				h.add(s.destination, dryrun.PastResponse{
					Response:  render.StoredResponse(r.Status, nil, r.Body, r.omitted),
					Direction: s.direction, Queried: r.Queried, Delivered: r.Delivered, Outcome: r.Outcome,
				})
			}
		}
	}
	if sent == nil || sent.Route >= len(previous.Routes) {
		return dryrun.Difference{Summary: "not compared: the stored request cannot be masked"}, nil
	}
	h.Input = h.Input.Masked(previous, *sent)
	return dryrun.Compare(previous, c.draft, h.History), nil
}

// history collects the responses of a saga for the comparison of one destination's step.
type history struct {
	dryrun.History
	destination string
}

func (h *history) add(destination string, r dryrun.PastResponse) {
	switch {
	case destination == h.destination:
		h.Responses = append(h.Responses, r)
	case r.Direction == saga.Do && r.Outcome == saga.OutcomeSucceeded.String():
		h.Input.Responses[destination] = r.Response
	}
}

func (c *Comparison) add(d dryrun.Difference, key sagastore.Key) {
	c.Calls++
	if d.Summary == "" {
		return
	}
	at := slices.IndexFunc(c.Differences, func(other Difference) bool { return other.What == d.Summary })
	if at < 0 {
		at = len(c.Differences)
		c.Differences = append(c.Differences, Difference{What: d.Summary, Example: key.ID, Aggregate: key.Type, Changes: shortened(d.Changes)})
	}
	c.Differences[at].Calls++
}

// shortened limits changes for display. It never returns nil.
func shortened(changes []dryrun.Change) []dryrun.Change {
	out := append([]dryrun.Change{}, changes[:min(len(changes), maxChanges)]...)
	for _, change := range out {
		for _, value := range []*string{change.Old, change.New} {
			if value != nil {
				*value = truncate(*value, maxChangeLength)
			}
		}
	}
	return out
}
