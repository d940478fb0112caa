package bulk

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/order"
)

func TestCancelChanges_MatchesOrderService(t *testing.T) {
	want := map[string]bool{}
	for _, status := range order.Statuses() {
		if _, changed, err := (order.Order{Status: status}).Command(order.Cancel); err == nil {
			want[string(status)] = changed
		}
	}
	require.Equal(t, want, cancelChanges)
}
