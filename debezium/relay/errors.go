package relay

import (
	"errors"
	"fmt"

	"github.com/jackc/pglogrepl"
)

// Refusal identifies a condition that prevents the relay from streaming.
type Refusal string

// Refusal values. In most of these cases, streaming would silently lose events.
const (
	SlotMissing      Refusal = "slot missing"   // rows written since the drop were not captured
	SlotLost         Refusal = "slot lost"      // the server has removed WAL that the slot needs
	SlotForeign      Refusal = "slot foreign"   // slot belongs to another plugin or database
	SlotAhead        Refusal = "slot ahead"     // confirmed past the position stored in Kafka
	SlotUnknown      Refusal = "slot unknown"   // the state topic has other slots but not this one
	SystemChanged    Refusal = "system changed" // different server or timeline; positions are invalid
	WALBehind        Refusal = "WAL behind"     // WAL ends before the stored position (restored server)
	NoPublication    Refusal = "no publication"
	PublicationYoung Refusal = "publication young" // publication is newer than the slot's pending rows
)

// RefusedError is a non-retryable error that causes Run to exit.
type RefusedError struct {
	Refusal Refusal
	message string
}

func (e *RefusedError) Error() string { return e.message }

func refuse(r Refusal, format string, args ...any) error {
	return &RefusedError{r, fmt.Sprintf(format, args...)}
}

// Refused reports whether an error from Run or Preflight is non-retryable.
func Refused(err error) bool {
	var own *RefusedError
	var admit interface{ Refused() bool } // returned by Config.Admit
	return errors.As(err, &own) || errors.As(err, &admit) && admit.Refused()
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
	row := "a row of " + e.Table
	if e.ID != "" {
		row += fmt.Sprintf(" with id %q", e.ID)
	}
	return fmt.Sprintf("%s, committed at %s, cannot be published, and all later ones wait: %v; %s", row, e.LSN, e.Err, e.fix)
}

// Unwrap returns the cause.
func (e *RowError) Unwrap() error { return e.Err }
