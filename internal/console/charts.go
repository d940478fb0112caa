package console

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// chart is the data of the template "chart": a headline figure above bars or lines. The caller sets
// the fields up to From, and then calls drawBars or drawLatency. Coordinates are percentages of the
// plot, so that it stretches without scaling its text.
type chart struct {
	ID, Title string
	Total     figure
	Caption   string // continues Total, such as "orders"
	Empty     string // shown if there is nothing to draw, such as "No orders"
	// Range and From define the buckets of the horizontal axis.
	Range inspect.Range
	From  time.Time

	Ticks  []tick // of the vertical axis
	Bars   []chartBar
	Points []point
}

// figure is a formatted value.
type figure struct {
	Text string
	Path string // the list behind a count, or ""
}

// Classes of a series, in charts.css. The empty class is the main color.
const (
	mutedSeries   = "muted"
	failureSeries = "bad"
)

// barSeries has a count for each bucket.
type barSeries struct {
	Name   string // continues a count, such as "completed"
	Class  string
	Counts []int64
	Paths  []string // the list behind each count; may be nil
}

type tick struct {
	At    percent
	Label string
}

type chartBar struct {
	Class, Tooltip, Path string
	X, Y, Width, Height  percent
}

// point is a point of a line, which starts at the previous point unless there is a gap.
type point struct {
	Class, Tooltip     string
	X, Y, FromX, FromY percent
}

// percent is a fraction that formats as an SVG length.
type percent float64

func (p percent) String() string { return strconv.FormatFloat(float64(p)*100, 'f', 2, 64) + "%" }

// drawBars stacks the series, the first at the bottom.
func (c *chart) drawBars(series ...barSeries) {
	sums := make([]int64, c.Range.Buckets)
	var highest int64
	for _, s := range series {
		for i, n := range s.Counts {
			sums[i] += n
			highest = max(highest, sums[i])
		}
	}
	top := axisTop(float64(highest))
	c.Ticks = valueTicks(top, compact)
	slot := 1 / percent(c.Range.Buckets)
	stacked := make([]percent, c.Range.Buckets)
	for _, s := range series {
		for i, n := range s.Counts {
			if n == 0 {
				continue
			}
			height := percent(float64(n) / top)
			stacked[i] += height
			bar := chartBar{
				Class: s.Class, Tooltip: fmt.Sprintf("%s UTC: %s %s", c.bucketLabel(i), wording.Number(n), s.Name),
				X: (percent(i) + 0.14) * slot, Y: 1 - stacked[i], Width: 0.72 * slot, Height: height,
			}
			if s.Paths != nil {
				bar.Path = s.Paths[i]
			}
			c.Bars = append(c.Bars, bar)
		}
	}
}

// drawLatency draws the median and the 99th percentile of each bucket. A nil latency is a gap.
func (c *chart) drawLatency(latencies []*inspect.Latency) {
	highest := 0.0
	for _, l := range latencies {
		if l != nil {
			highest = max(highest, l.P99)
		}
	}
	unit, size := latencyUnit(highest)
	top := axisTop(highest / size)
	c.Ticks = valueTicks(top, func(n float64) string { return compact(n) + "\u00a0" + unit })
	c.drawLine(latencies, mutedSeries, func(l *inspect.Latency) float64 { return l.P99 / size / top })
	c.drawLine(latencies, "", func(l *inspect.Latency) float64 { return l.Median / size / top })
}

// drawLine connects the latencies. height returns a fraction of the plot's height.
func (c *chart) drawLine(latencies []*inspect.Latency, class string, height func(*inspect.Latency) float64) {
	for i, l := range latencies {
		if l == nil {
			continue
		}
		x := (percent(i) + 0.5) / percent(len(latencies))
		y := percent(1 - height(l))
		p := point{Class: class, X: x, Y: y, FromX: x, FromY: y}
		p.Tooltip = fmt.Sprintf("%s UTC: %s median, %s at p99", c.bucketLabel(i), seconds(l.Median), seconds(l.P99))
		if i > 0 && latencies[i-1] != nil {
			p.FromX = c.Points[len(c.Points)-1].X
			p.FromY = c.Points[len(c.Points)-1].Y
		}
		c.Points = append(c.Points, p)
	}
}

// bucketLabel returns the period of the ith bucket in UTC, such as "14:02–14:04".
func (c *chart) bucketLabel(i int) string {
	from := c.From.UTC().Add(time.Duration(i) * c.Range.Step)
	layout := "15:04"
	if c.Range.Step >= time.Hour {
		layout = "Jan 2, 15:04"
	}
	if c.Range.Step%time.Minute != 0 {
		return from.Format(time.TimeOnly) + "–" + from.Add(c.Range.Step).Format(time.TimeOnly)
	}
	return from.Format(layout) + "–" + from.Add(c.Range.Step).Format("15:04")
}

// latencyUnit returns the unit for an axis that reaches highest seconds, and its size in seconds.
func latencyUnit(highest float64) (name string, size float64) {
	switch {
	case highest <= 0.8:
		return "ms", 0.001
	case highest <= 120:
		return "s", 1
	case highest <= 7200:
		return "min", 60
	}
	return "h", 3600
}

// axisTop returns a round number that is at least highest and whose half is an integer.
func axisTop(highest float64) float64 {
	scale := math.Pow(10, math.Floor(math.Log10(max(highest, 1))))
	for _, factor := range []float64{1, 2, 3, 4, 6, 8} {
		if top := factor * scale; top >= highest && math.Mod(top, 2) == 0 {
			return top
		}
	}
	return 10 * scale
}

func valueTicks(top float64, format func(float64) string) []tick {
	return []tick{{1, "0"}, {0.5, format(top / 2)}, {0, format(top)}}
}

// compact formats an axis value, such as 1.5k.
func compact(n float64) string {
	switch {
	case n >= 1e6:
		return fmt.Sprintf("%gM", n/1e6)
	case n >= 1e3:
		return fmt.Sprintf("%gk", n/1e3)
	}
	return fmt.Sprintf("%g", n)
}
