package relay

import (
	"errors"
	"fmt"

	"github.com/jackc/pglogrepl"
)

// Rejection identifies a condition that prevents the relay from streaming.
type Rejection string

// Rejection values. In most of these cases, streaming would silently lose events.
const (
	SlotMissing       Rejection = "slot missing"   // rows written since the drop were not captured
	SlotLost          Rejection = "slot lost"      // the server has removed WAL that the slot needs
	SlotForeign       Rejection = "foreign slot"   // slot belongs to another plugin or database
	SlotAhead         Rejection = "slot ahead"     // confirmed past the position stored in Kafka
	SlotUnknown       Rejection = "slot unknown"   // the state topic has other slots but not this one
	SystemChanged     Rejection = "system changed" // different server or timeline; positions are invalid
	WALBehind         Rejection = "WAL behind"     // WAL ends before the stored position (restored server)
	NoPublication     Rejection = "no publication"
	PublicationTooNew Rejection = "publication too new" // publication is newer than the slot's pending rows
)

// RejectedError is a non-retryable error that causes Run to exit.
type RejectedError struct {
	Rejection Rejection
	message   string
}

func (e *RejectedError) Error() string { return e.message }

func reject(r Rejection, format string, args ...any) error {
	return &RejectedError{r, fmt.Sprintf(format, args...)}
}

// IsRejected reports whether an error from Run or Preflight is non-retryable.
func IsRejected(err error) bool {
	var own *RejectedError
	var admit interface{ IsRejected() bool } // returned by Config.Admit
	return errors.As(err, &own) || errors.As(err, &admit) && admit.IsRejected()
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
