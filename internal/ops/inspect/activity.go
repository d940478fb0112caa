package inspect

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/wording"
)

// Range is a period that ends now, divided into buckets.
type Range struct {
	Name    string        // such as "24h"
	Title   string        // such as "24 hours"
	Step    time.Duration // length of a bucket
	Buckets int
}

// Ranges lists the periods that users can choose, shortest first.
var Ranges = []Range{
	{"1h", "1 hour", 2 * time.Minute, 30},
	{"24h", "24 hours", time.Hour, 24},
	{"7d", "7 days", 6 * time.Hour, 28},
}

// RangeNamed returns one of Ranges, or ErrInvalidFilter. The empty name selects the shortest.
func RangeNamed(name string) (Range, error) {
	if name == "" {
		return Ranges[0], nil
	}
	at := slices.IndexFunc(Ranges, func(r Range) bool { return r.Name == name })
	if at < 0 {
		return Range{}, fmt.Errorf("%w: unknown range %q; use 1h, 24h or 7d", ErrInvalidFilter, name)
	}
	return Ranges[at], nil
}

// start returns the beginning of the first bucket.
func (r Range) start(now time.Time) time.Time {
	return now.UTC().Truncate(r.Step).Add(-time.Duration(r.Buckets-1) * r.Step)
}

func (r Range) length() time.Duration { return time.Duration(r.Buckets) * r.Step }

// Activity describes the aggregates of all sources by their [Summary.CreatedAt], as the period of a list does.
type Activity struct {
	// SampledOneIn is 1 if the figures are exact. Otherwise they are estimated from a uniform sample
	// of one in that many events.
	SampledOneIn int64 `json:"sampledOneIn"`
	// Total covers all buckets.
	Total Bucket `json:"total"`
	// Buckets is sorted by time. The last bucket contains the present.
	Buckets []Bucket `json:"buckets"`
}

// Bucket counts the aggregates that were created in [From, Until) by their current status. Compensated counts the
// undone ones, and Open those that have not finished.
type Bucket struct {
	From            time.Time `json:"since"`
	Until           time.Time `json:"until"`
	Completed       int64     `json:"completed"`
	Compensated     int64     `json:"compensated"`
	Open            int64     `json:"open"`
	ChangeUndone    int64     `json:"changeUndone"`
	PartlyCompleted int64     `json:"partlyCompleted"`
	PartlyUndone    int64     `json:"partlyUndone"`
	// Latency is the time from an event until its saga first completed or was compensated after a
	// rejection. A saga that has slept has none. It is nil if no saga has one.
	Latency *Latency `json:"latency,omitempty"`

	seconds []float64
}

// Finished returns the number of aggregates that are not open.
func (b Bucket) Finished() int64 {
	return b.Completed + b.PartlyCompleted + b.ChangeUndone + b.Compensated + b.PartlyUndone
}

func (b *Bucket) add(status wording.Status, n int64) {
	switch status {
	case wording.Completed:
		b.Completed += n
	case wording.PartlyCompleted:
		b.PartlyCompleted += n
	case wording.ChangeUndone:
		b.ChangeUndone += n
	case wording.Undone:
		b.Compensated += n
	case wording.PartlyUndone:
		b.PartlyUndone += n
	case wording.NeedsAction, wording.Waiting, wording.InProgress:
		b.Open += n
	}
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

// A sample has one to two times this many events. Up to four times as many are read without sampling.
const sampleSize = 2000

// eventsOfWeight selects the events of weight w. Only the sample index supports these row comparisons,
// so the planner cannot choose to filter a scan by time instead.
const eventsOfWeight = `SELECT id, created_at FROM ebb.events WHERE ebb.sample_weight(id) > 2
	AND (ebb.sample_weight(id), created_at) >= (w, $1::timestamptz) AND (ebb.sample_weight(id), created_at) < (w, $2::timestamptz)
	ORDER BY ebb.sample_weight(id), created_at`

// ReadActivity returns the activity in r. It reads a bounded number of rows, regardless of history and
// traffic.
func ReadActivity(ctx context.Context, cfg StatusConfig, r Range) (a Activity, err error) {
	err = pgx.BeginTxFunc(ctx, cfg.Pool, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		// The planner overestimates a sample, and would scan a whole table for it.
		var now time.Time
		err := tx.QueryRow(ctx, `SELECT now(), set_config('jit', 'off', true), set_config('enable_seqscan', 'off', true),
			set_config('enable_bitmapscan', 'off', true)`).Scan(&now, nil, nil, nil)
		if err != nil {
			return err
		}
		a = newActivity(r, now)
		return a.readSagas(ctx, tx)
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
	start := r.start(now)
	a := Activity{Total: Bucket{From: start, Until: start.Add(r.length())}}
	for from := start; from.Before(a.Total.Until); from = from.Add(r.Step) {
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

// weights returns the values of ebb.sample_weight that are indexed, highest first.
func weights() (out []int64) {
	for w := int64(1) << 32; w > 2; w /= 2 {
		out = append(out, w)
	}
	return out
}

// sampleWeight returns the highest weight that has more than size events in [from, until), or 1 if all
// events should be read. Each weight has about twice the rows of the one before, so the search reads
// about 2×size index entries.
func sampleWeight(ctx context.Context, db Database, from, until time.Time, size int) (int64, error) {
	sql := fmt.Sprintf(`SELECT coalesce((SELECT w FROM unnest($3::bigint[]) w
		WHERE (SELECT true FROM (%s OFFSET %d LIMIT 1) found) LIMIT 1), 1)`, eventsOfWeight, size)
	rows, _ := db.Query(ctx, sql, from, until, weights()) // CollectExactlyOneRow returns the error
	return pgx.CollectExactlyOneRow(rows, pgx.RowTo[int64])
}

func (a *Activity) readSagas(ctx context.Context, tx pgx.Tx) (err error) {
	a.SampledOneIn, err = sampleWeight(ctx, tx, a.Total.From, a.Total.Until, sampleSize)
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
	rows, _ := tx.Query(ctx, "SELECT e.created_at, s.status, coalesce("+latencySQL+", -1) FROM "+events+
		", LATERAL (SELECT "+statusSQL("s")+" AS status, outcome_at FROM ebb.sagas s "+
		"WHERE id = e.id AND "+allSagas.isFirst()+" OFFSET 0) s", args...)
	var at time.Time
	var status wording.Status
	var seconds float64
	_, err = pgx.ForEachRow(rows, []any{&at, &status, &seconds}, func() error {
		for _, b := range a.bucketsAt(at) {
			b.add(status, a.SampledOneIn)
			if seconds >= 0 {
				b.seconds = append(b.seconds, seconds)
			}
		}
		return nil
	})
	return err
}
