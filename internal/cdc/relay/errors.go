package relay

import (
	"errors"
	"fmt"

	"github.com/jackc/pglogrepl"
)

// IsRejected reports whether an error from Run or Preflight is non-retryable: a [*cdc.GapError], or a
// rejection by Config.Admit.
func IsRejected(err error) bool {
	var rejection interface{ IsRejected() bool }
	return errors.As(err, &rejection) && rejection.IsRejected()
}

// RowError indicates that a published row cannot be converted to a record. Later rows are blocked,
// because skipping it could lose an event.
type RowError struct {
	Table string        // schema.table
	ID    string        // event ID, if readable
	LSN   pglogrepl.LSN // commit LSN of the row's transaction
	Err   error
	fix   string
}

func (e *RowError) Error() string {
	row := "row in " + e.Table
	if e.ID != "" {
		row += fmt.Sprintf(" with ID %q", e.ID)
	}
	return fmt.Sprintf("%s, committed at %s, cannot be published and blocks all later rows: %v; %s", row, e.LSN, e.Err, e.fix)
}

// Unwrap returns the cause.
func (e *RowError) Unwrap() error { return e.Err }
