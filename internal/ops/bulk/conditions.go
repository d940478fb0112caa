package bulk

import (
	"context"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
)

// ConditionsPlan shows what both choices of conditions would do. Its ID is empty once the choice has been made.
type ConditionsPlan struct {
	ID string `json:"plan,omitempty"`
	conditions.Deployment
	Orders []conditions.Order `json:"aggregates"`
	// Refusals has an entry for each choice that is not allowed.
	Refusals []conditions.Refusal `json:"refusals,omitempty"`
}

// PreviewConditions plans the choice for a deployment, and saves the plan for CheckConditions.
func PreviewConditions(ctx context.Context, cfg inspect.StatusConfig, d conditions.Deployment) (ConditionsPlan, error) {
	plan := ConditionsPlan{Deployment: d, Orders: []conditions.Order{}}
	if d.Choice != nil {
		return plan, nil
	}
	orders, err := conditions.Forecast(ctx, cfg.Store, d)
	if err != nil {
		return plan, err
	}
	plan.Orders = orders
	plan.Refusals = d.Refusals(orders)

	header := Header{Action: ChooseConditions, Summary: "Choose the conditions for the calls that were waiting", target: conditionsTarget(d)}
	err = header.save(ctx, cfg.Pool, decidedCalls(orders))
	plan.ID = header.ID
	return plan, err
}

func conditionsTarget(d conditions.Deployment) string {
	return "the deployment of " + d.AppliedAt.Format(time.RFC3339Nano)
}

// decidedCalls returns the calls that the choice decides, without their turns. It never returns nil.
func decidedCalls(orders []conditions.Order) []conditions.Call {
	calls := []conditions.Call{}
	for _, o := range orders {
		for _, call := range o.Calls {
			if call.Turn != conditions.Follows {
				call.Turn = ""
				calls = append(calls, call)
			}
		}
	}
	return calls
}

// Check returns ErrBlocked with the way out, if the plan does not allow a choice.
func (p ConditionsPlan) Check(choice saga.ConditionChoice) error {
	for _, r := range p.Refusals {
		if r.Conditions == choice {
			return fmt.Errorf("%w: %s. %s", ErrBlocked, r.Reason, r.WayOut)
		}
	}
	return nil
}

// CheckConditions returns nil if a choice may be stored now. With the ID of a plan, it also requires that the choice decides
// only calls which that plan has shown. The choice cannot leave a call out, so it is refused as a whole instead.
//
// Errors: ErrBlocked, ErrChanged, ErrNoPlan, ErrInvalid.
func CheckConditions(
	ctx context.Context, cfg inspect.StatusConfig, d conditions.Deployment, choice saga.ConditionChoice, plan string,
) error {
	if d.Choice != nil { // the store accepts the same choice again, and refuses the other
		return nil
	}
	orders, err := conditions.Forecast(ctx, cfg.Store, d)
	if err != nil {
		return err
	}
	if err := (ConditionsPlan{Refusals: d.Refusals(orders)}).Check(choice); err != nil {
		return err
	}
	if plan == "" {
		return nil
	}

	_, shown, err := loadFor[conditions.Call](ctx, cfg.Pool, plan, ChooseConditions, conditionsTarget(d))
	if err != nil {
		return err
	}
	type step struct{ saga, destination string }
	previewed := map[step]saga.CallForecast{}
	for _, call := range shown {
		previewed[step{call.Saga, call.Destination}] = call.Under(choice)
	}
	for _, call := range decidedCalls(orders) {
		was := previewed[step{call.Saga, call.Destination}]
		if was != saga.ForecastUnknown && was != call.Under(choice) {
			return fmt.Errorf("the call to %s of saga %s: %w", call.Destination, call.Saga, ErrChanged)
		}
	}
	return nil
}
