package console

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// The height of a node's row and the width of the gap between columns, in pixels. They must match
// .graph in charts.css.
const graphRow, graphGap = 76, 48

// graph is a source and its destinations, in columns such that each destination is to the right of
// those that it runs after.
type graph struct {
	Source  string
	Health  health.Component // zero if no source file is registered for the aggregate type
	Height  int
	Columns []graphColumn
}

type graphColumn struct {
	Nodes []graphNode
	Edges []string // SVG paths from the previous column
}

// graphNode is a destination or, if Through is set, an edge from that destination that crosses the
// column.
type graphNode struct {
	inspect.DestinationState
	After   []string
	Through bool
}

// graphsOf returns one graph per source, sorted by name.
func graphsOf(s health.Status, latest map[string]*sagastore.Version) []graph {
	bySource := map[string][]graphNode{}
	components := map[string]health.Component{}
	for _, c := range s.Pipeline {
		if name := sourceOf(c); name != "" {
			bySource[name] = nil
			components[name] = c
		}
	}
	for _, d := range s.Destinations {
		if v := latest[d.Name]; v != nil {
			bySource[v.Aggregate] = append(bySource[v.Aggregate], graphNode{DestinationState: d, After: v.Rules.After})
		}
	}
	var out []graph
	for name, nodes := range bySource {
		g := graph{Source: name, Health: components[name], Columns: columnsOf(nodes)}
		g.connect()
		out = append(out, g)
	}
	slices.SortFunc(out, func(a, b graph) int { return cmp.Compare(a.Source, b.Source) })
	return out
}

// columnsOf places each node in the first column after all of its dependencies.
func columnsOf(nodes []graphNode) (columns []graphColumn) {
	among := func(nodes []graphNode) func(string) bool {
		return func(name string) bool {
			return slices.ContainsFunc(nodes, func(n graphNode) bool { return n.Name == name })
		}
	}
	for i, n := range nodes { // a removed destination is not in any plan
		nodes[i].After = slices.DeleteFunc(slices.Clone(n.After), func(name string) bool { return !among(nodes)(name) })
	}
	for len(nodes) > 0 {
		var column, later []graphNode
		for _, n := range nodes {
			if slices.ContainsFunc(n.After, among(nodes)) {
				later = append(later, n)
			} else {
				column = append(column, n)
			}
		}
		if len(column) == 0 { // a removed destination with unfinished steps can close a cycle
			column = later
			later = nil
		}
		for _, n := range later {
			for _, name := range n.After {
				if !among(nodes)(name) && !among(column)(name) {
					column = append(column, graphNode{DestinationState: inspect.DestinationState{Name: name}, After: []string{name}, Through: true})
				}
			}
		}
		columns = append(columns, graphColumn{Nodes: column})
		nodes = later
	}
	return columns
}

// connect orders each column by the position of its dependencies, which avoids most crossings, and
// draws the edges. Columns are centered vertically.
func (g *graph) connect() {
	g.Height = graphRow
	for _, c := range g.Columns {
		g.Height = max(g.Height, graphRow*len(c.Nodes))
	}
	previous := map[string]int{"": g.Height / 2} // the source
	origins := func(n graphNode) (ys []int) {
		for _, name := range append([]string{""}, n.After...) {
			if y, ok := previous[name]; ok {
				ys = append(ys, y)
			}
		}
		return ys
	}
	for i := range g.Columns {
		c := &g.Columns[i]
		placed := map[string]int{}
		slices.SortStableFunc(c.Nodes, func(a, b graphNode) int { return cmp.Compare(mean(origins(a)), mean(origins(b))) })
		for row, n := range c.Nodes {
			y := (g.Height-graphRow*len(c.Nodes))/2 + graphRow*row + graphRow/2
			placed[n.Name] = y
			for _, from := range origins(n) {
				path := fmt.Sprintf("M0 %dC20 %[1]d 20 %[2]d 40 %[2]dH%d", from, y, graphGap)
				if !n.Through {
					path += "m-6 -4l6 4l-6 4" // arrowhead
				}
				c.Edges = append(c.Edges, path)
			}
		}
		previous = placed
	}
}

func mean(values []int) (sum int) {
	for _, v := range values {
		sum += v
	}
	return sum / max(len(values), 1)
}
