package conditions_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestMain(m *testing.M) { testkit.Main(m) }

var by = sagastore.Action{Who: "ops", Reason: "test"}

const (
	inEuros   = `event.currency == "EUR"`
	inDollars = `event.currency == "USD"`
)

// shop has orders that wait for their stock, and are then charged.
type shop struct {
	*flowtest.Engine
	t *testing.T
}

// newShop starts with the given files, and pauses the stock.
func newShop(t *testing.T, files flowtest.Files) shop {
	t.Parallel()
	files["sources/order.yaml"] = `{ aggregate: order, topic: orders, created_by: placed, canceled_by: canceled,
  unique_by: { placed: once, canceled: once } }`
	files["consumers/stock.yaml"] = "{ destination: stock, on: placed, handler: go }"
	s := shop{flowtest.Start(t, files), t}
	require.NoError(t, s.Store.Operator.Pause(t.Context(), "stock", 0, by))
	return s
}

// providers returns a file for each pair of a name and a condition.
func providers(pairs ...string) flowtest.Files {
	files := flowtest.Files{}
	for i := 0; i < len(pairs); i += 2 {
		const format = "{ destination: %s, on: placed, after: stock, labels: { do: charge }, when: '%s', handler: go }"
		files["consumers/"+pairs[i]+".yaml"] = fmt.Sprintf(format, pairs[i], pairs[i+1])
	}
	return files
}

// place places an order, which waits for its stock.
func (s shop) place(order, currency string) {
	s.t.Helper()
	s.Play(order, wording.Waiting, "{ event: placed, payload: { currency: "+currency+" }, calls: [] }")
}

func (s shop) resumeStock() {
	s.t.Helper()
	require.NoError(s.t, s.Store.Operator.Resume(s.t.Context(), "stock", by))
}

// expect requires exactly the given calls for order 1, and its status afterward.
func (s shop) expect(calls string, status wording.Status) {
	s.t.Helper()
	s.Play("1", status, "{ wait: 1s, calls: ["+calls+"] }")
}

func (s shop) choose(destination string, version int, choice saga.ConditionChoice) {
	s.t.Helper()
	require.NoError(s.t, s.Store.Operator.ChooseConditions(s.t.Context(), destination, version, choice, by))
}

func (s shop) why() inspect.Explanation {
	s.t.Helper()
	why, err := inspect.Why(s.t.Context(), s.StatusConfig, "order/1")
	require.NoError(s.t, err)
	return why
}

func (s shop) step(destination string) *saga.Step {
	s.t.Helper()
	sagas, err := s.Store.Views.SagasOf(s.t.Context(), sagastore.Key{Type: "order", ID: "1"})
	require.NoError(s.t, err)
	return sagas[0].Step(destination, saga.Do)
}

// afterSplit returns a shop whose order in dollars was waiting while a second provider took over that currency.
func afterSplit(t *testing.T) shop {
	s := newShop(t, providers("first", "true"))
	s.place("1", "USD")
	s.Apply(providers("first", inEuros, "second", inDollars))
	s.resumeStock()
	return s
}

func TestSplit_AsksAndNamesTheOtherCalls(t *testing.T) {
	s := afterSplit(t)
	s.expect("stock", wording.NeedsAction)

	why := s.why()
	require.Equal(t, "Conditions changed", why.Headline.Title)
	require.Equal(t, "ebb destination conditions first 2", why.Next.Fix.Command())
	require.Equal(t, "Order 1 also has a call to stock (made). "+
		"Should the calls that were waiting during the deployment follow the old conditions or the new ones? "+
		"If they should finish as they began, run `ebb destination conditions first 2 --use old --reason TEXT`; "+
		"Ebb sends the charge of order 1. "+
		"If the change is meant for them too, first see the plan, which refuses that "+
		"because the order has no step at second, so the new conditions could leave its work undone",
		why.Next.Choice.String())
	causes, err := inspect.StoppedCauses(t.Context(), s.StatusConfig)
	require.NoError(t, err)
	require.Len(t, causes, 1)
	require.Equal(t, why.Next.Fix, causes[0].Fix)

	d, err := conditions.Describe(t.Context(), s.Store, "first", 0)
	require.NoError(t, err)
	require.Nil(t, d.Choice)
	waiting := sagastore.WaitingCalls{Unsent: 1, Parked: 1}
	require.Equal(t, []conditions.Change{
		{Destination: "first", Version: 2, Old: []string{"when: true"}, New: []string{"when: " + inEuros}, WaitingCalls: waiting},
		{Destination: "second", Version: 1, New: []string{"when: " + inDollars}},
	}, d.Changes)

	s.choose("first", 2, saga.OldConditions)
	s.expect("first", wording.Completed)
	s.Play("2", wording.Completed, "{ event: placed, payload: { currency: USD }, calls: [stock, second] }")
}

