package simulator

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestIdempotency_ConcurrentCallsHaveOneEffect(t *testing.T) {
	t.Parallel()
	w := setup(t)
	var all sync.WaitGroup
	for i := range 60 {
		all.Go(func() {
			key := fmt.Sprint(i % 5)
			for {
				r, err := w.try("POST", "/api/billing", key, key, bill)
				if err != nil {
					return
				}
				if r.status != 409 {
					return
				}
			}
		})
	}
	all.Wait()
	require.Len(t, w.Effects(Filter{}), 5)
}

func TestIdempotency_KeyIsScopedToDestinationAndRequest(t *testing.T) {
	t.Parallel()
	w := setup(t)
	w.charge(t, "k", "7")
	require.Equal(t, 200, w.call(t, "POST", "/api/inventory/reserve", "k", "7", "").status)
	require.Equal(t, "idempotency_key_reused", w.call(t, "POST", "/api/billing", "k", "7", `{"amount":1}`).at(t, "code"))
	require.Len(t, w.Effects(Filter{}), 2)
}

func TestIdempotency_UnprocessedCallIsNotStored(t *testing.T) {
	t.Parallel()
	w := setup(t, Settings{Rates: map[string]Rate{"billing.charge": always}})
	r := w.charge(t, "k", "7")
	require.Equal(t, 503, r.status)
	require.Equal(t, "5", r.header.Get("Retry-After"))
	_, err := w.ChangeSettings(Quiet())
	require.NoError(t, err)
	require.Equal(t, 200, w.charge(t, "k", "7").status)
}

func TestIdempotency_RetryGetsLostResponse(t *testing.T) {
	t.Parallel()
	for _, action := range []Action{DropResponse, StallBody} {
		w := setup(t)
		w.AddFaults(Fault{Destination: Billing, Attempt: 1, Action: action, Duration: time.Millisecond})
		_, err := w.try("POST", "/api/billing", "k", "7", bill)
		require.Error(t, err)
		require.Equal(t, "true", w.charge(t, "k", "7").header.Get("Idempotent-Replayed"))
		require.Len(t, w.Effects(Filter{}), 1)
		calls, err := w.Calls(Filter{})
		require.NoError(t, err)
		require.Equal(t, Response{Fault: action, Effect: 1}, *calls[0].Response)
	}
}

// While a call hangs, the responses to a second call and to a lookup depend on where it hangs. The
// client then cancels the call.
func TestHang(t *testing.T) {
	t.Parallel()
	for at, want := range map[string]struct {
		second int
		lookup string
	}{HangBefore: {200, ""}, HangDuring: {409, "in_progress"}, HangAfter: {200, "done"}} {
		t.Run(at, func(t *testing.T) {
			t.Parallel()
			w := setup(t)
			w.AddFaults(Fault{Next: 1, Action: Hang, At: at})
			ctx, giveUp := context.WithCancel(t.Context())
			req, err := http.NewRequestWithContext(ctx, "POST", w.url+"/api/billing", strings.NewReader(bill))
			require.NoError(t, err)
			req.Header.Set("Idempotency-Key", "k")
			req.Header.Set("X-Aggregate-Id", "7")
			ended := make(chan error, 1)
			go func() {
				resp, err := w.http.Do(req)
				if err == nil {
					_, err = io.Copy(io.Discard, resp.Body)
				}
				ended <- err
			}()
			lookup := func() string { return w.call(t, "GET", "/api/billing/by-key/k", "", "", "").at(t, "status") }
			until(t, "the call hangs", func() bool { return w.Stats().Calls > 0 && lookup() == want.lookup })
			require.Equal(t, want.second, w.charge(t, "k", "7").status)
			giveUp()
			require.Error(t, testkit.Receive(t, ended, "the canceled call to return"))
			until(t, "the charge", func() bool { return lookup() == "done" })
			require.Len(t, w.Effects(Filter{}), 1)
		})
	}
}

func TestFault_MatchesConditions(t *testing.T) {
	t.Parallel()
	w := setup(t)
	w.AddFaults(
		Fault{
			ID: "a", Destination: Billing, Direction: Do, Aggregate: "7", Next: 1, Action: Respond,
			Status: 418, Header: http.Header{"X-A": {"b"}}, Body: []byte("tea"),
		},
		Fault{ID: "b", Direction: Lookup, Action: Respond, Status: 503},
	)
	require.Equal(t, 200, w.charge(t, "8", "8").status)
	r := w.charge(t, "7", "7")
	require.Equal(t, []any{418, "b", "tea"}, []any{r.status, r.header.Get("X-A"), r.body})
	require.Equal(t, 200, w.charge(t, "7", "7").status)
	require.Equal(t, 503, w.call(t, "GET", "/api/billing/by-key/7", "", "", "").status)
	w.RemoveFault("b")
	require.Equal(t, 200, w.call(t, "GET", "/api/billing/by-key/7", "", "", "").status)
}

func TestSimulator_RejectsOrders(t *testing.T) {
	t.Parallel()
	w := setup(t, Settings{Reject: map[string][]string{Billing: {"8"}}})
	require.Equal(t, 200, w.call(t, "POST", "/api/inventory/reserve", "s", "7", `{"customerId":"ann-reject-billing"}`).status)
	for _, order := range []string{"7", "8", "reject-billing-9"} {
		require.Equal(t, "card_declined", w.charge(t, order, order).at(t, "code"))
		require.Equal(t, "rejected", w.call(t, "GET", "/api/billing/by-key/"+order, "", "", "").at(t, "status"))
	}
	require.Equal(t, 200, w.charge(t, "10", "10").status)
	require.NoError(t, w.Close())
	require.Equal(t, 422, reopen(t, w.path).charge(t, "another", "7").status, "also after a restart")
}

func TestMarker_LosesOnlyTheFirstResponse(t *testing.T) {
	t.Parallel()
	w := setup(t)
	const body = `{"customerId":"c-lose-billing","amount":5}`
	require.Equal(t, 200, w.call(t, "POST", "/api/inventory/reserve", "hold", "1", body).status)
	_, err := w.try("POST", "/api/billing", "charge", "1", body)
	require.Error(t, err)
	require.Equal(t, "true", w.call(t, "POST", "/api/billing", "charge", "1", body).header.Get("Idempotent-Replayed"))
	require.Len(t, w.Effects(Filter{Destination: Billing}), 1)
}

func TestRefuseRefunds_LastsUntilItIsCleared(t *testing.T) {
	t.Parallel()
	w := setup(t, Settings{RefuseRefunds: new(true)}, Settings{Rates: map[string]Rate{all: 0}})
	require.Equal(t, 200, w.charge(t, "charge", "1").status)
	refund := "/api/billing/" + w.Effects(Filter{})[0].Resource + "/refund"
	refused := w.call(t, "POST", refund, "first", "1", "")
	require.Equal(t, 409, refused.status)
	require.Contains(t, refused.body, "balance_insufficient")
	require.Empty(t, w.Effects(Filter{Direction: Undo}))

	_, err := w.ChangeSettings(Quiet())
	require.NoError(t, err)
	require.Equal(t, 200, w.call(t, "POST", refund, "second", "1", "").status)
}
