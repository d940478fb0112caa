package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// selectedRange returns the time range that the request selects.
func selectedRange(r *http.Request) (inspect.Range, error) {
	var in struct {
		Range string `json:"range"`
	}
	if err := readQuery(r, &in); err != nil {
		return inspect.Range{}, err
	}
	return inspect.RangeNamed(in.Range)
}

func (c *Console) activity(r *http.Request) (inspect.Activity, error) {
	period, err := selectedRange(r)
	if err != nil {
		return inspect.Activity{}, err
	}
	return inspect.ReadActivity(r.Context(), c.StatusConfig, period)
}

// activityView is the activity in a time range, as charts and as a table.
type activityView struct {
	inspect.Activity
	scope
	Range  inspect.Range
	Ranges []inspect.Range
	Charts []chart
	Rows   []activityRow // buckets that have finished orders, latest first
}

// activityRow is a bucket in the table that serves as the charts' text alternative.
type activityRow struct {
	Time              string
	Completed, Undone figure
	Latency           *inspect.Latency
}

func (c *Console) activityView(ctx context.Context, period inspect.Range) (v activityView, err error) {
	v.Activity, err = inspect.ReadActivity(ctx, c.StatusConfig, period)
	if err != nil {
		return v, err
	}
	v.scope, err = c.readScope(ctx)
	if err != nil {
		return v, err
	}
	v.Ranges = inspect.Ranges
	v.Range = period
	v.Charts = []chart{v.completedChart(), v.undoneChart(), v.latencyChart()}
	v.Rows = v.rows()
	return v, nil
}

// statusSeries counts the orders that have a final status.
type statusSeries struct {
	name   string
	filter inspect.Filter
	count  func(inspect.Bucket) int64
}

var (
	completedSeries = statusSeries{
		name: "completed", filter: inspect.Filter{Status: wording.Completed},
		count: func(b inspect.Bucket) int64 { return b.Completed },
	}
	undoneSeries = statusSeries{
		name: "undone", filter: inspect.Filter{Status: wording.Undone},
		count: func(b inspect.Bucket) int64 { return b.Compensated },
	}
)

// approximate marks a figure that is estimated from a sample.
func (v *activityView) approximate(text string) string {
	if v.SampledOneIn > 1 {
		return "≈" + text
	}
	return text
}

// count returns the number of orders in b that belong to a series, with the list of them.
func (v *activityView) count(s statusSeries, b inspect.Bucket) figure {
	list := listFilter{Filter: s.filter}
	list.Since = b.From
	list.Until = b.Until
	return figure{Text: v.approximate(wording.Number(s.count(b))), Path: list.path()}
}

// emptyText returns the text of an empty chart, which has no room for several nouns.
func (v *activityView) emptyText(verb string) string {
	if v.MixesSources() {
		return "Nothing " + verb
	}
	return v.None() + " " + verb
}

func (v *activityView) countChart(s statusSeries, class string) chart {
	c := chart{
		ID: s.name, Title: wording.Capitalize(s.name), Total: v.count(s, v.Total), Empty: v.emptyText(s.name),
		Caption: wording.Agree(s.count(v.Total), v.Noun(), v.Nouns()), Range: v.Range, From: v.Total.From,
	}
	bars := barSeries{Name: s.name, Class: class}
	for _, b := range v.Buckets {
		bars.Counts = append(bars.Counts, s.count(b))
		bars.Paths = append(bars.Paths, v.count(s, b).Path)
	}
	c.drawBars(bars)
	return c
}

func (v *activityView) completedChart() chart { return v.countChart(completedSeries, "") }

func (v *activityView) undoneChart() chart {
	c := v.countChart(undoneSeries, mutedSeries)
	if undone := v.Total.Compensated; undone > 0 {
		c.Caption += fmt.Sprintf(", %.1f%% of those finished", 100*float64(undone)/float64(v.Total.Finished()))
	}
	return c
}

func (v *activityView) latencyChart() chart {
	c := chart{
		ID: "latency", Title: "Time to finish", Total: figure{Text: "–"}, Empty: v.emptyText("finished"),
		Range: v.Range, From: v.Total.From,
	}
	if l := v.Total.Latency; l != nil {
		c.Total.Text = v.approximate(seconds(l.Median))
		c.Caption = "median, " + v.approximate(seconds(l.P99)) + " at p99"
	}
	var latencies []*inspect.Latency
	for _, b := range v.Buckets {
		latencies = append(latencies, b.Latency)
	}
	c.drawLatency(latencies)
	return c
}

func (v *activityView) rows() (rows []activityRow) {
	axis := chart{Range: v.Range, From: v.Total.From}
	for i, b := range slices.Backward(v.Buckets) {
		if b.Completed+b.Compensated > 0 {
			rows = append(rows, activityRow{axis.bucketLabel(i), v.count(completedSeries, b), v.count(undoneSeries, b), b.Latency})
		}
	}
	return rows
}