func TestChoice_ReleasesMoreOrdersThanOneBatch(t *testing.T) {
	testkit.Slow(t)
	const orders = 300
	s := newShop(t, flowtest.Files{"consumers/first.yaml": "{ destination: first, on: placed, handler: go }"})
	for i := range orders {
		require.NoError(t, s.Ingest(t.Context(), sagastore.Key{Type: "order", ID: fmt.Sprint(i)}, "placed", []byte("{}")))
	}
	s.Apply(flowtest.Files{"consumers/first.yaml": "{ destination: first, on: placed, when: has(event.total), handler: go }"})
	latest, err := s.Store.Definitions.VersionOf(t.Context(), "first", 2)
	require.NoError(t, err)
	file, err := endpoint.ParseVersion(latest)
	require.NoError(t, err)
	first, err := endpoint.New(endpoint.Config{Live: file, Store: endpoint.StoreOf(s.Store)})
	require.NoError(t, err)
	defer first.Close()
	requireParked := func(want int64) {
		t.Helper()
		waiting, err := s.Store.Views.CallsWaitingBefore(t.Context(), latest)
		require.NoError(t, err)
		require.Equal(t, sagastore.WaitingCalls{Unsent: orders, Parked: want}, waiting)
	}
	claim := sagastore.ClaimRequest{Destination: "first", Direction: saga.Do, Limit: orders, TestConditions: first.TestConditions}
	for isBusy := true; isBusy; {
		batch, err := s.Store.Steps.Claim(t.Context(), claim)
		require.NoError(t, err)
		isBusy = batch.Busy > 0
	}
	requireParked(orders)

	s.choose("first", 2, saga.OldConditions)
	_, err = s.Store.Compensations.Sweep(t.Context(), 0, 1)
	require.NoError(t, err)
	requireParked(0)
}

func TestNewConditions_StopAnOrderThatLacksTheAddedProvider(t *testing.T) {
	s := afterSplit(t)
	s.choose("first", 2, saga.NewConditions) // as if Ebb had read the order only afterward
	s.expect("stock", wording.NeedsAction)
	require.Equal(t, "New conditions do not fit", s.why().Headline.Title)

	require.NoError(t, s.retry("first"))
	s.expect("first", wording.Completed)
}

func TestNewConditions_SkipAndGiveNothingUp(t *testing.T) {
	s := newShop(t, providers("first", "true", "second", inEuros))
	s.place("1", "USD")
	s.Apply(providers("first", inEuros, "second", "!("+inDollars+")"))
	s.resumeStock()
	s.expect("stock", wording.NeedsAction)
	s.choose("second", 2, saga.NewConditions) // any file names its deployment
	s.expect("", wording.Completed)
	require.Equal(t, saga.ReasonSkippedByCondition, s.step("first").Code)
}

func TestReleasedCall_CompensatesIfRejected(t *testing.T) {
	s := afterSplit(t)
	s.expect("stock", wording.NeedsAction)
	s.choose("first", 2, saga.OldConditions)
	s.expect("{ destination: first, result: rejected }, { destination: stock, call: undo }", wording.Undone)
}

func TestCancel_NeedsNoChoice(t *testing.T) {
	s := afterSplit(t)
	s.expect("stock", wording.NeedsAction)
	s.Play("1", wording.Undone, "{ event: canceled, calls: [{ destination: stock, call: undo }] }")
}

func TestChoice_IsMadeOnceAndAudited(t *testing.T) {
	s := afterSplit(t)
	s.choose("first", 2, saga.OldConditions)
	s.choose("second", 1, saga.OldConditions)
	err := s.Store.Operator.ChooseConditions(t.Context(), "first", 2, saga.NewConditions, by)
	require.ErrorIs(t, err, sagastore.ErrConditionsChosen)
	s.expect("stock, first", wording.Completed)

	var entries []string
	const sql = "SELECT array_agg(who || ': ' || action || ' for ' || target) FROM ebb.operator_actions WHERE action LIKE 'choose%'"
	require.NoError(t, s.Pool.QueryRow(t.Context(), sql).Scan(&entries))
	require.Equal(t, []string{"ops: choose old conditions for first version 2, second version 1"}, entries)
}

func TestRollback_ChargesOnceUnderEitherChoice(t *testing.T) {
	for choice, provider := range map[saga.ConditionChoice]string{saga.OldConditions: "second", saga.NewConditions: "first"} {
		t.Run(string(choice), func(t *testing.T) {
			s := newShop(t, providers("first", inEuros, "second", inDollars))
			s.place("1", "USD")
			s.Apply(providers("first", "true", "second", `event.currency == "none"`))
			s.resumeStock()
			s.expect("stock", wording.NeedsAction)
			require.Contains(t, s.why().Next.Choice.Question, "second (made only under the old conditions)")
			s.choose("first", 2, choice)
			s.expect(provider, wording.Completed)
		})
	}
}

