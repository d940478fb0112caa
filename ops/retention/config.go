package retention

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/saga/sagastore"
)

// Config configures a Cleaner. Pool, Slot and Outboxes are required.
type Config struct {
	// Pool connects to the database as the owner of the tables.
	Pool *pgxpool.Pool
	// Slot is the replication slot that must confirm outbox rows before they are dropped.
	Slot string
	// Outboxes lists the outbox tables as schema.table. They are partitioned by UUIDv7.
	Outboxes []string
	// Keep is the minimum time that data is retained. It must be at least sagastore.MinRetention
	// and defaults to DefaultKeep.
	Keep time.Duration
	// Logger is optional. If it is nil, nothing is logged.
	Logger *slog.Logger
}

// DefaultKeep is the default retention period.
const DefaultKeep = 90 * 24 * time.Hour

func (c Config) withDefaults() Config {
	if c.Keep == 0 {
		c.Keep = DefaultKeep
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

func (c Config) validate() error {
	var problems []error
	if c.Pool == nil {
		problems = append(problems, errors.New("missing Pool"))
	}
	if c.Slot == "" {
		problems = append(problems, errors.New("missing Slot"))
	}
	if len(c.Outboxes) == 0 {
		problems = append(problems, errors.New("missing Outboxes"))
	}
	for _, table := range c.Outboxes {
		if schema, name, ok := strings.Cut(table, "."); !ok || schema == "" || name == "" || strings.Contains(name, ".") {
			problems = append(problems, fmt.Errorf("table %q is not of the form schema.table", table))
		}
	}
	if c.Keep < sagastore.MinRetention {
		problems = append(problems, fmt.Errorf("retention must be at least 24h, got %s", c.Keep))
	}
	if len(problems) > 0 {
		return fmt.Errorf("retention config: %w", errors.Join(problems...))
	}
	return nil
}
