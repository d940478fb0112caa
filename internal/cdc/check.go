package cdc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Reader returns the current position of a stream's reader. A nil Reader has an unknown position.
type Reader func(ctx context.Context) (Position, error)

// Assessment is what is known about a stream's completeness.
type Assessment struct {
	Observation
	Record Record
	Reader Position
	// Found holds the gaps that the check has found, whether or not they are stored.
	Found Gaps
	// Gaps holds the stream's open gaps, followed by those in Found whose cause is new.
	Gaps Gaps
}

var errReaderMoved = errors.New("the stream's reader moved during the check; try again")

// Check observes a stream in db, the database of its table, and assesses it against its record in
// ebb, which is Ebb's database. If ebb is nil, the stream has no record and no stored gaps. Check
// changes nothing. An error means only that the stream could not be checked.
func Check(ctx context.Context, ebb, db pgsession.Database, s Stream, reader Reader) (a Assessment, err error) {
	if ebb != nil {
		a.Record, err = ReadRecord(ctx, ebb, s.Source())
		if err != nil {
			return a, err
		}
		open, err := OpenGaps(ctx, ebb)
		if err != nil {
			return a, err
		}
		a.Gaps = open.Of(s.Source())
	}
	if reader != nil {
		a.Reader, err = reader(ctx)
		if err != nil {
			return a, err
		}
	}
	a.Observation, err = Observe(ctx, db, s)
	if err != nil {
		return a, err
	}
	if ebb != nil && s.Spec != nil && s.Spec.Outbox.Database != "" {
		a.Location, err = readLocation(ctx, ebb, db)
		if err != nil {
			return a, err
		}
	}
	found := Assess(a.Record, a.Observation, a.Reader)
	// A reader that advanced the slot after its position was read would look like a slot that skipped.
	if len(found) > len(Assess(a.Record, a.Observation, Position{})) {
		again, err := reader(ctx)
		if err != nil {
			return a, err
		}
		if again != a.Reader {
			return a, errReaderMoved
		}
	}
	a.Add(found...)
	err = a.findDiversion(ctx, db)
	return a, err
}

// Add adds evidence that the caller has found elsewhere, such as in Kafka.
func (a *Assessment) Add(found ...Gap) {
	for _, g := range found {
		a.Found = append(a.Found, g)
		if !a.Gaps.Has(g.Cause) {
			a.Gaps = append(a.Gaps, g)
		}
	}
}

// PublicationReplaced reports whether the publication was dropped, as by the restore of a dump. The
// slot cannot decode the rows from a time at which its publication did not exist.
func (a Assessment) PublicationReplaced() bool {
	return a.Record.Exists() && a.Publication.OID != a.Record.Publication.OID
}

// Err returns a [*GapError] if the stream must not be read.
func (a Assessment) Err() error {
	stopping := a.Gaps.Stopping()
	switch source := a.Stream.Source(); {
	case source != "" && !a.Publication.TableExists:
		return &GapError{Source: source, Reason: "table " + a.Stream.Table + " does not exist", Gaps: stopping, MissingTable: a.Stream.Table}
	case a.MayBeCopy():
		return &GapError{Source: source, Reason: a.CopyReason(), Gaps: stopping, MayBeCopy: true}
	case len(stopping) > 0:
		return newGapError(a.Stream, stopping)
	case a.Record.starting:
		return &GapError{Source: source, Reason: "its setup was interrupted"}
	}
	return nil
}

// RecordGaps stores the gaps in Found in Ebb's database. It stores nothing if a recovery, `ebb apply`
// or a removal has made the assessment obsolete, or if the stream was never set up with this slot.
//
// What a possible copy lacks is no evidence either. Its gaps stop only the processes that reach it, and the stream
// resumes as soon as they reach the original again.
func (a Assessment) RecordGaps(ctx context.Context, ebb Writer) error {
	if len(a.Found) == 0 || a.MayBeCopy() {
		return nil
	}
	// The schema exists before the slot does, so services may see Ebb's own stream before its setup.
	if a.Stream.Spec == nil && !a.Record.Exists() && a.Reader == (Position{}) {
		return nil
	}
	return a.ifCurrent(ctx, ebb, func(tx pgx.Tx) error {
		if a.Stream.Spec != nil {
			// A source is unregistered before its slot is dropped, so the answer is valid for any earlier observation.
			registered, err := sources.Load(ctx, tx)
			if err != nil {
				return err
			}
			if !registered.Unchanged(a.Stream.Spec) {
				return nil
			}
		}
		for _, g := range a.Found {
			if err := RecordGap(ctx, tx, g); err != nil {
				return err
			}
		}
		return nil
	})
}

