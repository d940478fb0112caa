package retention

import (
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/store/sagastore"
)

// Config configures a Cleaner. Pool must connect as the owner of the tables, and Slot must confirm
// outbox rows before they are dropped. Rows of ebb.outbox expire with the last of Ebb's topics, or
// after Keep if that is sooner. Without brokers, only Keep applies.
type Config struct {
	process.Env
	// Keep is the minimum time that data is retained. It must be at least sagastore.MinRetention
	// and defaults to DefaultKeep.
	Keep time.Duration
}

// DefaultKeep is the default retention period.
const DefaultKeep = 90 * 24 * time.Hour

func (c Config) withDefaults() Config {
	if c.Keep == 0 {
		c.Keep = DefaultKeep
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
