package console

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/ebbline/ebb/ops/inspect"
)

// rangeName returns the name of the time range that the request selects.
func rangeName(r *http.Request) (string, error) {
	var in struct {
		Range string `json:"range"`
	}
	err := readQuery(r, &in)
	return cmp.Or(in.Range, inspect.Ranges[0].Name), err
}

func (c *Console) activity(r *http.Request) (inspect.Activity, error) {
	name, err := rangeName(r)
	if err != nil {
		return inspect.Activity{}, err
	}
	return inspect.ReadActivity(r.Context(), c.StatusConfig, name)
}

// activityView is the activity in a time range, as charts and as a table.
type activityView struct {
	inspect.Activity
	Range  inspect.Range
	Ranges []inspect.Range
	Charts []chart
	Rows   []activityRow // buckets that have sagas, latest first
}

// activityRow is a bucket in the table that serves as the charts' text alternative.
type activityRow struct {
	Time   string
	Values []figure
}

// figure is a formatted value of a series.
type figure struct {
	Series, Class, Text string
	Path                string // the list behind a count, or ""
}

// chart is a bar or line chart. Its coordinates are percentages of the plot, so that it stretches
// without scaling its text.
type chart struct {
	ID, Title, Unit string
	Totals          []figure // also the legend
	Empty           string   // shown if there is nothing to draw
	XTicks, YTicks  []tick
	Bars            []chartBar
	Points          []point
}

type tick struct {
	At    percent
	Label string
}

type chartBar struct {
	figure
	Time                string
	X, Y, Width, Height percent
}

// point is a point of a line, which starts at the previous point unless there is a gap.
type point struct {
	figure
	Time               string
	X, Y, FromX, FromY percent
}

// percent is a fraction that formats as an SVG length.
type percent float64

func (p percent) String() string { return strconv.FormatFloat(float64(p)*100, 'f', 2, 64) + "%" }

// countSeries is a count of sagas and the filter that lists them.
type countSeries struct {
	name, class string
	filter      inspect.Filter
	count       func(inspect.Bucket) int64
	oneIn       int64
}

func (s countSeries) figure(b inspect.Bucket) figure {
	list := listFilter{filterInput: filterInput{
		Filter: s.filter, SinceText: b.From.Format(time.RFC3339), UntilText: b.Until.Format(time.RFC3339),
	}}
	return figure{s.name, s.class, approximate(s.oneIn) + thousands(s.count(b)), list.path()}
}

// latencySeries is a latency percentile in seconds.
type latencySeries struct {
	name  string
	value func(*inspect.Latency) float64
	oneIn int64
}

func (s latencySeries) figure(b inspect.Bucket) figure {
	if b.Latency == nil {
		return figure{Series: s.name, Class: s.name, Text: "–"}
	}
	return figure{Series: s.name, Class: s.name, Text: approximate(s.oneIn) + seconds(s.value(b.Latency))}
}

func (c *Console) activityView(ctx context.Context, name string) (v activityView, err error) {
	v.Activity, err = inspect.ReadActivity(ctx, c.StatusConfig, name)
	if err != nil {
		return v, err
	}
	v.Ranges = inspect.Ranges
	v.Range = v.Ranges[slices.IndexFunc(v.Ranges, func(r inspect.Range) bool { return r.Name == name })]
	v.draw()
	return v, nil
}

func (v *activityView) draw() {
	counts := []countSeries{
		{"finished", "done", inspect.Filter{State: "FINISHED"}, func(b inspect.Bucket) int64 { return b.Finished }, v.SampledOneIn},
		{"open", "unfinished", inspect.Filter{State: "OPEN"}, func(b inspect.Bucket) int64 { return b.Open }, v.SampledOneIn},
		{
			"rejected", "declined", inspect.Filter{Step: inspect.StepRejected},
			func(b inspect.Bucket) int64 { return b.Rejected }, v.FailuresSampledOneIn,
		},
		{
			"need attention", "stuck", inspect.Filter{Attention: true},
			func(b inspect.Bucket) int64 { return b.Attention }, v.FailuresSampledOneIn,
		},
	}
	latencies := []latencySeries{
		{"p50", func(l *inspect.Latency) float64 { return l.Median }, v.SampledOneIn},
		{"p99", func(l *inspect.Latency) float64 { return l.P99 }, v.SampledOneIn},
	}
	unit := "sagas per " + v.Range.StepTitle
	v.Charts = []chart{
		v.barChart(chart{ID: "throughput", Title: "Throughput", Unit: unit, Empty: "No sagas"}, counts[:2]),
		v.barChart(chart{ID: "failures", Title: "Failures", Unit: unit, Empty: "No failures"}, counts[2:]),
		v.lineChart(chart{ID: "latency", Title: "Latency", Unit: "from event to outcome", Empty: "No outcomes"}, latencies),
	}
	for _, b := range slices.Backward(v.Buckets) {
		if b.Finished+b.Open+b.Rejected+b.Attention == 0 {
			continue
		}
		row := activityRow{Time: v.label(b)}
		for _, s := range counts {
			row.Values = append(row.Values, s.figure(b))
		}
		for _, s := range latencies {
			row.Values = append(row.Values, s.figure(b))
		}
		v.Rows = append(v.Rows, row)
	}
}

