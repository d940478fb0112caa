package inspect

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// DescribeLifecycle describes what the states of an aggregate's sagas do not show: a cancel that waits or
// was not applied, and ignored repeats. It returns "" if there is nothing to add.
func DescribeLifecycle(sagas ...sagastore.SagaView) string {
	var parts []string
	switch {
	case slices.ContainsFunc(sagas, func(v sagastore.SagaView) bool { return v.CancelWaits }):
		parts = append(parts, "a cancel is waiting for the result of a pivot")
	case slices.ContainsFunc(sagas, func(v sagastore.SagaView) bool { return v.Kept }):
		parts = append(parts, "kept despite a cancel, which came after the pivot")
	}
	repeats := 0
	for _, v := range sagas {
		if v.IgnoredRepeat {
			repeats++
		}
	}
	switch {
	case repeats == 1:
		parts = append(parts, "a repeated create event was ignored")
	case repeats > 1:
		parts = append(parts, fmt.Sprintf("%d repeated create events were ignored", repeats))
	}
	return strings.Join(parts, "; ")
}

func isRepeat(v sagastore.SagaView) bool { return v.Kind == saga.Repeat.String() }
