package console

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/ops/explain"
	"github.com/ebbline/ebb/ops/health"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/store/sagastore"
)

// Sizes in pixels. They must match .flow in status.css.
const (
	graphRow      = 60 // height of a node and its margins
	graphTypedRow = 78 // the same, if nodes name their event types
	graphGap      = 36 // between columns
	graphPadding  = 32 // above and below a graph, together
)

// A fan-out to more than maxStacked destinations is drawn as a block, of about blockColumns columns.
const (
	maxStacked   = 3
	blockColumns = 4
)

// graph is a source and its destinations, in columns such that each destination is to the right of
// those that it runs after.
type graph struct {
	Source  string
	Audit   health.Indicator // zero if no source file is registered for the aggregate type
	Height  int
	Columns []graphColumn
}

type graphColumn struct {
	Nodes []graphNode
	Edges []graphEdge // from the previous column
	// Block reports that the nodes wrap into rows and share their edges.
	Block bool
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
	audits := map[string]health.Indicator{}
	for _, source := range s.Sources {
		bySource[source.Aggregate] = nil
		audits[source.Aggregate] = source.Audit
	}
	for _, d := range s.Destinations {
		if v := latest[d.Name]; v != nil {
			bySource[v.Aggregate] = append(bySource[v.Aggregate], nodeOf(d, latest))
		}
	}
	var out []graph
	for name, nodes := range bySource {
		g := graph{Source: name, Audit: audits[name], Columns: columnsOf(nodes)}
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

// Title returns the name of the source's list, such as "Bookings".
func (g graph) Title() string { return wording.Capitalize(explain.Nouns([]string{g.Source})) }

// Typed reports whether the nodes name their event types.
func (g graph) Typed() bool {
	return slices.ContainsFunc(g.Columns, func(c graphColumn) bool {
		return slices.ContainsFunc(c.Nodes, func(n graphNode) bool { return len(n.On) > 0 })
	})
}

func (g graph) rowHeight() int {
	if g.Typed() {
		return graphTypedRow
	}
	return graphRow
}

// outerHeight estimates the height that the graph takes on a laptop's screen.
func (g graph) outerHeight() int {
	height := g.Height
	if last := len(g.Columns) - 1; last >= 0 && g.Columns[last].Block {
		perRow := max(blockColumns-last, 1)
		rows := (len(g.Columns[last].Nodes) + perRow - 1) / perRow
		height = max(height, rows*g.rowHeight())
	}
	return height + graphPadding
}

// isFanOut reports whether the column has many nodes, all with the same dependencies.
func (c graphColumn) isFanOut() bool {
	differs := func(n graphNode) bool {
		return !slices.Equal(n.After, c.Nodes[0].After) || !slices.Equal(n.Earlier, c.Nodes[0].Earlier)
	}
	return len(c.Nodes) > maxStacked && !slices.ContainsFunc(c.Nodes, differs)
}

// anchors returns the nodes at which edges end. The first node of a block stands for all.
func (c graphColumn) anchors() []graphNode {
	if c.Block {
		return c.Nodes[:1]
	}
	return c.Nodes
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
	if last := len(g.Columns) - 1; last >= 0 {
		g.Columns[last].Block = g.Columns[last].isFanOut()
	}
	rowHeight := g.rowHeight()
	g.Height = rowHeight
	for _, c := range g.Columns {
		g.Height = max(g.Height, rowHeight*len(c.anchors()))
	}
	previous := positions{"": g.Height / 2}
	for i := range g.Columns {
		c := &g.Columns[i]
		slices.SortStableFunc(c.Nodes, func(a, b graphNode) int { return cmp.Compare(previous.meanOrigin(a), previous.meanOrigin(b)) })
		top := (g.Height - rowHeight*len(c.anchors())) / 2
		placed := positions{}
		for row, n := range c.anchors() {
			y := top + rowHeight*row + rowHeight/2
			placed[n.Name] = y
			c.Edges = append(c.Edges, previous.edgesTo(n, y)...)
		}
		previous = placed
	}
}

// positions maps the nodes of a column to their vertical centers in pixels. The source has the empty name.
type positions map[string]int

// origins returns the nodes of the column from which an edge leads to n.
func (p positions) origins(n graphNode) []string {
	var names []string
	for _, name := range append([]string{""}, n.After...) {
		if _, ok := p[name]; ok {
			names = append(names, name)
		}
	}
	return names
}

// meanOrigin returns the average position of the origins of n.
func (p positions) meanOrigin(n graphNode) int {
	names := p.origins(n)
	sum := 0
	for _, name := range names {
		sum += p[name]
	}
	return sum / max(len(names), 1)
}

// edgesTo returns the edges from the column to n, which is at position y in the next one.
func (p positions) edgesTo(n graphNode, y int) []graphEdge {
	var edges []graphEdge
	for _, from := range p.origins(n) {
		path := fmt.Sprintf("M0 %dC16 %[1]d 12 %[2]d 28 %[2]dH%d", p[from], y, graphGap)
		if !n.Through {
			path += "m-5 -4l4 4l-4 4" // arrowhead
		}
		edges = append(edges, graphEdge{Path: path, Earlier: slices.Contains(n.Earlier, from)})
	}
	return edges
}
