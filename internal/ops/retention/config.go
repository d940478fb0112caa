package retention

import (
	"time"

	"github.com/ebbline/ebb/internal/process"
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