func TestRollback_EndsTheQuestion(t *testing.T) {
	s := afterSplit(t)
	s.expect("stock", wording.NeedsAction)
	s.Apply(providers("first", "true", "second", `event.currency == "none"`))
	s.expect("first", wording.Completed)
}

func TestUnaffectedOrder_NeedsNoChoice(t *testing.T) {
	s := newShop(t, providers("first", "true"))
	s.place("1", "EUR")
	s.Apply(providers("first", inEuros, "second", inDollars))
	s.resumeStock()
	s.expect("stock, first", wording.Completed)
}

// The choice for a later deployment covers only the calls whose fate that deployment changes.
func TestLaterChoice_DoesNotAnswerAnEarlierQuestion(t *testing.T) {
	s := afterSplit(t)
	s.expect("stock", wording.NeedsAction)
	s.Apply(providers("first", `event.currency in ["EUR", "CHF"]`))
	s.choose("first", 3, saga.NewConditions)
	s.expect("", wording.NeedsAction)
	require.Equal(t, "ebb destination conditions first 2", s.why().Next.Fix.Command())
	s.choose("first", 2, saga.OldConditions)
	s.expect("first", wording.Completed)
}

func TestRetry_DoesNotBypassTheQuestion(t *testing.T) {
	s := afterSplit(t)
	s.expect("stock", wording.NeedsAction)
	require.ErrorIs(t, s.retry("first"), saga.ErrConditionChanged)
	s.expect("", wording.NeedsAction)
	s.choose("first", 2, saga.OldConditions)
	s.expect("first", wording.Completed)
}

func (s shop) retry(destination string) (refusal error) {
	s.t.Helper()
	sagas, err := s.Store.Views.SagasOf(s.t.Context(), sagastore.Key{Type: "order", ID: "1"})
	require.NoError(s.t, err)
	steps := []sagastore.SelectedStep{{Saga: sagas[0].ID, Dest: destination, Dir: saga.Do, Epoch: s.step(destination).Epoch}}
	noteResult := func(_ context.Context, _ pgx.Tx, results []sagastore.Released) error {
		refusal = results[0].Err
		return nil
	}
	require.NoError(s.t, s.Store.Operator.RetryAll(s.t.Context(), steps, nil, 1, by, noteResult))
	return refusal
}

// A version that cannot be tested hides no change, and its correction is none.
func TestBrokenCondition_IsLeftOutOfTheComparison(t *testing.T) {
	for corrected, status := range map[string]wording.Status{inDollars: wording.Completed, inEuros: wording.NeedsAction} {
		t.Run(corrected, func(t *testing.T) {
			s := newShop(t, providers("first", "true"))
			s.place("1", "USD")
			s.Apply(providers("first", `event.curency == "USD"`))
			s.resumeStock()
			s.expect("stock, { destination: first, result: parked }", wording.NeedsAction)
			s.Apply(providers("first", corrected))
			require.NoError(t, s.retry("first"))
			if status == wording.NeedsAction {
				s.expect("", status)
				s.choose("first", 3, saga.OldConditions)
			}
			s.expect("first", wording.Completed)
		})
	}
}

func TestDelayedCall_IsTestedAgainWhenItWakes(t *testing.T) {
	delayed := func(when string) flowtest.Files {
		return flowtest.Files{"consumers/first.yaml": "{ destination: first, on: placed, delay: 48h, when: '" + when + "', handler: go }"}
	}
	for _, isChosenInAdvance := range []bool{false, true} {
		t.Run(fmt.Sprint(isChosenInAdvance), func(t *testing.T) {
			s := newShop(t, delayed("true"))
			s.resumeStock()
			s.Play("1", wording.Waiting, "{ event: placed, payload: { currency: USD }, calls: [stock] }")
			s.Apply(delayed(inEuros))
			if isChosenInAdvance {
				s.choose("first", 2, saga.OldConditions)
				s.expect("", wording.Waiting)
				s.Play("1", wording.Completed, "{ wait: 49h, calls: [first] }")
				return
			}
			s.Play("1", wording.NeedsAction, "{ wait: 49h, calls: [] }")
			s.choose("first", 2, saga.OldConditions)
			s.expect("first", wording.Completed)
		})
	}
}