// ifCurrent calls change while the stream's record is locked, provided that it is still the one that
// was assessed, and that it describes the assessed slot.
func (a Assessment) ifCurrent(ctx context.Context, ebb Writer, change func(pgx.Tx) error) error {
	if a.Record.Exists() && a.Record.Slot != a.Stream.Slot {
		return nil
	}
	return pgx.BeginFunc(ctx, ebb, func(tx pgx.Tx) error {
		if err := lockRecord(ctx, tx, a.Stream.Source()); err != nil {
			return err
		}
		latest, err := ReadRecord(ctx, tx, a.Stream.Source())
		if err != nil {
			return err
		}
		if latest.revision != a.Record.revision || latest.starting {
			return nil
		}
		return change(tx)
	})
}

// Track calls [Check] and then [Assessment.Store]. If only the latter fails, it returns the assessment
// with the error.
func Track(ctx context.Context, ebb Writer, db pgsession.Database, s Stream, reader Reader) (Assessment, error) {
	a, err := Check(ctx, ebb, db, s, reader)
	if err != nil {
		return Assessment{}, err
	}
	return a, a.Store(ctx, ebb)
}

// Store stores the gaps that were found, as [Assessment.RecordGaps] does, or else the stream's progress.
// It starts a record for a complete stream that has none.
func (a Assessment) Store(ctx context.Context, ebb Writer) error {
	if len(a.Found) > 0 || a.Err() != nil {
		return a.RecordGaps(ctx, ebb)
	}
	if !a.Record.Exists() {
		return a.ifCurrent(ctx, ebb, func(tx pgx.Tx) error { return replaceRecord(ctx, tx, a.Observation) })
	}
	next := a.Record.advance(a.Observation)
	if next == a.Record {
		return nil
	}
	return a.ifCurrent(ctx, ebb, func(tx pgx.Tx) error { return storeProgress(ctx, tx, a.Stream.Source(), next) })
}

// GapError means that a stream must not be read, because new rows would overtake missed ones.
type GapError struct {
	// Source is "" for Ebb's own outbox.
	Source, Reason string
	// Gaps holds the gaps that stop the stream. It may be empty if the table is missing or the source's
	// setup was interrupted.
	Gaps Gaps
	// MissingTable names the table if it is missing, so that a recovery cannot run yet.
	MissingTable string
	// MayBeCopy is the result of [Assessment.MayBeCopy].
	MayBeCopy bool
}

func newGapError(s Stream, gaps Gaps) *GapError {
	return &GapError{Source: s.Source(), Reason: strings.Join(gaps.Reasons(), "; "), Gaps: slices.Clone(gaps)}
}

func (e *GapError) Error() string {
	if e.Source == "" {
		return fmt.Sprintf("%s: %s; %s", OwnOutbox, e.Reason, e.Fix())
	}
	return fmt.Sprintf("source %s: %s; %s", e.Source, e.Reason, e.Fix())
}

// Fix returns the operator's next step.
func (e *GapError) Fix() string {
	if e.MissingTable != "" {
		return MissingTableFix(e.Source, e.MissingTable).String()
	}
	if e.MayBeCopy {
		return "run " + suggest.Recover(e.Source).DryRun().Code() + " to see what it would send; if that finds nothing wrong, run " +
			suggest.Recover(e.Source).Code() + " to confirm that the server has only restarted"
	}
	return "run " + suggest.Recover(e.Source).Code() + " to send the missed events"
}

// MissingTableFix returns the advice for a source whose table does not exist.
func MissingTableFix(source, table string) suggest.Fix {
	// A registered source cannot be applied with another table name.
	return suggest.Fix{
		Note: "if the table was renamed, rename it back to " + table,
		Choice: suggest.Ask("If it was dropped, is the source still in use?",
			suggest.Recover(source).If("it is still in use, and you have recreated the table"),
			suggest.ForceRemoveSource(source).If("it is retired")),
	}
}

// IsRejected reports that retrying does not help until an operator acts.
func (*GapError) IsRejected() bool { return true }
