package console

import (
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/outcomes"
	"github.com/ebbline/ebb/store/sagastore"
)

// aggregateOutcomes is the response of the query API for services.
type aggregateOutcomes struct {
	Aggregate string              `json:"source"`
	ID        string              `json:"aggregateId"`
	Outcomes  []*outcomes.Outcome `json:"outcomes"`
}

// outcomes returns the documents that the aggregate's webhook would receive now.
func (c *Console) outcomes(r *http.Request) (aggregateOutcomes, error) {
	k := keyOf(r)
	list, err := outcomes.Of(r.Context(), c.Pool, c.Store, k)
	if err == nil && len(list) == 0 {
		err = noSagaError(k)
	}
	return aggregateOutcomes{k.Type, k.ID, list}, err
}

func noSagaError(k sagastore.Key) error {
	return fmt.Errorf("%w for %s: its events have not been consumed yet, have no destination, or were deleted", sagastore.ErrNoSaga, k)
}
