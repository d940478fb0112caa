package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/outcomes"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

const (
	// maxWait is the highest value of the parameter wait. It is well below the server's write timeout,
	// and below the 60 seconds after which many proxies close an idle connection.
	maxWait = 30 * time.Second
	// maxWaiting limits the requests that wait at the same time. It leaves half of the server's
	// connections to operators, health checks and the webhooks that end the waits.
	maxWaiting = 500
)

// aggregateOutcomes is the response of the query API for services.
type aggregateOutcomes struct {
	Aggregate string              `json:"source"`
	ID        string              `json:"aggregateId"`
	Outcomes  []*outcomes.Outcome `json:"outcomes"`
}

// outcomesInput holds the parameters of the query API.
type outcomesInput struct {
	EventID string `json:"eventId"`
	Wait    string `json:"wait"`
}

// parseWait returns how long to wait, or zero if the request does not ask for that.
func (in outcomesInput) parseWait() (time.Duration, error) {
	if in.Wait == "" {
		return 0, nil
	}
	wait, err := timetext.ParseDuration(in.Wait)
	if err != nil {
		return 0, fmt.Errorf("wait must be a duration with a unit, such as 10s or 500ms, and not %.40q", in.Wait)
	}
	if wait <= 0 || wait > maxWait {
		return 0, fmt.Errorf("wait must be more than 0s and at most %s; to wait longer, repeat the request", maxWait)
	}
	if in.EventID == "" {
		return 0, errors.New("wait requires eventId, so that the outcome of an earlier event cannot answer for yours")
	}
	return wait, nil
}

// outcomes returns the documents that the aggregate's webhook would receive now, or only that of
// one event.
func (c *Console) outcomes(r *http.Request) (aggregateOutcomes, error) {
	var in outcomesInput
	if err := readQuery(r, &in); err != nil {
		return aggregateOutcomes{}, err
	}
	wait, err := in.parseWait()
	if err != nil {
		return aggregateOutcomes{}, &inputError{err}
	}
	k := keyOf(r)
	if in.EventID != "" {
		o, err := c.awaitOutcome(r.Context(), outcomes.Event{Aggregate: k, ID: in.EventID}, wait)
		return aggregateOutcomes{k.Type, k.ID, []*outcomes.Outcome{o}}, err
	}
	list, err := c.querier.Of(r.Context(), k)
	if err == nil && len(list) == 0 {
		err = noSagaError(k)
	}
	return aggregateOutcomes{k.Type, k.ID, list}, err
}

// awaitOutcome waits up to wait for the outcome of an event, and then returns its current state. A
// shutdown ends the wait early.
func (c *Console) awaitOutcome(ctx context.Context, e outcomes.Event, wait time.Duration) (*outcomes.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, wait+liveTimeout) // in case the database hangs
	defer cancel()
	if wait == 0 {
		return c.querier.OfEvent(ctx, e)
	}
	waiting, stopWaiting := context.WithTimeout(lifecycle.ServerContext(ctx), wait)
	defer stopWaiting()
	return c.querier.Await(ctx, e, waiting.Done())
}

func noSagaError(k sagastore.Key) error {
	return fmt.Errorf("%w for %s: its events have not been consumed yet, have no destination, or were deleted", sagastore.ErrNoSaga, k)
}
