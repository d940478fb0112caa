package saga

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAwaitsCompensation(t *testing.T) {
	t.Parallel()
	rejected := []*Step{{Dir: Do, State: Parked, Code: ReasonRejected}}
	withoutCreate := []*Step{{Dir: Do, State: Parked, Code: ReasonCreateCompensated}}
	for name, c := range map[string]struct {
		saga Saga
		want bool
	}{
		"completed":                         {Saga{State: Completed}, false},
		"parked by a rejection":             {Saga{State: Running, Steps: rejected}, true},
		"parked without its create":         {Saga{State: Running, Steps: withoutCreate}, true},
		"parked for another reason":         {Saga{State: Running, Steps: []*Step{{Dir: Do, State: Parked}}}, false},
		"completed, with a rejected replay": {Saga{State: Completed, Steps: rejected}, false},
		"canceled by its service":           {Saga{State: Completed, PendingDecision: "withdrawn", PivotCancelLimit: 2}, true},
		"kept after that cancel":            {Saga{State: Completed, PivotCancelLimit: 2}, false},
		"canceled by an operator":           {Saga{State: Completed, PendingDecision: "fraud", PivotCancelByOperator: true}, false},
	} {
		require.Equal(t, c.want, c.saga.AwaitsCompensation(), name)
	}
}
