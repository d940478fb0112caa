package inspect

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga/sagastore"
)

// Range is a period that ends now, divided into buckets.
type Range struct {
	Name      string        // such as "24h"
	Title     string        // such as "24 hours"
	Step      time.Duration // length of a bucket
	StepTitle string        // such as "hour"
	Buckets   int
}

// Ranges lists the periods that ReadActivity supports, shortest first.
var Ranges = []Range{
	{"1h", "1 hour", 2 * time.Minute, "2 minutes", 30},
	{"24h", "24 hours", time.Hour, "hour", 24},
	{"7d", "7 days", 6 * time.Hour, "6 hours", 28},
}

// Activity describes the sagas of all sources by the time of their events.
type Activity struct {
	// SampledOneIn is 1 if the figures are exact. Otherwise they are estimated from a uniform sample
	// of one in that many sagas. FailuresSampledOneIn is the same for Rejected and Attention, which
	// are sampled separately so that rare failures are exact at any volume.
	SampledOneIn         int64 `json:"sampledOneIn"`
	FailuresSampledOneIn int64 `json:"failuresSampledOneIn"`
	// Total covers all buckets.
	Total Bucket `json:"total"`
	// Buckets is sorted by time. The last bucket contains the present.
	Buckets []Bucket `json:"buckets"`
}

// Bucket describes the current state of the sagas whose events are in [From, Until).
type Bucket struct {
	From     time.Time `json:"since"`
	Until    time.Time `json:"until"`
	Finished int64     `json:"finished"` // completed or compensated
	Open     int64     `json:"open"`
	// Rejected counts the sagas that a destination rejected, and Attention counts those that
	// require operator action. A rejected saga whose undo is parked counts in both.
	Rejected  int64 `json:"rejected"`
	Attention int64 `json:"attention"`
	// Latency is the time from an event until its saga first completed or was compensated after a
	// rejection. It is nil if no saga has.
	Latency *Latency `json:"latency,omitempty"`

	seconds []float64
}

// Latency holds nearest-rank percentiles in seconds.
type Latency struct {
	Median float64 `json:"medianSeconds"`
	P99    float64 `json:"p99Seconds"`
}

// latencyOf sorts seconds and returns its percentiles, or nil if it is empty.
func latencyOf(seconds []float64) *Latency {
	if len(seconds) == 0 {
		return nil
	}
	slices.Sort(seconds)
	rank := func(percent float64) float64 { return seconds[int(math.Ceil(percent*float64(len(seconds))/100))-1] }
	return &Latency{Median: rank(50), P99: rank(99)}
}

// latencySQL is the latency in seconds of saga s with event e, or null. The event's time comes from
// its source, whose clock may be ahead.
const latencySQL = `CASE WHEN s.outcome_at IS NOT NULL THEN greatest(date_part('epoch', s.outcome_at - e.created_at), 0) END`

// A sample has one to two times this many rows. Up to four times as many are read without sampling.
const (
	sagaSampleSize    = 2000
	failureSampleSize = 500
)

// ofWeight selects the rows of weight w. Only the sample indexes support these row comparisons, so
// the planner cannot choose to filter a scan by time instead.
const ofWeight = `(ebb.sample_weight(id), created_at) >= (w, $1::timestamptz) AND (ebb.sample_weight(id), created_at) < (w, $2::timestamptz)
	ORDER BY ebb.sample_weight(id), created_at`

const (
	eventsOfWeight   = "SELECT id, created_at FROM ebb.events WHERE ebb.sample_weight(id) > 2 AND " + ofWeight
	failuresOfWeight = "SELECT id, cause, attention FROM ebb.sagas WHERE (cause <> '' OR attention <> '') AND " + ofWeight
)

// ReadActivity returns the activity in the named range. It reads a bounded number of rows,
// regardless of history and traffic. It returns ErrInvalidFilter if the name is not in Ranges.
func ReadActivity(ctx context.Context, cfg StatusConfig, name string) (a Activity, err error) {
	at := slices.IndexFunc(Ranges, func(r Range) bool { return r.Name == name })
	if at < 0 {
		return a, fmt.Errorf("%w: unknown range %q; use 1h, 24h or 7d", ErrInvalidFilter, name)
	}
	err = pgx.BeginTxFunc(ctx, cfg.Pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		// The planner overestimates a sample, and would read the index of all rejections for it.
		var now time.Time
		err := tx.QueryRow(ctx, `SELECT now(), set_config('jit', 'off', true), set_config('enable_seqscan', 'off', true),
			set_config('enable_bitmapscan', 'off', true)`).Scan(&now, nil, nil, nil)
		if err != nil {
			return err
		}
		a = newActivity(Ranges[at], now)
		if err := a.readSagas(ctx, tx); err != nil {
			return err
		}
		return a.readFailures(ctx, tx)
	})
	if err != nil {
		return a, fmt.Errorf("read activity: %w", err)
	}
	a.Total.Latency = latencyOf(a.Total.seconds)
	for i, b := range a.Buckets {
		a.Buckets[i].Latency = latencyOf(b.seconds)
	}
	return a, nil
}

