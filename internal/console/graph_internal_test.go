package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

func TestGraph_FollowsAfter(t *testing.T) {
	t.Parallel()
	// Each destination is "SOURCE NAME AFTER…". Each column is its number of edges and its nodes,
	// with an edge that crosses the column in parentheses.
	for want, destinations := range map[string][]string{
		"s: 2 a b | 2 c":                   {"s a", "s b", "s c a b"},
		"s: 2 a b | 2 d c":                 {"s a", "s b", "s c b", "s d a"},
		"s: 1 a | 2 b (a) | 3 d c":         {"s a", "s b a", "s c a b", "s d b"},
		"s: 1 a | 2 b (a) | 2 c (a) | 2 d": {"s a", "s b a", "s c b", "s d a c"},
		"s: 1 a; t: 1 b":                   {"t b a", "s a removed"},
		"s: 2 a b":                         {"s a b", "s b a"},
	} {
		var status health.Status
		latest := map[string]*sagastore.Version{}
		for _, d := range destinations {
			f := strings.Fields(d)
			status.Destinations = append(status.Destinations, inspect.DestinationState{Name: f[1]})
			latest[f[1]] = &sagastore.Version{Destination: sagastore.Destination{Aggregate: f[0], Rules: saga.Rules{After: f[2:]}}}
		}
		var graphs []string
		for _, g := range graphsOf(status, latest) {
			var columns []string
			for _, c := range g.Columns {
				text := fmt.Sprint(len(c.Edges))
				for _, n := range c.Nodes {
					if n.Through {
						n.Name = "(" + n.Name + ")"
					}
					text += " " + n.Name
				}
				columns = append(columns, text)
			}
			graphs = append(graphs, g.Source+": "+strings.Join(columns, " | "))
		}
		require.Equal(t, want, strings.Join(graphs, "; "))
	}
}

func TestGraph_MarksEarlierEvents(t *testing.T) {
	t.Parallel()
	var status health.Status
	latest := map[string]*sagastore.Version{}
	for _, d := range []string{"stock placed", "authorize placed stock", "capture shipped authorize"} {
		f := strings.Fields(d)
		status.Destinations = append(status.Destinations, inspect.DestinationState{Name: f[0]})
		latest[f[0]] = &sagastore.Version{Destination: sagastore.Destination{EventTypes: f[1:2], Rules: saga.Rules{After: f[2:]}}}
	}
	g := graphsOf(status, latest)[0]
	require.True(t, g.HasEarlierEdge())
	require.False(t, g.Columns[1].Edges[0].Earlier)
	require.True(t, g.Columns[2].Edges[0].Earlier)
	require.Equal(t, []string{"shipped"}, g.Columns[2].Nodes[0].On)
}

func TestGraph_LargeOnesMakeWayForProblems(t *testing.T) {
	t.Parallel()
	// view returns the page for sources whose destinations run all at once or one after another.
	view := func(sources, destinations int, chained bool) statusView {
		var status health.Status
		latest := map[string]*sagastore.Version{}
		for i := range sources * destinations {
			v := &sagastore.Version{Destination: sagastore.Destination{Aggregate: fmt.Sprint("s", i/destinations)}}
			if chained {
				v.Rules.After = []string{fmt.Sprint(i - 1)}
			}
			latest[fmt.Sprint(i)] = v
			status.Destinations = append(status.Destinations, inspect.DestinationState{Name: fmt.Sprint(i)})
		}
		return statusView{Graphs: graphsOf(status, latest)}
	}
	wide := view(1, 15, false)
	require.True(t, wide.Graphs[0].Columns[0].Block)
	require.Len(t, wide.Graphs[0].Columns[0].Edges, 1)
	require.False(t, wide.ProblemsFirst())
	require.False(t, view(1, 7, true).ProblemsFirst())
	require.True(t, view(2, 15, false).ProblemsFirst())
	require.True(t, view(5, 1, false).ProblemsFirst())
}

func TestGraph_FoldsALongChain(t *testing.T) {
	t.Parallel()
	status := health.Status{Destinations: []inspect.DestinationState{
		{Name: "a", Health: wording.Down}, {Name: "b", Parked: 1}, {Name: "c"}, {Name: "d"}, {Name: "e"},
	}}
	latest := map[string]*sagastore.Version{}
	for name, after := range map[string][]string{"e": nil, "d": {"e"}, "c": {"d"}, "b": {"c"}, "a": {"b", "e"}} {
		latest[name] = &sagastore.Version{Destination: sagastore.Destination{Rules: saga.Rules{After: after}}}
	}
	g := graphsOf(status, latest)[0]
	require.True(t, g.Folded)
	require.Len(t, g.Columns, 1)
	var names []string
	for _, n := range g.Columns[0].Nodes {
		names = append(names, n.Name)
	}
	require.Equal(t, []string{"a", "b", "e", "d", "c"}, names, "problems come first")
}

func TestAxisTop_RoundsUp(t *testing.T) {
	t.Parallel()
	for highest, want := range map[float64]float64{0: 2, 1: 2, 3: 4, 9: 10, 10: 10, 21: 30, 401: 600, 72_000: 80_000} {
		require.Equal(t, want, axisTop(highest), highest)
	}
}
