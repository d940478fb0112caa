package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/wording"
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
	Rows   []activityRow // buckets that have finished orders, latest first
}

// activityRow is a bucket in the table that serves as the charts' text alternative.
type activityRow struct {
	Time              string
	Completed, Undone figure
	Latency           *inspect.Latency
}

func (c *Console) activityView(ctx context.Context, name string) (v activityView, err error) {
	v.Activity, err = inspect.ReadActivity(ctx, c.StatusConfig, name)
	if err != nil {
		return v, err
	}
	v.Ranges = inspect.Ranges
	v.Range = v.Ranges[slices.IndexFunc(v.Ranges, func(r inspect.Range) bool { return r.Name == name })]
	v.Charts = []chart{v.completedChart(), v.undoneChart(), v.latencyChart()}
	v.Rows = v.rows()
	return v, nil
}

// outcome is a final state that the charts count.
type outcome struct {
	name   string
	filter inspect.Filter
	count  func(inspect.Bucket) int64
}

var (
	completedOutcome = outcome{
		name: "completed", filter: inspect.Filter{Status: wording.Completed},
		count: func(b inspect.Bucket) int64 { return b.Completed },
	}
	undoneOutcome = outcome{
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

// count returns the number of orders in b that have an outcome, with the list of them.
func (v *activityView) count(o outcome, b inspect.Bucket) figure {
	var list listFilter
	list.Filter = o.filter
	list.SinceText = b.From.Format(time.RFC3339)
	list.UntilText = b.Until.Format(time.RFC3339)
	return figure{Text: v.approximate(wording.Number(o.count(b))), Path: list.path()}
}

func (v *activityView) outcomeChart(o outcome, class string) chart {
	c := chart{
		ID: o.name, Title: wording.Capitalize(o.name), Total: v.count(o, v.Total), Empty: "No orders " + o.name,
		Caption: wording.Agree(o.count(v.Total), "order", "orders"), Range: v.Range, From: v.Total.From,
	}
	series := barSeries{Name: o.name, Class: class}
	for _, b := range v.Buckets {
		series.Counts = append(series.Counts, o.count(b))
		series.Paths = append(series.Paths, v.count(o, b).Path)
	}
	c.drawBars(series)
	return c
}

func (v *activityView) completedChart() chart { return v.outcomeChart(completedOutcome, "") }

func (v *activityView) undoneChart() chart {
	c := v.outcomeChart(undoneOutcome, mutedSeries)
	if undone := v.Total.Compensated; undone > 0 {
		c.Caption += fmt.Sprintf(", %.1f%% of those finished", 100*float64(undone)/float64(undone+v.Total.Completed))
	}
	return c
}

func (v *activityView) latencyChart() chart {
	c := chart{ID: "latency", Title: "Time to finish", Total: figure{Text: "–"}, Empty: "No outcomes", Range: v.Range, From: v.Total.From}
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
			rows = append(rows, activityRow{axis.bucketLabel(i), v.count(completedOutcome, b), v.count(undoneOutcome, b), b.Latency})
		}
	}
	return rows
}