func newActivity(r Range, now time.Time) Activity {
	until := now.UTC().Truncate(r.Step).Add(r.Step)
	a := Activity{Total: Bucket{From: until.Add(-time.Duration(r.Buckets) * r.Step), Until: until}}
	for from := a.Total.From; from.Before(until); from = from.Add(r.Step) {
		a.Buckets = append(a.Buckets, Bucket{From: from, Until: from.Add(r.Step)})
	}
	return a
}

// bucketsAt returns the bucket that contains t and the total, or nil if t is out of range.
func (a *Activity) bucketsAt(t time.Time) []*Bucket {
	if t.Before(a.Total.From) || !t.Before(a.Total.Until) {
		return nil
	}
	return []*Bucket{&a.Buckets[t.Sub(a.Total.From)/a.Buckets[0].Until.Sub(a.Total.From)], &a.Total}
}

// weights returns the values of ebb.sample_weight down to lowest, highest first.
func weights(lowest int64) (out []int64) {
	for w := int64(1) << 32; w >= lowest; w /= 2 {
		out = append(out, w)
	}
	return out
}

// sampleWeight returns the highest weight that has more than size rows, or 1 if all rows should be
// read. Each weight has about twice the rows of the one before, so the search reads about 2×size
// index entries.
func (a *Activity) sampleWeight(ctx context.Context, tx pgx.Tx, rowsOfWeight string, size int) (weight int64, err error) {
	err = tx.QueryRow(ctx, fmt.Sprintf(`SELECT coalesce((SELECT w FROM unnest($3::bigint[]) w
		WHERE (SELECT true FROM (%s OFFSET %d LIMIT 1) found) LIMIT 1), 1)`, rowsOfWeight, size),
		a.Total.From, a.Total.Until, weights(4)).Scan(&weight)
	return weight, err
}

func (a *Activity) readSagas(ctx context.Context, tx pgx.Tx) (err error) {
	a.SampledOneIn, err = a.sampleWeight(ctx, tx, eventsOfWeight, sagaSampleSize)
	if err != nil {
		return err
	}
	events := "(SELECT id, created_at FROM ebb.events WHERE created_at >= $1 AND created_at < $2) e"
	args := []any{a.Total.From, a.Total.Until}
	if a.SampledOneIn > 1 {
		events = "(SELECT $3::bigint) weight (w), LATERAL (" + eventsOfWeight + ") e"
		args = append(args, a.SampledOneIn)
	}
	// OFFSET forces one lookup per event. ForEachRow returns the error.
	rows, _ := tx.Query(ctx, "SELECT e.created_at, s.state IN ('COMPLETED', 'COMPENSATED'), coalesce("+latencySQL+", -1) FROM "+events+
		", LATERAL (SELECT state, outcome_at FROM ebb.sagas WHERE id = e.id AND NOT "+sagastore.IgnoredRepeatSQL+" OFFSET 0) s", args...)
	var at time.Time
	var finished bool
	var seconds float64
	_, err = pgx.ForEachRow(rows, []any{&at, &finished, &seconds}, func() error {
		for _, b := range a.bucketsAt(at) {
			if finished {
				b.Finished += a.SampledOneIn
			} else {
				b.Open += a.SampledOneIn
			}
			if seconds >= 0 {
				b.seconds = append(b.seconds, seconds)
			}
		}
		return nil
	})
	return err
}

// readFailures selects sagas by their own creation time, which follows that of their events.
func (a *Activity) readFailures(ctx context.Context, tx pgx.Tx) (err error) {
	a.FailuresSampledOneIn, err = a.sampleWeight(ctx, tx, failuresOfWeight, failureSampleSize)
	if err != nil {
		return err
	}
	selected := []int64{a.FailuresSampledOneIn}
	if a.FailuresSampledOneIn == 1 {
		selected = append(weights(2), 0)
	}
	rows, _ := tx.Query(ctx, "SELECT e.created_at, s.cause <> '', s.attention <> '' FROM unnest($3::bigint[]) w, LATERAL ("+failuresOfWeight+
		") s, LATERAL (SELECT created_at FROM ebb.events WHERE id = s.id OFFSET 0) e", a.Total.From, a.Total.Until, selected)
	var at time.Time
	var rejected, attention bool
	_, err = pgx.ForEachRow(rows, []any{&at, &rejected, &attention}, func() error {
		for _, b := range a.bucketsAt(at) {
			if rejected {
				b.Rejected += a.FailuresSampledOneIn
			}
			if attention {
				b.Attention += a.FailuresSampledOneIn
			}
		}
		return nil
	})
	return err
}
