package console

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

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
	Status  string // the state of its sagas
	Facts   []fact
	Created time.Time
	Erased  bool
	// RemainingEffects lists the destinations at which an effect remains.
	RemainingEffects []string
	Explanation      inspect.Explanation
	// Responses holds the API's own errors for the steps of the saga that Explanation describes.
	NeedsAttention bool // requires operator action
	ActionForms    []actionForm
	// CancelRejection explains why an aggregate that is not being compensated cannot be canceled.
	CancelRejection string
	Sagas           []sagaView
	Actions         []inspect.OperatorAction
}

// fact is a labeled value. Link is optional.
type fact struct{ Name, Value, Link string }

// aggregatePath returns the path of an aggregate's page.
func aggregatePath(source, id string) string {
	return "/aggregates/" + url.PathEscape(source) + "/" + url.PathEscape(id)
}

func keyOf(r *http.Request) sagastore.Key {
	return sagastore.Key{Type: r.PathValue("source"), ID: r.PathValue("aggregateId")}
}

func (c *Console) aggregatePage(r *http.Request) (v aggregateView, err error) {
	ctx := r.Context()
	v.Key = keyOf(r)
	summary, err := c.summary(ctx, v.Key)
	if err != nil {
		return v, err
	}
	v.Status = summary.State
	v.Facts = factsOf(summary)
	v.Created = summary.CreatedAt
	v.Erased = summary.Erased
	v.RemainingEffects = summary.RemainingEffects
	sagas, err := c.explain(ctx, &v)
	if err != nil {
		return v, err
	}
	omitExplained(sagas)
	sagas = sagas[max(0, len(sagas)-maxSagas):]
	if err := inspect.Details(ctx, c.Pool, c.Store, false, sagas); err != nil {
		return v, err
	}
	events, err := inspect.Events(ctx, c.StatusConfig, sagas)
	if err != nil {
		return v, err
	}
	for _, s := range sagas {
		v.Sagas = append(v.Sagas, viewOf(s, events[slices.IndexFunc(events, func(e inspect.Event) bool { return e.ID == s.ID })]))
		v.NeedsAttention = v.NeedsAttention || s.Attention != ""
	}
	rejection, err := inspect.CancelRejection(ctx, c.StatusConfig, v.Key)
	if err != nil {
		return v, err
	}
	state, _ := saga.ParseState(summary.State)
	if !state.BeingCompensated() && state != saga.Compensated {
		v.CancelRejection = rejection
	}
	v.ActionForms, err = c.actionForms(ctx, v, sagas, rejection == "")
	if err != nil {
		return v, err
	}
	if len(v.ActionForms) > 0 && v.ActionForms[0].First { // the form already shows the command
		v.Explanation.Next = ""
	}
	v.Actions, err = inspect.OperatorActions(ctx, c.Pool, v.Key, sagas)
	return v, err
}

// summary returns the aggregate's row in the list, or sagastore.ErrNoSaga.
func (c *Console) summary(ctx context.Context, k sagastore.Key) (inspect.Summary, error) {
	found, err := inspect.List(ctx, c.StatusConfig, inspect.ListFilter{Key: k, Limit: 1})
	if err != nil {
		return inspect.Summary{}, err
	}
	if len(found) == 0 {
		return inspect.Summary{}, noSagaError(k)
	}
	return found[0], nil
}

func factsOf(s inspect.Summary) []fact {
	customer := fact{Name: "Customer", Value: s.Customer}
	switch {
	case s.Customer == "" && s.Erased:
		customer.Value = "erased"
	case s.Customer == "":
		customer.Value = "unknown"
	case !s.CustomerMasked:
		customer.Link = listPath(s.Aggregate, s.Customer)
	}
	amount := fact{Name: "Amount", Value: "unknown"}
	if s.Amount != "" {
		amount.Value = s.Amount + " " + s.Currency
	}
	source := fact{Name: "Source", Value: s.Aggregate, Link: listPath(s.Aggregate, "")}
	return []fact{customer, amount, source}
}

// explain adds the explanation, and returns the aggregate's sagas with their wait reasons.
func (c *Console) explain(ctx context.Context, v *aggregateView) ([]sagastore.SagaView, error) {
	sagas, err := inspect.Target{Key: v.Key}.Sagas(ctx, c.Store)
	if err != nil {
		return nil, err
	}
	if err := inspect.Explain(ctx, c.Pool, c.Store, sagas); err != nil {
		return nil, err
	}
	v.Explanation, err = inspect.WhySagas(ctx, c.StatusConfig, sagas)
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
			t.Waits = ""
			t.Reason = ""
		}
	}
}

// cancelPreview previews the cancel of an aggregate.
func (c *Console) cancelPreview(r *http.Request) (v confirmView, err error) {
	ctx := r.Context()
	v.Key = keyOf(r)
	if _, err := c.summary(ctx, v.Key); err != nil {
		return v, err
	}
	switch rejection, err := inspect.CancelRejection(ctx, c.StatusConfig, v.Key); {
	case err != nil:
		return v, err
	case rejection != "":
		return v, fmt.Errorf("%w: %s", sagastore.ErrCancelRejected, rejection)
	}
	v.Plan, err = bulk.Preview(ctx, c.StatusConfig, bulk.Selection{
		Action: bulk.Cancel, Filter: inspect.Filter{ID: v.Key.String()},
	}, 0, nil)
	if err != nil {
		return v, err
	}
	v.Title = "Cancel " + v.Type + " " + v.ID
	v.Submit = "/api" + aggregatePath(v.Type, v.ID) + "/cancel"
	if err := v.Plan.Require(); err != nil {
		return v, err
	}
	v.Table, err = c.newPlanTable(ctx, v.Plan)
	return v, err
}

// cancel executes the previewed cancel of an aggregate.
func (c *Console) cancel(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	k := keyOf(r)
	err := bulk.CancelAggregate(r.Context(), c.StatusConfig, k, in.Plan, by)
	return actionResult{Result: map[string]string{"source": k.Type, "aggregateId": k.ID}, Page: aggregatePath(k.Type, k.ID)}, err
}
