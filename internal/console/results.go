package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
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
	case len(payload) == 0:
		return c, nil, errors.New("payload is required with direction or key; to have Ebb poll instead, send only id and destination")
	}
	if err := in.checkID(); err != nil {
		return c, nil, err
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

func (in resultInput) checkID() error {
	if len(in.ID) > sagastore.MaxVendorID {
		return fmt.Errorf("id exceeds the limit of %d bytes", sagastore.MaxVendorID)
	}
	return nil
}

// namesOnlyID reports whether the input has no result, and asks for the steps with its ID to be polled.
func (in resultInput) namesOnlyID() bool {
	return in.Payload == nil && in.Direction == "" && in.Key == ""
}

// deliveryView acknowledges a delivered result.
type deliveryView struct {
	Result string `json:"result"` // applied, duplicate, conflict, not_final, polling or not_pending
	Saga   string `json:"sagaId"`
}

// deliverResult applies a result that a destination reported by webhook, or polls for it.
func (c *Console) deliverResult(w http.ResponseWriter, r *http.Request) error {
	var in resultInput
	if !isJSON(r) {
		return &inputError{errors.New("the Content-Type must be application/json")}
	}
	if _, err := readInput(r, &in); err != nil {
		return &inputError{err}
	}
	deliver := c.deliverPayload
	if in.namesOnlyID() {
		deliver = c.deliverID
	}
	out, err := deliver(r.Context(), in)
	switch {
	case errors.Is(err, saga.ErrTooEarly):
		const status = http.StatusServiceUnavailable // the status that clients and vendors retry
		w.Header().Set("Retry-After", "1")
		p := problem{Title: http.StatusText(status), Status: status, Detail: err.Error() + "; deliver it again"}
		return writeJSON(w, status, "application/problem+json", p)
	case errors.Is(err, sagastore.ErrUnmatchedPayload), errors.Is(err, sagastore.ErrUnusablePayload), errors.Is(err, saga.ErrNoPoll):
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
	return writeJSON(w, http.StatusOK, "application/json", out)
}

func (c *Console) deliverPayload(ctx context.Context, in resultInput) (deliveryView, error) {
	callback, payload, err := in.parse()
	if err != nil {
		return deliveryView{}, &inputError{err}
	}
	user := signin.UserOf(ctx)
	callback.Who = user.Name
	callback.Scope = user.Destinations
	d, err := c.Store.Steps.Deliver(ctx, callback, func(ctx context.Context, step sagastore.OpenStep) (*sagastore.AttemptResult, error) {
		return endpoint.ClassifyPayload(ctx, endpoint.StoreOf(c.Store), step, payload)
	})
	if err != nil {
		return deliveryView{}, err
	}
	out := deliveryView{Result: d.Effect.String(), Saga: d.Saga.String()}
	if d.Outcome == saga.OutcomePending {
		out.Result = "not_final"
	}
	return out, nil
}

func (c *Console) deliverID(ctx context.Context, in resultInput) (deliveryView, error) {
	if in.ID == "" {
		return deliveryView{}, &inputError{errors.New("id is required")}
	}
	if err := in.checkID(); err != nil {
		return deliveryView{}, &inputError{err}
	}
	user := signin.UserOf(ctx)
	callback := sagastore.Callback{Dest: in.Destination, VendorID: in.ID, Who: user.Name, Scope: user.Destinations}
	polled, err := c.Store.Steps.PollNow(ctx, callback, endpoint.Files{})
	if err != nil {
		return deliveryView{}, err
	}
	out := deliveryView{Result: "polling", Saga: polled.Saga.String()}
	if polled.Steps == 0 {
		out.Result = "not_pending"
	}
	return out, nil
}
