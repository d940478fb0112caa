package console

import (
	"errors"
	"net/http"
	"strconv"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// conditionsPath returns the path of the page about the conditions of a version's deployment.
func conditionsPath(destination string, version int) string {
	return destinationPath(destination) + "/conditions/" + strconv.Itoa(version)
}

// conditionsView is the data of the page on which an operator chooses the conditions of a deployment.
type conditionsView struct {
	bulk.ConditionsPlan
	Path string
}

// maxForecastOrders is how many orders the page lists. Its totals have all of them.
const maxForecastOrders = 100

// forecastTotal is a row of the page's totals.
type forecastTotal struct {
	Destination, Old, New, When string
	Calls                       int
}

// Totals sums up what each choice does.
func (v conditionsView) Totals() []forecastTotal {
	var rows []forecastTotal
	for _, t := range conditions.Totals(v.Orders) {
		rows = append(rows, forecastTotal{t.Destination, conditions.Words(t.Old), conditions.Words(t.New), t.Turn.Words(), t.Calls})
	}
	return rows
}

// forecastOrder is a row of the page's orders.
type forecastOrder struct{ Aggregate, AggregateID, Old, New, AgainstOld, AgainstNew string }

// Listed returns the first orders.
func (v conditionsView) Listed() []forecastOrder {
	var rows []forecastOrder
	for _, o := range v.Orders[:len(v.Orders)-v.Unlisted()] {
		rows = append(rows, forecastOrder{
			o.Aggregate, o.AggregateID, o.Under(saga.OldConditions), o.Under(saga.NewConditions),
			o.Objection(saga.OldConditions), o.Objection(saga.NewConditions),
		})
	}
	return rows
}

// Refuses reports whether the plan does not allow a choice.
func (v conditionsView) Refuses(choice saga.ConditionChoice) bool { return v.Check(choice) != nil }

// Unlisted counts the orders that Listed omits.
func (v conditionsView) Unlisted() int { return max(0, len(v.Orders)-maxForecastOrders) }

// IfOld describes the choice of the old conditions.
func (conditionsView) IfOld() string { return conditions.Consequence(saga.OldConditions) }

// IfNew describes the choice of the new conditions.
func (conditionsView) IfNew() string { return conditions.Consequence(saga.NewConditions) }

func (c *Console) conditionsPage(r *http.Request) (conditionsView, error) {
	plan, err := c.conditionsPlan(r)
	return conditionsView{ConditionsPlan: plan, Path: conditionsPath(plan.Destination, plan.Version)}, err
}

func (c *Console) conditionsPlan(r *http.Request) (bulk.ConditionsPlan, error) {
	d, err := c.deployment(r)
	if err != nil {
		return bulk.ConditionsPlan{}, err
	}
	return bulk.PreviewConditions(r.Context(), c.StatusConfig, d)
}

// deployment returns the deployment of the version in the path.
func (c *Console) deployment(r *http.Request) (conditions.Deployment, error) {
	version, err := strconv.Atoi(r.PathValue("version"))
	if err != nil {
		return conditions.Deployment{}, errNotFound
	}
	if version < 1 {
		return conditions.Deployment{}, errNotFound
	}
	d, err := conditions.Describe(r.Context(), c.Store, r.PathValue("name"), version)
	if errors.Is(err, conditions.ErrUnchanged) {
		return d, &statusError{http.StatusNotFound, err}
	}
	return d, err
}

type conditionsInput struct {
	planInput
	Use saga.ConditionChoice `json:"use"`
}

func (c *Console) chooseConditions(r *http.Request, in conditionsInput, by sagastore.Action) (actionResult, error) {
	if !in.Use.IsValid() {
		return actionResult{}, invalidField("use", "choose the old or the new conditions", errors.New(`"use" must be old or new`))
	}
	d, err := c.deployment(r)
	if err != nil {
		return actionResult{}, err
	}
	if err := bulk.CheckConditions(r.Context(), c.StatusConfig, d, in.Use, in.Plan); err != nil {
		return actionResult{}, err
	}
	if err := c.Store.Operator.ChooseConditions(r.Context(), d.Destination, d.Version, in.Use, by); err != nil {
		return actionResult{}, err
	}
	d, err = c.deployment(r)
	return actionResult{Result: d, Page: conditionsPath(d.Destination, d.Version)}, err
}

// ConditionsPath returns the page that answers the aggregate's question about changed conditions, or "" if it has none.
func (v aggregateView) ConditionsPath() string {
	if v.Step == nil {
		return ""
	}
	q, isAsking := explain.ConditionQuestion(*v.Step)
	if !isAsking {
		return ""
	}
	return conditionsPath(q.Dest, q.Version)
}
