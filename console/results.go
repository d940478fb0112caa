package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/console/signin"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// resultInput is a result that a destination reported to the caller's webhook handler.
type resultInput struct {
	Destination string          `json:"destination"`
	Direction   string          `json:"direction"`
	Key         string          `json:"key"`
	ID          string          `json:"id"`
	Payload     json.RawMessage `json:"payload"`
}

// parse returns the request that the result belongs to, and the payload's exact bytes. A JSON
// string stands for its content, so that a handler can forward a body without parsing it.
func (in resultInput) parse() (c sagastore.Callback, payload []byte, err error) {
	c.Dest = in.Destination
	c.VendorID = in.ID
	payload = in.Payload
	var text string
	if json.Unmarshal(payload, &text) == nil { // also for null
		payload = []byte(text)
	}
	switch {
	case in.Destination == "":
		return c, nil, errors.New("destination is required")
	case (in.Key == "") == (in.ID == ""):
		return c, nil, errors.New("exactly one of key and id is required")
	case len(in.ID) > sagastore.MaxVendorID:
		return c, nil, fmt.Errorf("id exceeds the limit of %d bytes", sagastore.MaxVendorID)
	case len(payload) == 0:
		return c, nil, errors.New("payload is required")
	}
	c.Dir, err = saga.ParseDirection(in.Direction)
	if err != nil {
		return c, nil, errors.New("direction must be do or undo")
	}
	if in.Key != "" {
		c.Key, err = saga.ParseID(in.Key)
		if err != nil {
			return c, nil, fmt.Errorf("key: %w", err)
		}
	}
	return c, payload, nil
}

// deliveryView acknowledges a delivered result.
type deliveryView struct {
	Result string `json:"result"` // applied, duplicate, conflict or not_final
	Saga   string `json:"sagaId"`
}

// deliverResult applies a result that a destination reported by webhook.
func (c *Console) deliverResult(w http.ResponseWriter, r *http.Request) error {
	var in resultInput
	if !isJSON(r) {
		return &inputError{errors.New("the Content-Type must be application/json")}
	}
	if _, err := readInput(r, &in); err != nil {
		return &inputError{err}
	}
	callback, payload, err := in.parse()
	if err != nil {
		return &inputError{err}
	}
	user := signin.UserOf(r.Context())
	callback.Who = user.Name
	callback.Scope = user.Destinations
	d, err := c.Store.Deliver(r.Context(), callback, func(ctx context.Context, step sagastore.OpenStep) (*sagastore.AttemptResult, error) {
		return endpoint.ClassifyPayload(ctx, c.Store, step, payload)
	})
	switch {
	case errors.Is(err, saga.ErrTooEarly):
		const status = http.StatusServiceUnavailable // the status that clients and vendors retry
		w.Header().Set("Retry-After", "1")
		return writeJSON(w, status, "application/problem+json", problem{http.StatusText(status), status, err.Error() + "; deliver it again"})
	case errors.Is(err, sagastore.ErrUnmatchedPayload), errors.Is(err, sagastore.ErrUnusablePayload):
		c.Logger.WarnContext(r.Context(), "failed to classify delivered result", "destination", in.Destination, "error", err)
		return &statusError{http.StatusUnprocessableEntity, err}
	case errors.Is(err, sagastore.ErrOutOfScope):
		return &statusError{http.StatusForbidden, err}
	case errors.Is(err, sagastore.ErrForeignPayload):
		return &statusError{http.StatusConflict, err}
	case errors.Is(err, sagastore.ErrErased):
		return &statusError{http.StatusGone, err}
	case err != nil:
		return err
	}
	out := deliveryView{Result: d.Effect.String(), Saga: d.Saga.String()}
	if d.Outcome == saga.OutcomePending {
		out.Result = "not_final"
	}
	return writeJSON(w, http.StatusOK, "application/json", out)
}
