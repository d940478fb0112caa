package bulk

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// The halves of a double click may overlap, and the same form may come again much later.
func TestPlan_TakesEffectOnce(t *testing.T) {
	t.Parallel()
	booking := sagastore.Key{Type: "booking", ID: "7"}
	for name, preview := range map[string]func(*bundle) (confirm func() error){
		"a decision": func(b *bundle) func() error {
			plan, err := compensate(101).Preview(b.Context(), b.config())
			require.NoError(b, err)
			return func() error { return compensate(101).Apply(b.Context(), b.config(), plan.ID, by) }
		},
		"a cancel": func(b *bundle) func() error {
			plan := b.preview(Selection{Action: Cancel, Filter: inspect.Filter{ID: booking.String()}})
			return func() error { return CancelAggregate(b.Context(), b.config(), booking, plan.ID, by) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.addBookings()
			b.keepLedger()
			b.book(101, "placed", "7", `{}`)
			confirm := preview(b)
			confirmStale := preview(b)

			results := make([]error, 4)
			var clicks sync.WaitGroup
			for i := range results {
				clicks.Go(func() { results[i] = confirm() })
			}
			clicks.Wait()
			require.Equal(t, make([]error, len(results)), results)
			require.NoError(t, confirm())

			err := confirmStale()
			require.True(t, IsRejected(err), "another plan has not taken effect: %v", err)
			require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.operator_actions"))
		})
	}
}
