package inspect

import (
	"context"
	"fmt"
	"sort"
	"time"

	"github.com/ebbline/ebb/internal/wording"
)

// Traffic describes the calls to a destination in a period that ends now. Its figures are exact.
type Traffic struct {
	// Range is the requested range, or a shorter one without a name if that has too many calls to read.
	Range Range `json:"-"`
	// Total covers all buckets.
	Total CallStats `json:"total"`
	// Buckets is sorted by time. The last bucket contains the present.
	Buckets []CallStats `json:"buckets"`
}

// CallStats describes the calls that finished in [From, Until).
type CallStats struct {
	From  time.Time `json:"since"`
	Until time.Time `json:"until"`
	// Count includes Failed and Rejected; see RecentCall.Group.
	Count    int64 `json:"count"`
	Failed   int64 `json:"failed"`
	Rejected int64 `json:"rejected"`
	// Latency covers the calls that were sent. It is nil if there are none.
	Latency *Latency `json:"latency,omitempty"`
}

// PerMinute returns the average number of calls per minute.
func (s CallStats) PerMinute() float64 { return float64(s.Count) / s.Until.Sub(s.From).Minutes() }

// ReadTraffic returns a destination's traffic in r. It reads about limit calls at most, and shortens the
// range to the period that those cover.
func ReadTraffic(ctx context.Context, cfg StatusConfig, destination string, r Range, limit int) (Traffic, error) {
	var now time.Time
	if err := cfg.Pool.QueryRow(ctx, "SELECT now()").Scan(&now); err != nil {
		return Traffic{}, fmt.Errorf("read traffic: %w", err)
	}
	calls, err := callScan{destination: destination, since: r.start(now), before: now, limit: limit}.read(ctx, cfg.Pool)
	if err != nil {
		return Traffic{}, err
	}
	if len(calls) >= limit {
		r = rangeWithin(now.Sub(calls[len(calls)-1].FinishedAt))
	}
	return trafficOf(calls, r, r.start(now)), nil
}

// trafficOf counts the calls, latest first, in the buckets of r that begin at from.
func trafficOf(calls []RecentCall, r Range, from time.Time) Traffic {
	t := Traffic{Range: r, Total: statsOf(calls, from, from.Add(r.length()))}
	for start := from; start.Before(t.Total.Until); start = start.Add(r.Step) {
		t.Buckets = append(t.Buckets, statsOf(calls, start, start.Add(r.Step)))
	}
	return t
}

// statsOf describes those calls that finished in [from, until). They must be sorted latest first.
func statsOf(calls []RecentCall, from, until time.Time) CallStats {
	firstBefore := func(t time.Time) int {
		return sort.Search(len(calls), func(i int) bool { return calls[i].FinishedAt.Before(t) })
	}
	s := CallStats{From: from, Until: until}
	var seconds []float64
	for _, c := range calls[firstBefore(until):firstBefore(from)] {
		if !c.made {
			continue
		}
		s.Count++
		switch c.Group() {
		case CallsFailed:
			s.Failed++
		case CallsRejected:
			s.Rejected++
		}
		if c.sent {
			seconds = append(seconds, c.Seconds)
		}
	}
	s.Latency = latencyOf(seconds)
	return s
}

// roundSteps are the units of a shortened range's step, longest first.
var roundSteps = []time.Duration{time.Hour, 2 * time.Minute, 30 * time.Second, 10 * time.Second, 2 * time.Second, 100 * time.Millisecond}

// rangeWithin returns a range with a round step that is no longer than length.
func rangeWithin(length time.Duration) Range {
	const buckets = 30
	step := max(length/buckets, time.Microsecond)
	for _, unit := range roundSteps {
		if step >= unit {
			step = step.Truncate(unit)
			break
		}
	}
	return Range{Title: wording.Duration(buckets * step), Step: step, Buckets: buckets}
}
