package console

import (
	"log/slog"
	"net/http"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// orderOf returns the order that a request names in its path, or by the saga in its form.
func (c *Console) orderOf(r *http.Request) (key sagastore.Key, found bool) {
	if r.PathValue("aggregateId") != "" {
		return keyOf(r), true
	}
	id, err := saga.ParseID(r.PostForm.Get("sagaId"))
	if err != nil {
		return key, false
	}
	v, err := c.Store.Views.SagaOf(r.Context(), id)
	if err != nil {
		return key, false
	}
	return v.Key(), true
}

// latestAction returns the latest operator action on the order of a request, which is often the cause of a conflict.
// It returns nil if there is none, or if it cannot be read.
func (c *Console) latestAction(r *http.Request) *inspect.OperatorAction {
	key, found := c.orderOf(r)
	if !found {
		return nil
	}
	sagas, err := c.Store.Views.SagasOf(r.Context(), key)
	if err != nil {
		return nil // the order may have been deleted
	}
	actions, err := inspect.OperatorActions(r.Context(), c.Pool, key, sagas)
	if err != nil {
		c.Logger.WarnContext(r.Context(), "console: failed to read the latest action", slog.Any("error", err))
	}
	if len(actions) == 0 {
		return nil
	}
	return &actions[0]
}
