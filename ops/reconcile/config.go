package reconcile

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Config configures a comparison. Pool, Brokers, Slot and Outboxes are required.
type Config struct {
	Pool         *pgxpool.Pool
	Brokers      []string
	KafkaOptions []kgo.Opt
	// Slot is the replication slot that must have confirmed the rows.
	Slot string
	// Outboxes lists the tables that must be compared, as schema.table. The other outboxes of the
	// publication are compared if possible, and otherwise listed in Report.Skipped.
	Outboxes []string
	// Wait is how long to wait for the slot to confirm the rows. It defaults to 1 minute.
	Wait time.Duration
	// MaxRows limits the number of rows held in memory. It defaults to 5 million.
	MaxRows int
}

// validate validates the configuration and returns it with defaults applied.
func (c Config) validate() (Config, error) {
	c.Wait, c.MaxRows = cmp.Or(c.Wait, time.Minute), cmp.Or(c.MaxRows, 5_000_000)
	var problems []error
	report := func(bad bool, what string) {
		if bad {
			problems = append(problems, errors.New(what))
		}
	}
	report(c.Pool == nil, "missing Pool")
	report(len(c.Brokers) == 0, "missing Brokers")
	report(len(c.Outboxes) == 0, "missing Outboxes")
	for _, table := range c.Outboxes {
		schema, name, ok := strings.Cut(table, ".")
		report(!ok || schema == "" || name == "" || strings.Contains(name, "."), fmt.Sprintf("table %q is not of the form schema.table", table))
	}
	if len(problems) > 0 {
		return c, fmt.Errorf("reconcile: %w", errors.Join(problems...))
	}
	return c, nil
}

// SlotBehindError means that the slot did not confirm the rows within Config.Wait, so they may yet
// be published.
type SlotBehindError struct {
	Slot   string
	Waited time.Duration
}

func (e *SlotBehindError) Error() string {
	return fmt.Sprintf("slot %s did not confirm the latest rows within %s; start the relay or connector and retry, or run ebb doctor",
		e.Slot, e.Waited)
}

// NoSlotError means that the slot does not exist.
type NoSlotError struct{ Slot string }

func (e *NoSlotError) Error() string {
	return fmt.Sprintf("replication slot %s does not exist; run ebb recover to create it", e.Slot)
}

// TooManyRowsError means that the window has more than Config.MaxRows rows.
type TooManyRowsError struct{ Max int }

func (e *TooManyRowsError) Error() string {
	return fmt.Sprintf("the time range has more than %d rows; split it into shorter ranges", e.Max)
}
