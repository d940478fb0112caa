package sagastore

import "slices"

// inReplayOrder sorts what destinations have missed into the order in which Ebb would have called them. The entries
// of one destination must be adjacent, and stay so.
//
// A destination follows those that it runs after or reads from. Otherwise the one with the earlier events comes first.
// For example, a label for order.placed precedes a capture for order.shipped, although neither names the other.
func inReplayOrder(all []Missed, latest map[string]*Version) []Missed {
	byDestination := map[string][]Missed{}
	var remaining []string
	for _, m := range all {
		byDestination[m.Destination] = append(byDestination[m.Destination], m)
		remaining = append(remaining, m.Destination)
	}
	remaining = slices.Compact(remaining)
	slices.SortStableFunc(remaining, func(x, y string) int { return compareEvents(byDestination[x][0], byDestination[y][0]) })

	var sorted []Missed
	for len(remaining) > 0 {
		isReady := func(name string) bool {
			return !slices.ContainsFunc(predecessorsOf(name, latest), func(other string) bool { return slices.Contains(remaining, other) })
		}
		next := max(0, slices.IndexFunc(remaining, isReady)) // none is ready if they read each other's earlier calls
		sorted = append(sorted, byDestination[remaining[next]]...)
		remaining = slices.Delete(remaining, next, next+1)
	}
	return sorted
}

// compareEvents puts creates first, because the earliest missed event may be the shipment of an older order.
func compareEvents(x, y Missed) int {
	switch {
	case x.HasCreates == y.HasCreates:
		return x.First.Compare(y.First)
	case x.HasCreates:
		return -1
	}
	return 1
}

// predecessorsOf returns the other destinations that one runs after or reads from, directly or through others.
func predecessorsOf(name string, latest map[string]*Version) []string {
	found := []string{name}
	for i := 0; i < len(found); i++ {
		v := latest[found[i]]
		if v == nil {
			continue
		}
		for _, earlier := range v.Rules.After {
			if !slices.Contains(found, earlier) {
				found = append(found, earlier)
			}
		}
	}
	return found[1:]
}
