package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// maxSagas limits the sagas shown on a page, because an aggregate can have any number of them.
const maxSagas = 50

// aggregateView is an aggregate with its sagas.
type aggregateView struct {
	sagastore.Key
	Details
	Erased bool
	// RemainingEffects lists the destinations at which an effect remains.
	RemainingEffects []string
	Explanation      inspect.Explanation
	// Responses holds the API's own errors for the steps of the saga that Explanation describes.
	Responses      []apiError
	NeedsAttention bool // requires operator action
	ActionForms    []actionForm
	// CancelRejection explains why an aggregate that is not being compensated cannot be canceled.
	CancelRejection string
	Sagas           []sagaView
	Actions         []inspect.OperatorAction
}

// apiError is a destination's own description of a failure.
type apiError struct{ Destination, Text string }

func apiErrors(sagas []sagastore.SagaView) (out []apiError) {
	if len(sagas) == 0 {
		return nil
	}
	for _, t := range inspect.DecidingSaga(sagas).Steps {
		if text := inspect.APIError(t); text != "" {
			out = append(out, apiError{t.Destination, text})
		}
	}
	return out
}

func keyOf(r *http.Request) sagastore.Key {
	return sagastore.Key{Type: r.PathValue("type"), ID: r.PathValue("id")}
}

func (c *Console) aggregatePage(r *http.Request) (v aggregateView, err error) {
	ctx := r.Context()
	v.Key = keyOf(r)
	state, err := c.addDetails(ctx, &v)
	if err != nil {
		return v, err
	}
	sagas, err := c.explain(ctx, &v)
	if err != nil {
		return v, err
	}
	omitExplained(sagas)
	sagas = sagas[max(0, len(sagas)-maxSagas):]
	if err := inspect.Details(ctx, c.Pool, c.Store, false, sagas); err != nil {
		return v, err
	}
	v.Responses = apiErrors(sagas)
	events, err := inspect.Events(ctx, c.StatusConfig, sagas)
	if err != nil {
		return v, err
	}
	for _, s := range sagas {
		v.Sagas = append(v.Sagas, viewOf(s, events[s.ID]))
		v.NeedsAttention = v.NeedsAttention || s.Attention != ""
	}
	rejection, err := inspect.CancelRejection(ctx, c.StatusConfig, v.Key)
	if err != nil {
		return v, err
	}
	if !state.BeingCompensated() && state != saga.Compensated {
		v.CancelRejection = rejection
	}
	if v.ActionForms, err = c.actionForms(ctx, v, sagas, rejection == ""); err != nil {
		return v, err
	}
	if len(v.ActionForms) > 0 && v.ActionForms[0].First { // the form already shows the command
		v.Explanation.Next = ""
	}
	v.Actions, err = inspect.OperatorActions(ctx, c.Pool, v.Key, sagas)
	return v, err
}

// addDetails adds the aggregate's status and facts, from its service if that is the sample. It
// returns the state of its sagas, which is zero if it has none.
func (c *Console) addDetails(ctx context.Context, v *aggregateView) (state saga.State, err error) {
	found, err := inspect.List(ctx, c.StatusConfig, inspect.ListFilter{Filter: inspect.Filter{Source: v.Type}, ID: v.ID, Limit: 1})
	if err != nil {
		return state, err
	}
	for _, s := range found {
		v.Details, v.Erased = detailsOf(s), s.Erased
		v.RemainingEffects = s.RemainingEffects
		state, _ = saga.ParseState(s.State)
	}
	isSample, err := c.isSample(ctx, v.Type)
	if isSample {
		var own *Details
		if own, err = c.Sample.Details(ctx, v.ID); own != nil {
			v.Details = *own
		}
	}
	if err == nil && v.Status == "" {
		err = noSagaError(v.Key)
	}
	return state, err
}

func detailsOf(s inspect.Summary) Details {
	customer, amount := Fact{Name: "Customer", Value: s.Customer}, Fact{Name: "Amount", Value: "unknown"}
	switch {
	case s.Customer == "" && s.Erased:
		customer.Value = "erased"
	case s.Customer == "":
		customer.Value = "unknown"
	case !s.CustomerMasked:
		customer.Link = listPath(s.Aggregate, s.Customer)
	}
	if s.Amount != "" {
		amount.Value = s.Amount + " " + s.Currency
	}
	source := Fact{Name: "Source", Value: s.Aggregate, Link: listPath(s.Aggregate, "")}
	return Details{Status: s.State, Facts: []Fact{customer, amount, source}, Created: s.CreatedAt}
}

// explain adds the explanation, and returns the aggregate's sagas with their wait reasons.
func (c *Console) explain(ctx context.Context, v *aggregateView) ([]sagastore.SagaView, error) {
	sagas, err := inspect.Target{Key: v.Key}.Sagas(ctx, c.Store)
	if errors.Is(err, sagastore.ErrNoSaga) { // only the sample knows it
		v.Explanation, err = inspect.WhyOrder(ctx, c.StatusConfig, v.Key.String())
		return nil, err
	}
	if err == nil {
		err = inspect.Explain(ctx, c.Pool, c.Store, sagas)
	}
	if err == nil {
		v.Explanation, err = inspect.WhySagas(ctx, c.StatusConfig, sagas)
	}
	return sagas, err
}

// omitExplained clears the details of the deciding saga that the page's explanation already
// shows.
func omitExplained(sagas []sagastore.SagaView) {
	if len(sagas) == 0 {
		return
	}
	v := inspect.DecidingSaga(sagas)
	v.Reason = ""
	for i := range v.Steps {
		if t := &v.Steps[i]; t.Waits != "" && t.Waits == v.Waits {
			t.Waits, t.Reason = "", ""
		}
	}
}

// cancelPreview previews the cancel of an aggregate.
func (c *Console) cancelPreview(r *http.Request) (v confirmView, err error) {
	ctx := r.Context()
	v.Key = keyOf(r)
	if _, err := c.addDetails(ctx, &aggregateView{Key: v.Key}); err != nil {
		return v, err
	}
	switch rejection, err := inspect.CancelRejection(ctx, c.StatusConfig, v.Key); {
	case err != nil:
		return v, err
	case rejection != "":
		return v, fmt.Errorf("%w: %s", sagastore.ErrCancelRejected, rejection)
	}
	v.Plan, err = bulk.Preview(ctx, c.StatusConfig, bulk.Selection{Action: bulk.Cancel, ID: v.Key.String()}, 0, nil)
	if err != nil {
		return v, err
	}
	v.Title = "Cancel " + v.Type + " " + v.ID
	v.Submit = "/api" + AggregatePath(v.Type, v.ID) + "/cancel"
	return v, v.Plan.Require()
}

// cancel executes the previewed cancel of an aggregate. The sample cancels its own orders.
func (c *Console) cancel(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	k := keyOf(r)
	err := bulk.CancelAggregate(r.Context(), c.StatusConfig, k, in.Plan, by, c.cancelOrder)
	return actionResult{Result: map[string]string{"aggregate": k.Type, "id": k.ID}, Page: AggregatePath(k.Type, k.ID)}, err
}

func (c *Console) cancelOrder(ctx context.Context, id string, by sagastore.Action) error {
	if c.Sample == nil {
		return fmt.Errorf("%w: this console has no access to the order service; use `ebb saga cancel`", sagastore.ErrCancelRejected)
	}
	return c.Sample.Cancel(ctx, id, by)
}
