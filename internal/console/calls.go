package console

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

// maxChartedCalls bounds the cost of a destination's charts.
const maxChartedCalls = 10_000

// callsInput selects the calls to list and the period to chart.
type callsInput struct {
	Only   string `json:"only,omitempty"`
	Before string `json:"before,omitempty"`
	Range  string `json:"range,omitempty"`
}

// callsView is a page of a destination's calls, and its traffic.
type callsView struct {
	inspect.CallPage
	Traffic inspect.Traffic `json:"traffic"`
	Input   callsInput      `json:"-"`
	Pager   pager           `json:"-"`

	destination string
	labels      wording.Labels
	period      inspect.Range // as requested; that of Traffic may be shorter
}

func (c *Console) recentCalls(r *http.Request) (callsView, error) {
	v := callsView{destination: r.PathValue("name")}
	if err := readQuery(r, &v.Input); err != nil {
		return v, err
	}
	period, err := inspect.RangeNamed(v.Input.Range)
	if err != nil {
		return v, err
	}
	v.period = period
	filter := inspect.CallFilter{Destination: v.destination, Only: v.Input.Only}
	if v.Input.Before != "" {
		filter.Before, err = time.Parse(time.RFC3339Nano, v.Input.Before)
		if err != nil {
			return v, invalidField("before", damagedAddress, errors.New(`"before" must be a time, such as 2026-03-12T14:00:00Z`))
		}
	}
	if err := inspect.CheckDestination(r.Context(), c.Store, v.destination); err != nil {
		return v, err
	}
	labels, err := inspect.LabelsOf(r.Context(), c.Store.Definitions)
	if err != nil {
		return v, err
	}
	v.labels = labels[v.destination]
	v.CallPage, err = inspect.ListCalls(r.Context(), c.StatusConfig, filter)
	if err != nil {
		return v, err
	}
	var next string
	if !v.Next.IsZero() {
		next = v.Next.Format(time.RFC3339Nano)
	}
	v.Pager = newPager(r.URL, "before", next)
	v.Traffic, err = inspect.ReadTraffic(r.Context(), c.StatusConfig, v.destination, period, maxChartedCalls)
	return v, err
}

// path returns the destination's page for in.
func (v callsView) path(in callsInput) string {
	values, _ := formEncoder.Encode(in) // strings always encode
	return withQuery(destinationPath(v.destination), values)
}

// FirstPage returns the path that lists the latest calls of a group, or of all if it is empty.
func (v callsView) FirstPage(only string) string {
	return v.path(callsInput{Only: only, Range: v.Input.Range}) + "#calls"
}

// RangeLinks returns a link for each period that the charts can show.
func (v callsView) RangeLinks() (links []link) {
	for _, r := range inspect.Ranges {
		links = append(links, link{
			Path: v.path(callsInput{Only: v.Input.Only, Range: r.Name}), Text: r.Title,
			Current: r == v.period,
		})
	}
	return links
}

// Charts returns the charts of calls, failures and latency.
func (v callsView) Charts() []chart {
	total := v.Traffic.Total
	all := barSeries{Name: "in total"}
	failed := barSeries{Name: inspect.CallsFailed, Class: failureSeries}
	rejected := barSeries{Name: inspect.CallsRejected, Class: mutedSeries}
	var latencies []*inspect.Latency
	for _, b := range v.Traffic.Buckets {
		all.Counts = append(all.Counts, b.Count)
		failed.Counts = append(failed.Counts, b.Failed)
		rejected.Counts = append(rejected.Counts, b.Rejected)
		latencies = append(latencies, b.Latency)
	}

	calls := v.newChart("calls", "No calls", figure{Text: wording.Number(total.Count)})
	calls.Caption = "in total, " + perMinute(total) + " per minute"
	calls.drawBars(all)

	failures := v.newChart("failures", "No failures", figure{Text: wording.Number(total.Failed)})
	failures.Caption = "failed (" + share(total.Failed, total.Count) + "), " + wording.Number(total.Rejected) + " rejected"
	failures.drawBars(failed, rejected)

	latency := v.newChart("latency", "No calls sent", figure{Text: "–"})
	if l := total.Latency; l != nil {
		latency.Total.Text = seconds(l.Median)
		latency.Caption = "median, " + seconds(l.P99) + " at p99"
	}
	latency.drawLatency(latencies)
	return []chart{calls, failures, latency}
}

func (v callsView) newChart(id, empty string, total figure) chart {
	return chart{ID: id, Title: wording.Capitalize(id), Total: total, Empty: empty, Range: v.Traffic.Range, From: v.Traffic.Total.From}
}

// perMinute formats the rate of calls. Only an idle destination has the rate "0".
func perMinute(s inspect.CallStats) string { return roundedNumber(s.PerMinute()) }

// share formats n as a percentage of total.
func share(n, total int64) string { return roundedNumber(100*float64(n)/float64(max(total, 1))) + "%" }

// roundedNumber formats n with one decimal place below 100, and never rounds it to zero.
func roundedNumber(n float64) string {
	switch {
	case n >= 100:
		return wording.Decimal(strconv.FormatFloat(n, 'f', 0, 64))
	case n > 0 && n < 0.1:
		return "<0.1"
	}
	return strings.TrimSuffix(strconv.FormatFloat(n, 'f', 1, 64), ".0")
}

// callRow is a call in plain words.
type callRow struct {
	inspect.RecentCall
	Kind   string
	Result look
}

// Rows returns the listed calls.
func (v callsView) Rows() (rows []callRow) {
	for _, c := range v.Calls {
		rows = append(rows, callRow{RecentCall: c, Kind: v.kindOf(c), Result: callLook(c)})
	}
	return rows
}

func (v callsView) kindOf(c inspect.RecentCall) string {
	switch {
	case c.Outcome == saga.OutcomeAbort.String():
		return "Abort"
	case c.Queried:
		return "Status check"
	case c.Direction == saga.Undo.String():
		return wording.Capitalize(v.labels.UndoNoun())
	}
	return wording.Capitalize(v.labels.DoNoun())
}

func callLook(c inspect.RecentCall) look {
	switch c.Outcome {
	case saga.OutcomeSucceeded.String():
		return look{"Succeeded", "good", "done"}
	case saga.OutcomePending.String():
		return look{"Result pending", "warn", "clock"}
	case saga.OutcomeNotFound.String():
		return look{"Nothing found", "idle", "ring"}
	case saga.OutcomeAbort.String():
		return look{"Attempted", "idle", "ring"}
	case saga.OutcomeRejected.String():
		return look{"Rejected", "idle", "cross"}
	case saga.OutcomeNotSent.String(), saga.OutcomeParked.String():
		return look{"Not sent", "bad", "down"}
	}
	return look{"Failed", "bad", "down"}
}