func TestNotice_FollowsTheNewConditions(t *testing.T) {
	mail := func(when string) flowtest.Files {
		const rest = ", on: placed, after: stock, handler: go, undo: none, on_rejected: ignore }"
		return flowtest.Files{"consumers/mail.yaml": "{ destination: mail, when: " + when + rest}
	}
	s := newShop(t, mail("true"))
	s.place("1", "USD")
	s.Apply(mail("false"))
	s.resumeStock()
	s.expect("stock", wording.Completed)
	_, err := conditions.Describe(t.Context(), s.Store, "mail", 2)
	require.ErrorIs(t, err, conditions.ErrUnchanged)
}

// A new condition that reads another call is tested only once that call has ended.
func TestNewGuard_WaitsForTheCallThatItReads(t *testing.T) {
	files := providers("first", "true", "voucher", "true")
	s := newShop(t, files)
	require.NoError(t, s.Store.Operator.Pause(t.Context(), "voucher", 0, by))
	s.place("1", "USD")
	s.Apply(providers("first", "!has(from.voucher)"))
	s.resumeStock()
	s.expect("stock", wording.Waiting)
	require.NoError(t, s.Store.Operator.Resume(t.Context(), "voucher", by))
	s.expect("{ destination: voucher, response: { status: 200, body: { id: v1 } } }", wording.NeedsAction)
	s.choose("first", 2, saga.NewConditions)
	s.expect("", wording.Completed)
}

func routes(otherwise string, pairs ...string) flowtest.Files {
	text := "destination: first\non: placed\nafter: stock\nbase_url: https://pay.example.com\nidempotent: true\n" +
		"result: [succeeded: status == 200]\notherwise: " + otherwise + "\nroutes:\n"
	for i := 0; i < len(pairs); i += 2 {
		text += fmt.Sprintf("  - { when: '%s', url: %s, undo: none }\n", pairs[i], pairs[i+1])
	}
	return flowtest.Files{"consumers/first.yaml": text}
}

func chargeAt(url string) string {
	return "{ destination: first, request: { url: " + url + " }, response: { status: 200 } }"
}

func TestRoutes_AskOnlyIfNoneMatchesAnyMore(t *testing.T) {
	t.Run("another route", func(t *testing.T) {
		s := newShop(t, routes("skip", inEuros, "/eur", inDollars, "/usd"))
		s.place("1", "USD")
		s.Apply(routes("skip", inEuros, "/eur", "true", "/other"))
		s.resumeStock()
		s.expect("stock, "+chargeAt("/other"), wording.Completed)
	})
	for _, otherwise := range []string{"skip", "reject"} {
		t.Run(otherwise, func(t *testing.T) {
			s := newShop(t, routes(otherwise, inEuros, "/eur", inDollars, "/usd"))
			s.place("1", "USD")
			s.Apply(routes(otherwise, inEuros, "/eur", inDollars, "/dollars"))
			s.Apply(routes(otherwise, inEuros, "/eur"))
			s.resumeStock()
			s.expect("stock", wording.NeedsAction)
			s.choose("first", 3, saga.OldConditions)
			s.expect(chargeAt("/dollars"), wording.Completed)
		})
	}
}

// rename registers the file of "first" under another name with a new condition, as `ebb apply` does.
func (s shop) rename(when string) {
	s.t.Helper()
	spec, err := config.Parse("renamed.yaml", []byte(providers("renamed", when)["consumers/renamed.yaml"]))
	require.NoError(s.t, err)
	spec.Aggregate = "order"
	renamed := &sagastore.Version{Destination: endpoint.Destination(spec), Version: 1}
	renamed.FormerNames = []string{"first"}
	removal := &sagastore.Version{Destination: sagastore.Destination{Name: "first"}, Version: 2, Removed: true}
	_, err = s.Store.Definitions.Register(s.t.Context(), []*sagastore.Version{renamed, removal})
	require.NoError(s.t, err)
}

func TestRename_AsksAboutTheNewCondition(t *testing.T) {
	tests := map[string]struct {
		before, after string
		choice        saga.ConditionChoice
		calls         string
		status        wording.Status
	}{
		"off, old": {"true", inEuros, saga.OldConditions, "first", wording.Completed},
		"off, new": {"true", inEuros, saga.NewConditions, "", wording.Completed},
		"on, old":  {inEuros, "true", saga.OldConditions, "", wording.Completed},
		"on, new":  {inEuros, "true", saga.NewConditions, "", wording.NeedsAction},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, providers("first", test.before))
			s.place("1", "USD")
			s.rename(test.after)
			s.resumeStock()
			s.expect("stock", wording.NeedsAction)
			require.Equal(t, "ebb destination conditions renamed 1", s.why().Next.Fix.Command())
			d, err := conditions.Describe(t.Context(), s.Store, "renamed", 1)
			require.NoError(t, err)
			require.Len(t, d.Changes, 1)
			require.EqualValues(t, 1, d.Changes[0].Parked)

			s.choose("renamed", 1, test.choice)
			s.expect(test.calls, test.status)
		})
	}
}
