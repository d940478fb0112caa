package audit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Missing is a committed row without a record.
type Missing struct {
	// Source names the stream. It is empty for Ebb's own, and otherwise equals AggregateType.
	Source        string    `json:"-"`
	Table         string    `json:"table"`
	ID            string    `json:"eventId"`
	AggregateType string    `json:"source"`
	AggregateID   string    `json:"aggregateId"`
	Type          string    `json:"eventType"`
	Version       int64     `json:"version"`
	CreatedAt     time.Time `json:"createdAt,omitzero"`
	// Expired reports whether the row's record may have expired or been compacted, in which case
	// the row is not known to be lost.
	Expired bool `json:"expired,omitempty"`

	// earliest is the earliest time at which the record can have been written, or zero.
	earliest time.Time
}

// Report is the result of a comparison.
type Report struct {
	From    time.Time `json:"since"`
	To      time.Time `json:"until"`
	Rows    int       `json:"rows"`
	Records int       `json:"records"` // records read
	Missing []Missing `json:"missing"` // oldest first within each stream
	Skipped []Skipped `json:"skipped"`
}

// Skipped is a stream that was not compared. Its rows may or may not be in Kafka.
type Skipped struct {
	Source string `json:"source,omitempty"` // empty for Ebb's own outbox
	Reason string `json:"reason"`
	// Failed reports whether the comparison was attempted and failed, rather than being impossible
	// with this source or environment.
	Failed bool `json:"failed"`
}

// Run compares the rows created since from with Kafka, once. It stores nothing, and also reads a table
// that is too costly for the continuous audit.
//
// It may return sagastore.ErrNoSource, or for Ebb's own stream a [*SlotBehindError] or [*NoSlotError].
// A source that cannot be compared is listed in Report.Skipped.
func Run(ctx context.Context, cfg Config, from time.Time) (*Report, error) {
	cfg, err := cfg.validate()
	if err != nil {
		return nil, err
	}
	set, err := sources.Load(ctx, cfg.Pool)
	if err != nil {
		return nil, err
	}
	selected := slices.DeleteFunc(set.Active(), func(v *sources.Version) bool { return cfg.Source != "" && v.Aggregate != cfg.Source })
	if cfg.Source != "" && len(selected) == 0 {
		return nil, fmt.Errorf("%w: %s", sagastore.ErrNoSource, cfg.Source)
	}
	report := &Report{From: from.UTC(), To: time.Now().UTC(), Missing: []Missing{}, Skipped: []Skipped{}}
	if cfg.Source == "" {
		err := cfg.compare(ctx, nil, report)
		if err != nil && !isImpossible(err) {
			return nil, err
		}
		if err != nil {
			report.Skipped = append(report.Skipped, Skipped{Reason: err.Error()})
		}
	}
	for _, v := range selected {
		if err := cfg.compare(ctx, v.Spec, report); err != nil {
			report.Skipped = append(report.Skipped, Skipped{Source: v.Aggregate, Reason: err.Error(), Failed: !isImpossible(err)})
		}
	}
	return report, ctx.Err()
}

// isImpossible reports whether err means that this source or environment allows no comparison.
func isImpossible(err error) bool {
	if behind, ok := errors.AsType[*SlotBehindError](err); ok {
		return behind.Unread
	}
	_, unauditable := errors.AsType[*UnauditableError](err)
	_, unset := errors.AsType[*sources.UnsetError](err)
	return unauditable || unset || errors.Is(err, fs.ErrNotExist)
}

// compare adds the comparison of a source, or of Ebb's own outbox if spec is nil, to the report.
func (c Config) compare(ctx context.Context, spec *sources.Spec, report *Report) error {
	s, err := c.openStream(ctx, spec)
	if err != nil {
		return err
	}
	defer s.close(ctx)
	var rows int
	var missing []Missing
	err = s.readBatchesSince(ctx, report.From, func(b batch, from cursor) error {
		recent := slices.DeleteFunc(slices.Clone(b.rows), func(r *row) bool { return r.olderThan(report.From) })
		found, err := s.findMissing(ctx, recent, from, s.awaitWorkingSlot)
		if err != nil {
			return err
		}
		rows += len(recent)
		missing = append(missing, found...)
		if len(missing) > maxRows {
			return &TooManyRowsError{maxRows}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if !s.priorRowsKnown() && len(missing) > 0 {
		return &UnauditableError{Reason: fmt.Sprintf("%d rows have no record, but it is unknown which rows predate the source; "+
			"run %s to decide on them", len(missing), suggest.RecoverSince(s.source, report.From).Code())}
	}
	report.Rows += rows
	report.Records += s.records
	report.Missing = append(report.Missing, missing...)
	return nil
}

// readBatchesSince calls each with the batches that hold the rows written since the given time.
func (s *stream) readBatchesSince(ctx context.Context, since time.Time, each func(b batch, from cursor) error) error {
	if s.order.isZero() {
		b, err := s.readUnordered(ctx, since)
		if _, tooMany := errors.AsType[*TooManyRowsError](err); tooMany {
			return s.unordered
		}
		if err != nil {
			return err
		}
		return each(b, cursor{})
	}
	position, err := s.seek(ctx, since)
	if err != nil {
		return err
	}
	return s.readBatchesAfter(ctx, cursor{Position: position}, each)
}

// readBatchesAfter calls each with the batches from a cursor to the end of the table.
func (s *stream) readBatchesAfter(ctx context.Context, from cursor, each func(b batch, from cursor) error) error {
	for {
		b, err := s.readBatch(ctx, from.Position, "")
		if err != nil {
			return err
		}
		if err := each(b, from); err != nil {
			return err
		}
		if !b.more {
			return nil
		}
		from.advance(b, moment{})
	}
}

// awaitWorkingSlot is like awaitSlot, but does not wait for a source that requires a recovery.
func (s *stream) awaitWorkingSlot(ctx context.Context) error {
	if s.isOwn() {
		return s.awaitSlot(ctx)
	}
	if s.outbox.Err() != nil {
		return nil
	}
	err := s.awaitSlot(ctx)
	if _, noSlot := errors.AsType[*NoSlotError](err); noSlot {
		return nil
	}
	return err
}