// barChart stacks the series.
func (v *activityView) barChart(c chart, series []countSeries) chart {
	var highest int64
	for _, b := range v.Buckets {
		var sum int64
		for _, s := range series {
			sum += s.count(b)
		}
		highest = max(highest, sum)
	}
	top := axisTop(float64(highest))
	c.XTicks = v.timeTicks()
	c.YTicks = valueTicks(top, compact)
	slot := 1 / percent(len(v.Buckets))
	stacked := make([]percent, len(v.Buckets))
	for _, s := range series {
		c.Totals = append(c.Totals, s.figure(v.Total))
		for i, b := range v.Buckets {
			if height := percent(float64(s.count(b)) / top); height > 0 {
				stacked[i] += height
				c.Bars = append(c.Bars, chartBar{s.figure(b), v.label(b), (percent(i) + 0.1) * slot, 1 - stacked[i], 0.8 * slot, height})
			}
		}
	}
	return c
}

func (v *activityView) lineChart(c chart, series []latencySeries) chart {
	highest := 0.0
	for _, b := range v.Buckets {
		if b.Latency != nil {
			highest = max(highest, b.Latency.P99)
		}
	}
	unit, size := latencyUnit(highest)
	top := axisTop(highest / size)
	c.XTicks = v.timeTicks()
	c.YTicks = valueTicks(top, func(n float64) string { return compact(n) + "\u00a0" + unit })
	for _, s := range series {
		c.Totals = append(c.Totals, s.figure(v.Total))
		for i, b := range v.Buckets {
			if b.Latency == nil {
				continue
			}
			x := (percent(i) + 0.5) / percent(len(v.Buckets))
			y := percent(1 - s.value(b.Latency)/size/top)
			p := point{s.figure(b), v.label(b), x, y, x, y}
			if i > 0 && v.Buckets[i-1].Latency != nil {
				p.FromX = c.Points[len(c.Points)-1].X
				p.FromY = c.Points[len(c.Points)-1].Y
			}
			c.Points = append(c.Points, p)
		}
	}
	return c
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

// timeTicks labels three or four round times.
func (v *activityView) timeTicks() (ticks []tick) {
	every := 6 * time.Hour
	layout := "15:04"
	switch length := v.Total.Until.Sub(v.Total.From); {
	case length <= time.Hour:
		every = 15 * time.Minute
	case length > 24*time.Hour:
		every = 48 * time.Hour
		layout = "Jan 2"
	}
	for t := v.Total.From.Truncate(every).Add(every); t.Before(v.Total.Until); t = t.Add(every) {
		ticks = append(ticks, tick{percent(t.Sub(v.Total.From)) / percent(v.Total.Until.Sub(v.Total.From)), t.Format(layout)})
	}
	return ticks
}

func (v *activityView) label(b inspect.Bucket) string {
	if v.Range.Step < time.Hour {
		return hour(b.From) + "–" + hour(b.Until)
	}
	return b.From.Format("Jan 2, 15:04") + "–" + hour(b.Until)
}

func approximate(oneIn int64) string {
	if oneIn > 1 {
		return "≈"
	}
	return ""
}

// thousands formats a count with thousands separators.
func thousands(n int64) string {
	if n < 1000 {
		return strconv.FormatInt(n, 10)
	}
	return fmt.Sprintf("%s,%03d", thousands(n/1000), n%1000)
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
