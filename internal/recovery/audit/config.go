package audit

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// DefaultWindow is how far back commands compare unless told otherwise.
const DefaultWindow = 24 * time.Hour

// maxRows limits the number of rows held in memory.
const maxRows = 1_000_000

// Config configures a comparison. Its Env needs a pool and brokers.
type Config struct {
	process.Env
	// Source limits the comparison to one source. By default, Ebb's outbox and all sources are compared.
	Source string
	// Decoder reads the fields that a source maps into its payload.
	Decoder inbox.Decoder
	// Wait is how long to wait for the slot to confirm the rows. It defaults to 1 minute, or to 3
	// for an [Auditor].
	Wait time.Duration
	// SkipUnread does not wait for a slot that has no reader. If its stream has unpublished rows, the
	// stream is listed in Report.Skipped.
	SkipUnread bool
	// BatchSize is the number of rows that one statement reads. It defaults to 10,000.
	BatchSize int
}

// validate validates the configuration and returns it with defaults applied.
func (c Config) validate() (Config, error) {
	c.Wait = cmp.Or(c.Wait, time.Minute)
	c.BatchSize = cmp.Or(c.BatchSize, 10_000)
	if c.Pool == nil || len(c.Kafka.Brokers) == 0 {
		return c, errors.New("audit: Config.Pool and Brokers are required")
	}
	return c, nil
}

// SlotBehindError means that the slot did not confirm the rows within Config.Wait, so they may yet
// be published.
type SlotBehindError struct {
	Slot   string
	Waited time.Duration
	// Unread is set if Config.SkipUnread prevented the wait.
	Unread bool
}

func (e *SlotBehindError) Error() string {
	if e.Unread {
		return "slot " + e.Slot + " has no reader, so the latest rows are not published yet; start the relay or the connector"
	}
	return fmt.Sprintf("slot %s did not confirm the latest rows within %s; start the relay or connector and retry, or run %s",
		e.Slot, e.Waited, suggest.StatusAll().Code())
}

// NoSlotError means that the slot does not exist.
type NoSlotError struct{ Slot string }

func (e *NoSlotError) Error() string {
	return fmt.Sprintf("replication slot %s does not exist; run ebb recover to create it", e.Slot)
}

// TooManyRowsError means that more than Max rows are missing, or share one position.
type TooManyRowsError struct{ Max int }

func (e *TooManyRowsError) Error() string {
	return fmt.Sprintf("more than %d rows are missing or have the same time", e.Max)
}
