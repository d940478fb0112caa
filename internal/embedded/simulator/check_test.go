package simulator

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func do(kind Kind, order, resource, amount string) Effect {
	return Effect{Direction: Do, Kind: kind, Aggregate: order, Resource: resource, Amount: amount, Currency: "USD", Destination: "d"}
}

func undo(kind Kind, order, resource, amount string) Effect {
	e := do(kind, order, resource, amount)
	e.Direction = Undo
	return e
}

func numbered(effects ...Effect) []Effect {
	for i := range effects {
		effects[i].Seq = int64(i + 1)
	}
	return effects
}

func rules(vs []Violation) []Rule {
	out := []Rule{}
	for _, v := range vs {
		out = append(out, v.Rule)
	}
	return out
}

func TestCheck_DetectsViolations(t *testing.T) {
	t.Parallel()
	keyed := func(e Effect, key string) Effect { e.Key = key; return e }
	by := func(e Effect, caller string) Effect { e.Caller = caller; return e }
	in := func(e Effect, currency string) Effect { e.Currency = currency; return e }
	for name, tt := range map[string]struct {
		effects []Effect
		want    []Rule
	}{
		"nothing": {nil, []Rule{}},
		"done":    {numbered(do(StockHold, "1", "h", ""), do(Shipment, "1", "s", ""), do(Charge, "1", "c", "10.50")), []Rule{}},
		"compensated": {
			numbered(do(StockHold, "1", "h", ""), do(Charge, "1", "c", "10.5"), undo(Refund, "1", "c", "10.50"), undo(StockRelease, "1", "h", "")),
			[]Rule{},
		},
		"charged again":   {numbered(do(Charge, "1", "c", "1"), undo(Refund, "1", "c", "1"), do(HighValue, "1", "v", "1")), []Rule{}},
		"two orders":      {numbered(do(Charge, "1", "c", "1"), do(Charge, "2", "d", "1")), []Rule{}},
		"messages":        {numbered(do(Notification, "1", "a", ""), do(Notification, "1", "b", "")), []Rule{}},
		"double charge":   {numbered(do(Charge, "1", "c", "1"), do(Charge, "1", "d", "1")), []Rule{DuplicateEffect}},
		"charge and high": {numbered(do(Charge, "1", "c", "1"), do(HighValue, "1", "v", "1")), []Rule{DuplicateEffect}},
		"double hold":     {numbered(do(StockHold, "1", "a", ""), do(StockHold, "1", "b", "")), []Rule{DuplicateEffect}},
		"double shipment": {numbered(do(Shipment, "1", "a", ""), do(Shipment, "1", "b", "")), []Rule{DuplicateEffect}},
		"refund first":    {numbered(undo(Refund, "1", "c", "1"), do(Charge, "1", "c", "1")), []Rule{UndoBeforeDo}},
		"wrong undo":      {numbered(do(Charge, "1", "c", "1"), undo(StockRelease, "1", "c", "1")), []Rule{UndoBeforeDo}},
		"double refund":   {numbered(do(Charge, "1", "c", "1"), undo(Refund, "1", "c", "1"), undo(Refund, "1", "c", "1")), []Rule{UndoneTwice}},
		"double release": {
			numbered(do(StockHold, "1", "h", ""), undo(StockRelease, "1", "h", ""), undo(StockRelease, "1", "h", "")), []Rule{UndoneTwice},
		},
		"partial refund": {numbered(do(Charge, "1", "c", "100"), undo(Refund, "1", "c", "40")), []Rule{WrongAmount}},
		"one cent more": {
			numbered(do(Charge, "1", "c", "90071992547409.93"), undo(Refund, "1", "c", "90071992547409.94")), []Rule{WrongAmount},
		},
		"no amount":      {numbered(do(Charge, "1", "c", "")), []Rule{WrongAmount}},
		"wrong currency": {numbered(do(Charge, "1", "c", "1"), in(undo(Refund, "1", "c", "1"), "EUR")), []Rule{WrongCurrency}},
		"another's":      {numbered(do(Charge, "1", "c", "1"), by(undo(Refund, "1", "c", "1"), "2")), []Rule{WrongOrder}},
		"repeated key": {
			numbered(keyed(do(Notification, "1", "a", ""), "k"), keyed(do(Notification, "1", "b", ""), "k")), []Rule{RepeatedKey},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			found := Check(tt.effects)
			require.Equal(t, tt.want, rules(found), "%v", found)
			slices.Reverse(tt.effects)
			require.Equal(t, tt.want, rules(Check(tt.effects)), "input order does not matter")
		})
	}
}

func TestCheckAmounts(t *testing.T) {
	t.Parallel()
	effects := numbered(do(Charge, "1", "c", "10.50"), do(Charge, "2", "d", "10.51"), do(Charge, "3", "e", "9"))
	found := CheckAmounts(effects, map[string]string{"1": "10.5", "2": "10.50", "4": "1"})
	require.Equal(t, []Rule{WrongAmount}, rules(found))
	require.Equal(t, "2", found[0].Aggregate)
	require.Contains(t, found[0].String(), "order 2")
}

func TestSummarize(t *testing.T) {
	t.Parallel()
	got := Summarize(numbered(
		do(StockHold, "1", "h", ""), do(Charge, "1", "c", "9"), do(Notification, "1", "n", ""),
		do(Charge, "2", "d", "5800"), undo(Refund, "2", "d", "5800"), do(Charge, "2", "e", "1"),
	))
	require.Equal(t, []Summary{
		{Aggregate: "1", Holds: Count{1, 1}, Charges: Count{1, 1}, Notifications: 1},
		{Aggregate: "2", Charges: Count{2, 1}},
	}, got)
	require.True(t, got[0].Live())
}

// Check accepts every valid history and detects any single injected violation.
func TestCheckProperty(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var effects []Effect
		for _, order := range []string{"1", "2", "3"} {
			n := rapid.IntRange(0, 3).Draw(t, "steps")
			dos := []Effect{do(StockHold, order, "h"+order, ""), do(Shipment, order, "s"+order, ""), do(Charge, order, "c"+order, "1.10")}[:n]
			effects = append(effects, dos...)
			if rapid.Bool().Draw(t, "compensate") {
				for i := n - 1; i >= 0; i-- {
					effects = append(effects, undo(undoKinds[dos[i].Kind], order, dos[i].Resource, dos[i].Amount))
				}
			}
		}
		numbered(effects...)
		require.Empty(t, Check(effects))
		if len(effects) == 0 {
			return
		}
		again := effects[rapid.IntRange(0, len(effects)-1).Draw(t, "again")]
		planted := numbered(append(slices.Clone(effects), again)...)
		undoneLater := again.Direction == Do && slices.ContainsFunc(effects, func(e Effect) bool {
			return e.Direction == Undo && e.Resource == again.Resource
		})
		if undoneLater {
			require.Empty(t, Check(planted), "redone after undo")
			return
		}
		require.NotEmpty(t, Check(planted))
	})
}
