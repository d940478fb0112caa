package cdc

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/process/names"
)

// Default names.
const (
	DefaultPublication = names.Publication
	// DefaultReader is the group role with read access to Ebb's outbox. The migrations create it if
	// they have sufficient privileges.
	DefaultReader = "ebb_cdc"
)

// OwnOutbox is the table through which Ebb publishes its own events.
const OwnOutbox = "ebb.outbox"

// Config configures Setup. The zero value sets up Ebb's own outbox.
type Config struct {
	// Publication is the publication name. Defaults to DefaultPublication.
	Publication string
	// Slot is the replication slot name, which may contain lowercase letters, digits and
	// underscores. Defaults to the slot of the empty namespace.
	Slot string
	// Table is the table to publish, in schema.table form. It must exist. Defaults to OwnOutbox.
	Table string
	// Reader is the role that is granted read access to the table. It is ignored if the role does
	// not exist. Defaults to DefaultReader.
	Reader string
	// NoGrants skips the grants to Reader, for a database that is not Ebb's.
	NoGrants bool
	// SlotWait limits how long slot creation waits for running transactions. Defaults to one
	// minute.
	SlotWait time.Duration
}

func (c Config) withDefaults() Config {
	c.Publication = cmp.Or(c.Publication, DefaultPublication)
	c.Slot = cmp.Or(c.Slot, names.Default.Slot())
	c.Reader = cmp.Or(c.Reader, DefaultReader)
	c.Table = cmp.Or(c.Table, OwnOutbox)
	c.SlotWait = cmp.Or(c.SlotWait, time.Minute)
	return c
}

var slotName = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

func (c Config) validate() error {
	var problems []error
	if !slotName.MatchString(c.Slot) {
		problems = append(problems, fmt.Errorf("invalid slot name %q: use up to 63 lowercase letters, digits and underscores", c.Slot))
	}
	if len(c.Publication) > 63 {
		problems = append(problems, fmt.Errorf("publication %q is longer than 63 bytes", c.Publication))
	}
	if c.SlotWait < time.Millisecond {
		problems = append(problems, fmt.Errorf("SlotWait must be at least 1ms, got %s", c.SlotWait))
	}
	schema, name, ok := strings.Cut(c.Table, ".")
	if !ok || schema == "" || name == "" || strings.Contains(name, ".") {
		problems = append(problems, fmt.Errorf("invalid table name %q: expected schema.table", c.Table))
	}
	if len(problems) > 0 {
		return fmt.Errorf("cdc config: %w", errors.Join(problems...))
	}
	return nil
}
