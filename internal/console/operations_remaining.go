package console

import (
	"context"
	"errors"
	"net/url"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
)

// maxCanceledAgain is the most orders that a link to a new cancel names. It keeps the URL within the limits of proxies.
const maxCanceledAgain = 100

// remainingOrders are those that a cancel which has ended has left in effect, each as SOURCE/ID. The status
// reports them until they are canceled or kept.
type remainingOrders []string

func (c *Console) remainingOrders(ctx context.Context, operation int64) (remainingOrders, error) {
	refs, err := bulk.SkippedCancels(ctx, c.Pool, operation)
	if errors.Is(err, bulk.ErrState) {
		return nil, nil
	}
	return refs, err
}

// Count returns their number with their noun.
func (refs remainingOrders) Count() string { return explain.Count(len(refs), sourcesOf(refs)) }

// Next returns those that CancelPath selects.
func (refs remainingOrders) Next() remainingOrders { return refs[:min(len(refs), maxCanceledAgain)] }

// CancelPath returns the preview of a new cancel.
func (refs remainingOrders) CancelPath() string {
	return withQuery("/operations/new", url.Values{"action": {string(bulk.Cancel)}, "ids": refs.Next()})
}
