package retention

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/names"
	"github.com/ebbline/ebb/saga/sagastore"
)

// Config configures a Cleaner. Pool and Slot are required.
type Config struct {
	// Pool connects to the database as the owner of the tables.
	Pool *pgxpool.Pool
	// Slot is the replication slot that must confirm outbox rows before they are dropped.
	Slot string
	// Keep is the minimum time that data is retained. It must be at least sagastore.MinRetention
	// and defaults to DefaultKeep.
	Keep time.Duration
	// Kafka supplies the retention of Ebb's topics. Rows of ebb.outbox expire with the last of those,
	// or after Keep if that is sooner. If it is nil, only Keep applies.
	Kafka *kgo.Client
	// Namespace identifies those topics.
	Namespace names.Namespace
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
	if c.Keep < sagastore.MinRetention {
		problems = append(problems, fmt.Errorf("retention must be at least 24h, got %s", c.Keep))
	}
	if len(problems) > 0 {
		return fmt.Errorf("retention config: %w", errors.Join(problems...))
	}
	return nil
}
