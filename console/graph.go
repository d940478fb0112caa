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
	Edges []graphEdge // from the previous column
}

type graphEdge struct {
	Path string // in SVG
	// Earlier reports that the dependency is on an earlier event.
	Earlier bool
}

// graphNode is a destination or, if Through is set, an edge from that destination that crosses the
// column.
type graphNode struct {
	inspect.DestinationState
	After []string
	// Earlier holds the names in After that refer to earlier events.
	Earlier []string
	// On holds the event types. It is empty if all destinations of the source receive the same ones.
	On      []string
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
			bySource[v.Aggregate] = append(bySource[v.Aggregate], nodeOf(d, latest))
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

// nodeOf returns the node of a destination that is in latest.
func nodeOf(d inspect.DestinationState, latest map[string]*sagastore.Version) graphNode {
	v := latest[d.Name]
	n := graphNode{DestinationState: d, After: v.Rules.After}
	receives := func(eventType string) bool { return slices.Contains(v.EventTypes, eventType) }
	for _, name := range n.After {
		if other := latest[name]; other != nil && !other.Removed && !slices.ContainsFunc(other.EventTypes, receives) {
			n.Earlier = append(n.Earlier, name)
		}
	}
	for _, other := range latest {
		if other.Aggregate == v.Aggregate && !other.Removed && !slices.Equal(other.EventTypes, v.EventTypes) {
			n.On = v.EventTypes
		}
	}
	return n
}

// HasEarlierEdge reports whether a destination depends on an earlier event.
func (g graph) HasEarlierEdge() bool {
	return slices.ContainsFunc(g.Columns, func(c graphColumn) bool {
		return slices.ContainsFunc(c.Edges, func(e graphEdge) bool { return e.Earlier })
	})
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
		if len(column) == 0 { // an earlier event, or a removed destination with unfinished steps, can close a cycle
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
	origins := func(n graphNode) []string {
		var names []string
		for _, name := range append([]string{""}, n.After...) {
			if _, ok := previous[name]; ok {
				names = append(names, name)
			}
		}
		return names
	}
	meanOrigin := func(n graphNode) int {
		names := origins(n)
		sum := 0
		for _, name := range names {
			sum += previous[name]
		}
		return sum / max(len(names), 1)
	}
	for i := range g.Columns {
		c := &g.Columns[i]
		placed := map[string]int{}
		slices.SortStableFunc(c.Nodes, func(a, b graphNode) int { return cmp.Compare(meanOrigin(a), meanOrigin(b)) })
		for row, n := range c.Nodes {
			y := (g.Height-graphRow*len(c.Nodes))/2 + graphRow*row + graphRow/2
			placed[n.Name] = y
			for _, from := range origins(n) {
				path := fmt.Sprintf("M0 %dC20 %[1]d 20 %[2]d 40 %[2]dH%d", previous[from], y, graphGap)
				if !n.Through {
					path += "m-6 -4l6 4l-6 4" // arrowhead
				}
				c.Edges = append(c.Edges, graphEdge{Path: path, Earlier: slices.Contains(n.Earlier, from)})
			}
		}
		previous = placed
	}
}
