package conditions

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// aggregatesPerSnapshot is how many aggregates Forecast loads at once.
const aggregatesPerSnapshot = 256

// Order is an aggregate that has a call which the choice decides.
type Order struct {
	Aggregate   string `json:"source"`
	AggregateID string `json:"aggregateId"`
	// Calls lists the calls that the choice decides, and those that follow them.
	Calls []Call `json:"calls"`
	saga.Mismatch
	// Joined lists the destinations that the deployment has added and the order has calls at, as after a replay. It is set only if
	// the old conditions would make a call that the new ones may not, and rules them out.
	Joined []string `json:"joined,omitempty"`
}

// Key returns the order's key.
func (o Order) Key() sagastore.Key { return sagastore.Key{Type: o.Aggregate, ID: o.AggregateID} }

// Call is an unfinished call, with what becomes of it under each choice.
type Call struct {
	Saga        string            `json:"sagaId"`
	Destination string            `json:"destination"`
	Old         saga.CallForecast `json:"old"`
	New         saga.CallForecast `json:"new"`
	Turn        Turn              `json:"turn"`
}

// Under returns the call's forecast under a choice.
func (c Call) Under(choice saga.ConditionChoice) saga.CallForecast {
	if choice == saga.NewConditions {
		return c.New
	}
	return c.Old
}

// Turn says when a call's forecast comes true.
type Turn string

// Turns. The choice decides the calls of all but Follows.
const (
	Now     Turn = "now"     // it has parked for the choice
	Later   Turn = "later"   // it is not due yet
	Unsure  Turn = "unsure"  // a request may have taken effect, and the choice counts only if it has not
	Follows Turn = "follows" // it waits for a call that the choice decides
)

// Words describes a turn.
func (t Turn) Words() string {
	switch t {
	case Now:
		return "at once"
	case Later:
		return "when it is due"
	case Unsure:
		return "only if its open request has had no effect"
	default:
		return "after the calls that the choice decides"
	}
}

// Words describes a forecast.
func Words(f saga.CallForecast) string {
	switch f {
	case saga.ForecastSend:
		return "sent"
	case saga.ForecastSkip:
		return "skipped"
	case saga.ForecastReject:
		return "rejected"
	case saga.ForecastPark:
		return "needs action"
	default:
		return "not known yet"
	}
}

// Forecast returns the orders whose calls the choice for d decides.
func Forecast(ctx context.Context, store *sagastore.Store, d Deployment) ([]Order, error) {
	keys, err := waitingAggregates(ctx, store, d)
	if err != nil {
		return nil, err
	}
	orders := []Order{}
	for chunk := range slices.Chunk(keys, aggregatesPerSnapshot) {
		tested, err := store.Views.TestConditions(ctx, chunk, endpoint.TestConditions)
		if err != nil {
			return nil, err
		}
		for _, a := range tested {
			if calls := d.forecastCalls(a); len(calls) > 0 {
				orders = append(orders, Order{a.Type, a.Key, calls, a.Mismatch(), d.joinedBy(a.Aggregate, calls)})
			}
		}
	}
	return orders, nil
}

// waitingAggregates returns each aggregate that has an unfinished call from before d, at a destination that d has changed.
func waitingAggregates(ctx context.Context, store *sagastore.Store, d Deployment) ([]sagastore.Key, error) {
	var keys []sagastore.Key
	isListed := map[sagastore.Key]bool{}
	for _, change := range d.Changes {
		v, err := store.Definitions.VersionOf(ctx, change.Destination, change.Version)
		if err != nil {
			return nil, err
		}
		waiting, err := store.Views.AggregatesWaitingBefore(ctx, v)
		if err != nil {
			return nil, err
		}
		for _, key := range waiting {
			if !isListed[key] {
				isListed[key] = true
				keys = append(keys, key)
			}
		}
	}
	return keys, nil
}

// forecastCalls returns the calls of one aggregate that the choice decides, or may once their conditions can be tested.
// The calls that follow those come last.
func (d Deployment) forecastCalls(a sagastore.TestedAggregate) []Call {
	var calls []Call
	var decided, others []sagastore.TestedCall
	for _, c := range a.Calls {
		if !c.Step.IsNotice() && slices.ContainsFunc(c.History.Versions[1:], d.includes) {
			call := d.describe(a, c, turnOf(c.Step))
			if call.New == saga.ForecastUnknown || call.New != call.Old {
				calls = append(calls, call)
				decided = append(decided, c)
				continue
			}
		}
		others = append(others, c)
	}
	for _, c := range others {
		follows := func(earlier sagastore.TestedCall) bool { return c.Saga.Follows(c.Step, earlier.Saga, earlier.Step) }
		if slices.ContainsFunc(decided, follows) {
			calls = append(calls, d.describe(a, c, Follows))
		}
	}
	return calls
}

// joinedBy returns Order.Joined for an aggregate with the given calls.
func (d Deployment) joinedBy(a *saga.Aggregate, calls []Call) []string {
	if !slices.ContainsFunc(calls, func(c Call) bool { return c.Turn != Follows && c.Old != saga.ForecastSkip }) {
		return nil
	}
	var added []string
	for _, change := range d.Changes {
		if len(change.Old) == 0 {
			added = append(added, change.Destination)
		}
	}
	return a.CallsAmong(added)
}

// includes reports whether v is one of the deployment's changes.
func (d Deployment) includes(v saga.TestedVersion) bool {
	return slices.ContainsFunc(d.Changes, func(c Change) bool { return c.Destination == v.Dest && c.Version == v.Version })
}

// describe returns what becomes of a call under each choice.
func (d Deployment) describe(a sagastore.TestedAggregate, c sagastore.TestedCall, turn Turn) Call {
	forecast := func(choice saga.ConditionChoice) saga.CallForecast {
		history := c.History
		history.Versions = slices.Clone(history.Versions)
		for i, v := range history.Versions {
			if d.includes(v) {
				history.Versions[i].Choice = choice
			}
		}
		return a.Forecast(a.Env, c.Saga.ID, c.Step.Dest, history)
	}
	return Call{c.Saga.ID.String(), c.Step.Dest, forecast(saga.OldConditions), forecast(saga.NewConditions), turn}
}

func turnOf(t *saga.Step) Turn {
	switch {
	case t.InDoubt(), t.State == saga.Calling:
		return Unsure
	case t.Code == saga.ReasonConditionChanged:
		return Now
	}
	return Later
}

// Total counts the calls that have the same destination, forecasts and turn. Its Saga is empty.
type Total struct {
	Call
	Calls int
}

// Totals sums up the calls of the orders. Those that only follow come last.
func Totals(orders []Order) []Total {
	var totals []Total
	for _, o := range orders {
		for _, call := range o.Calls {
			call.Saga = ""
			i := slices.IndexFunc(totals, func(t Total) bool { return t.Call == call })
			if i < 0 {
				i = len(totals)
				totals = append(totals, Total{Call: call})
			}
			totals[i].Calls++
		}
	}
	rank := func(t Total) int { return slices.Index([]Turn{Now, Later, Unsure, Follows}, t.Turn) }
	slices.SortStableFunc(totals, func(x, y Total) int { return cmp.Compare(rank(x), rank(y)) })
	return totals
}

// Under says what a choice does to the order's calls, as in "charge: skipped, label: sent".
func (o Order) Under(choice saga.ConditionChoice) string {
	var parts []string
	for _, call := range o.Calls {
		parts = append(parts, call.Destination+": "+Words(call.Under(choice)))
	}
	return strings.Join(parts, ", ")
}
