package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// Condition is the state of a stream's audit.
type Condition string

// Condition values.
const (
	// Auditing means that the audit is running, or is waiting for something that is reported elsewhere.
	Auditing Condition = "auditing"
	// Stalled means that the audit has made no progress for five minutes, or three intervals if that is longer.
	Stalled Condition = "stalled"
	// NotStarted means that no monitor has looked at the stream yet.
	NotStarted Condition = "not-started"
	// Unauditable means that the source has no table that Ebb can follow.
	Unauditable Condition = "unauditable"
)

// Coverage states how far a stream has been audited.
type Coverage struct {
	// Source is the aggregate type of the stream's source, or "" for Ebb's own outbox.
	Source string    `json:"source"`
	State  Condition `json:"state"`
	// Through is the time before which every row was found, or was recorded in a gap. It is zero if
	// nothing was audited.
	Through time.Time `json:"until,omitzero"`
	// ExpiredBefore is set for a week after the audit passed rows whose records Kafka may have deleted.
	// Those rows were written before it, and are neither audited nor known to be lost.
	ExpiredBefore time.Time `json:"expiredBefore,omitzero"`
	// Reason is a clause that says why the audit is not advancing, or "".
	Reason string `json:"reason,omitempty"`
	// SQL adds the column or index that an unauditable table lacks, or is "".
	SQL string `json:"sql,omitempty"`
	// StalledAt is when a stalled audit came to count as such.
	StalledAt time.Time `json:"stalledAt,omitzero"`
	// Waiting is a lower bound on the number of rows that wait for the recovery of a stopped stream.
	Waiting int `json:"waiting,omitempty"`
}

// Describe returns a phrase such as "audited through 12:03", given a function that formats times. It
// does not include the SQL.
func (c Coverage) Describe(format func(time.Time) string) string {
	if c.State == Unauditable {
		return "not audited: " + c.Reason
	}
	text := "not audited yet"
	if !c.Through.IsZero() {
		text = "audited through " + format(c.Through)
	}
	if !c.ExpiredBefore.IsZero() {
		text += ", except for rows before " + format(c.ExpiredBefore) + " whose records had expired"
	}
	if c.Reason != "" {
		text += ": " + c.Reason
	}
	return text
}

// noMonitor is the reason why an audit does not advance if no turn has stored one.
const noMonitor = "the monitor is not running, or is stuck"

// ReadCoverage returns the coverage of Ebb's own outbox, followed by that of each active source by
// name. It reads only Ebb's database.
func ReadCoverage(ctx context.Context, db pgsession.Database) ([]Coverage, error) {
	set, err := sources.Load(ctx, db)
	if err != nil {
		return nil, err
	}
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `SELECT source, through, expired_before, problem, fix, auditable,
		CASE WHEN stalls_at < statement_timestamp() THEN stalls_at END, waiting FROM ebb.audits`)
	stored, err := pgx.CollectRows(rows, scanCoverage)
	if err != nil {
		return nil, fmt.Errorf("read audit coverage: %w", err)
	}
	find := func(source string) Coverage {
		for _, c := range stored {
			if c.Source == source {
				return c
			}
		}
		return Coverage{Source: source, State: NotStarted}
	}
	coverage := []Coverage{find("")}
	for _, v := range set.Active() {
		c := find(v.Aggregate)
		if unauditable, ok := errors.AsType[*UnauditableError](checkHasRows(v.Spec)); ok {
			c = Coverage{Source: v.Aggregate, State: Unauditable, Reason: unauditable.Reason}
		}
		coverage = append(coverage, c)
	}
	return coverage, nil
}

func scanCoverage(row pgx.CollectableRow) (Coverage, error) {
	c := Coverage{State: Auditing}
	var through, expiredBefore, stalledAt pgtype.Timestamptz
	var auditable bool
	if err := row.Scan(&c.Source, &through, &expiredBefore, &c.Reason, &c.SQL, &auditable, &stalledAt, &c.Waiting); err != nil {
		return c, err
	}
	c.Through = through.Time.UTC()
	c.ExpiredBefore = expiredBefore.Time.UTC()
	switch {
	case !auditable:
		c.State = Unauditable
	case stalledAt.Valid:
		c.State = Stalled
		c.StalledAt = stalledAt.Time.UTC()
		c.Reason = cmp.Or(c.Reason, noMonitor)
	}
	return c, nil
}

// Collector exports the coverage of every stream as a metric.
type Collector struct {
	DB pgsession.Database
}

var throughDesc = prometheus.NewDesc("ebb_audited_through_timestamp_seconds",
	"Unix time through which a source's outbox rows were audited, or 0 if they are not. The source of Ebb's own outbox is empty.",
	[]string{"source"}, nil)

// Describe implements prometheus.Collector.
func (Collector) Describe(ch chan<- *prometheus.Desc) { ch <- throughDesc }

// Collect implements prometheus.Collector. It exports nothing while the database is unavailable.
func (c Collector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	coverage, err := ReadCoverage(ctx, c.DB)
	if err != nil {
		return
	}
	for _, stream := range coverage {
		var seconds int64
		if stream.State != Unauditable && !stream.Through.IsZero() {
			seconds = stream.Through.Unix()
		}
		ch <- prometheus.MustNewConstMetric(throughDesc, prometheus.GaugeValue, float64(seconds), stream.Source)
	}
}
