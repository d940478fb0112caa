package simulator

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRateText(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]Rate{"0": 0, "1": always, "0.3": 3000, "0.0005": 5, "1.0000": always} {
		got, err := ParseRate(text)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	for _, text := range []string{"", "2", "1.1", ".5", "0.", "0.00001", "-0", "0x1"} {
		_, err := ParseRate(text)
		require.Error(t, err, text)
	}
	require.Equal(t, "0.05", Rate(500).String())
}

func TestRate_IsAccurateAndDeterministic(t *testing.T) {
	t.Parallel()
	hits := func(seed uint64) (out []int) {
		for i := range 10_000 {
			if Rate(3000).sample(seed, "billing.charge", strconv.Itoa(i), "1") {
				out = append(out, i)
			}
		}
		return out
	}
	require.InDelta(t, 3000, len(hits(1)), 200)
	require.Equal(t, hits(1), hits(1))
	require.NotEqual(t, hits(1), hits(2))
}

// The README has new users create orders after the demo's 20, see them confirmed and cancel them.
func TestDefaultSeed_OrdersAfterDemoSucceed(t *testing.T) {
	t.Parallel()
	for order := 21; order <= 40; order++ {
		for key, rate := range DefaultSettings().Rates {
			const retries = 2 // the bundled destination files allow 4 attempts
			failed := 0
			for rate.sample(fixedSeed, key, strconv.Itoa(order), strconv.Itoa(failed+1)) {
				failed++
			}
			require.LessOrEqual(t, failed, retries, "order %d at %s", order, key)
		}
	}
}

func TestClient_SettingsAndLedger(t *testing.T) {
	t.Parallel()
	w := setup(t)
	client := NewClient(w.url, w.http)
	now, err := client.ChangeSettings(t.Context(), Settings{
		Rates: map[string]Rate{"*": 1, "billing.charge": 0}, Latency: map[string]Duration{Billing: Duration(time.Millisecond)},
	})
	require.NoError(t, err)
	require.Equal(t, Rate(1), now.Rates["crm.create"])
	require.Zero(t, now.Rejections[Billing])
	require.Equal(t, w.Settings(), now)
	got, err := client.Settings(t.Context())
	require.NoError(t, err)
	require.Equal(t, now, got)
	_, err = client.ChangeSettings(t.Context(), Settings{Rates: map[string]Rate{"nobody": 1}})
	var rejected *APIError
	require.ErrorAs(t, err, &rejected)
	require.Equal(t, 422, rejected.Status)
	require.Contains(t, rejected.Message, `unknown key "nobody"`)

	w.charge(t, "1", "1")
	w.charge(t, "2", "2")
	for f, n := range map[Filter]int{{}: 2, {Aggregate: "2"}: 1, {Destination: Shipping}: 0, {Direction: Do}: 2} {
		effects, err := client.Effects(t.Context(), f)
		require.NoError(t, err)
		require.Len(t, effects, n)
		calls, err := client.Calls(t.Context(), f)
		require.NoError(t, err)
		require.Len(t, calls, n)
	}
}
