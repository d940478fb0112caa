package simulator

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOperations_DoAndUndo(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		path, body string
		id         []string
		undo       string
		kinds      [2]Kind
	}{
		{"/api/inventory/reserve", `{}`, []string{"reservationId"}, "DELETE /api/inventory/{id}/release", [2]Kind{StockHold, StockRelease}},
		{"/api/domestic-shipping", `{}`, []string{"shipmentId"}, "POST /api/domestic-shipping/{id}/cancel", [2]Kind{Shipment, ShipmentCancel}},
		{
			"/api/international-shipping", `{}`, []string{"shipmentId"}, "POST /api/international-shipping/{id}/cancel",
			[2]Kind{Shipment, ShipmentCancel},
		},
		{"/api/billing", bill, []string{"transaction", "id"}, "POST /api/billing/{id}/refund", [2]Kind{Charge, Refund}},
		{
			"/api/high-value-processing", bill, []string{"processingId"}, "POST /api/high-value-processing/{id}/cancel",
			[2]Kind{HighValue, HighValueCancel},
		},
		{"/deals", `{"order":7,"value":1.50}`, []string{"id"}, "DELETE /deals/{id}", [2]Kind{Deal, DealDelete}},
	} {
		t.Run(c.path, func(t *testing.T) {
			t.Parallel()
			w := setup(t)
			made := w.call(t, "POST", c.path, "do", "7", c.body)
			require.Equal(t, 200, made.status, made.body)
			method, path, _ := strings.Cut(strings.Replace(c.undo, "{id}", made.at(t, c.id...), 1), " ")
			require.Equal(t, 200, w.call(t, method, path, "undo", "7", "").status)
			require.Equal(t, 409, w.call(t, method, path, "again", "7", "").status)
			require.Equal(t, 404, w.call(t, method, strings.Replace(path, "-7-", "-8-", 1), "none", "7", "").status)

			effects := w.Effects(Filter{Aggregate: "7"})
			require.Len(t, effects, 2)
			require.Equal(t, c.kinds, [2]Kind{effects[0].Kind, effects[1].Kind})
			require.Equal(t, effects[0].Amount, effects[1].Amount)
			require.Empty(t, Check(effects))
			require.False(t, Summarize(effects)[0].Live())
		})
	}
}

func TestBilling_PreservesExactAmounts(t *testing.T) {
	t.Parallel()
	w := setup(t)
	require.Equal(t, "12345678901234567.90", w.charge(t, "k", "7").at(t, "transaction", "amount"))
	require.Equal(t, "12345678901234567.90", w.Effects(Filter{})[0].Amount)
	for body, status := range map[string]int{`{}`: 400, `[]`: 400, `{"amount":0}`: 422, `{"amount":-1}`: 422, `{"amount":"x"}`: 422} {
		require.Equal(t, status, w.call(t, "POST", "/api/billing", "", "7", body).status, body)
	}
	require.Len(t, w.Effects(Filter{}), 1)
}

func TestCheck_DetectsUndoByAnotherOrder(t *testing.T) {
	t.Parallel()
	w := setup(t)
	id := w.charge(t, "k", "7").at(t, "transaction", "id")
	require.Equal(t, 200, w.call(t, "POST", "/api/billing/"+id+"/refund", "u", "8", "").status)
	require.Equal(t, WrongOrder, Check(w.Effects(Filter{}))[0].Rule)
}

func TestFraudCheck_ScoresByOrderID(t *testing.T) {
	t.Parallel()
	w := setup(t)
	require.Equal(t, "25", w.call(t, "POST", "/api/fraud/check", "", "18", "").at(t, "riskScore"))
	require.Equal(t, "75", w.call(t, "POST", "/api/fraud/check", "", "81", "").at(t, "riskScore"))
	require.Empty(t, w.Effects(Filter{}))
}

func TestLedger_RecordsUnknownPaths(t *testing.T) {
	t.Parallel()
	w := setup(t)
	require.Equal(t, 404, w.call(t, "POST", "/api/nobody?a=%20b", "k", "7", "\xff").status)
	calls, err := w.Calls(Filter{Aggregate: "7"})
	require.NoError(t, err)
	require.Equal(t, "/api/nobody?a=%20b", calls[0].Target)
	require.Equal(t, RawBody("\xff"), calls[0].Body)
	require.Equal(t, 404, calls[0].Response.Status)
}
