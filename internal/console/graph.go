package console

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Sizes in pixels. They must match .flow in status.css.
const (
	graphRow     = 60 // height of a node and its margins
	graphLine    = 18 // added by each further line of text in a node
	graphGap     = 36 // between columns
	graphPadding = 32 // above and below a graph, together
)

// A fan-out to more than maxStacked destinations is drawn as a block, of about blockColumns columns.
const (
	maxStacked   = 3
	blockColumns = 4
)

// A graph with more columns or rows than these does not fit a laptop's screen, and is folded.
const (
	maxGraphColumns = 4
	maxGraphRows    = 6
)

// graph is a source and its destinations, in columns such that each destination is to the right of
// those that it runs after.
type graph struct {
	Source  string
	Audit   health.Indicator // zero if no source file is registered for the aggregate type
	Height  int
	Columns []graphColumn
	// Folded reports that all destinations are in one block, and name their dependencies in place of edges.
	Folded bool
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
		g.fit()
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
	height := graphRow
	if g.Typed() {
		height += graphLine
	}
	if g.Folded {
		height += graphLine
	}
	return height
}

// rows estimates the number of rows that the graph has on a laptop's screen.
func (g graph) rows() int {
	rows := 1
	for i, c := range g.Columns {
		perRow := 1
		if c.Block {
			perRow = max(blockColumns-i, 1)
		}
		rows = max(rows, (len(c.Nodes)+perRow-1)/perRow)
	}
	return rows
}

// outerHeight estimates the height that the graph takes on a laptop's screen.
func (g graph) outerHeight() int { return g.rows()*g.rowHeight() + graphPadding }

// fit makes a block of a final fan-out, or of the whole graph if that is still too large. A block starts with the
// destinations that have problems, so that they are in view however many others there are.
func (g *graph) fit() {
	if len(g.Columns) == 0 {
		return
	}
	last := &g.Columns[len(g.Columns)-1]
	last.Block = last.isFanOut()
	tooLarge := len(g.Columns) > maxGraphColumns || g.rows() > maxGraphRows
	if tooLarge && !g.Columns[0].Block {
		g.fold()
	}
	for _, c := range g.Columns {
		if c.Block {
			slices.SortStableFunc(c.Nodes, func(a, b graphNode) int { return cmp.Compare(b.urgency(), a.urgency()) })
		}
	}
}

// fold replaces the columns with one block, in which each destination follows its dependencies.
func (g *graph) fold() {
	var nodes []graphNode
	for _, c := range g.Columns {
		nodes = append(nodes, c.Nodes...)
	}
	nodes = slices.DeleteFunc(nodes, func(n graphNode) bool { return n.Through })
	g.Columns = []graphColumn{{Nodes: nodes, Block: true}}
	g.Folded = true
}

// urgency is 0 for a destination without problems, and higher for worse ones.
func (n graphNode) urgency() int {
	switch {
	case n.Health == wording.Down:
		return 3
	case n.Parked > 0:
		return 2
	case n.Health == wording.Slow, n.Health == wording.Paused:
		return 1
	}
	return 0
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

// columnsOf places each node in the first column after all of its dependencies. It removes the
// dependencies that have no node from After.
func columnsOf(nodes []graphNode) []graphColumn {
	// A removed destination is not in any plan, so nothing waits for it.
	exists := map[string]bool{}
	for _, n := range nodes {
		exists[n.Name] = true
	}
	for i, n := range nodes {
		nodes[i].After = slices.DeleteFunc(slices.Clone(n.After), func(name string) bool { return !exists[name] })
	}

	var columns []graphColumn
	placed := map[string]bool{} // the nodes of the earlier columns
	for remaining := nodes; len(remaining) > 0; {
		// The next column takes the nodes whose dependencies are all placed.
		var column, later []graphNode
		for _, n := range remaining {
			if slices.ContainsFunc(n.After, func(name string) bool { return !placed[name] }) {
				later = append(later, n)
			} else {
				column = append(column, n)
			}
		}

		// If there are none, the remaining nodes contain a cycle, and share the last column. An earlier
		// event, or a removed destination with unfinished steps, can close a cycle.
		if len(column) == 0 {
			return append(columns, graphColumn{Nodes: later})
		}

		// Edges connect only adjacent columns, so a longer one needs a node in each column that it
		// crosses. For example, if payment runs after stock, and email runs after both, then the edge
		// from stock to email crosses the column of payment. Edges from the same node share a crossing.
		crosses := map[string]bool{}
		for _, n := range later {
			for _, name := range n.After {
				if placed[name] && !crosses[name] {
					crosses[name] = true
					column = append(column, graphNode{DestinationState: inspect.DestinationState{Name: name}, After: []string{name}, Through: true})
				}
			}
		}

		for _, n := range column {
			placed[n.Name] = true
		}
		columns = append(columns, graphColumn{Nodes: column})
		remaining = later
	}
	return columns
}

// connect orders each column by the position of its dependencies, which avoids most crossings, and
// draws the edges. Columns are centered vertically.
func (g *graph) connect() {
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
