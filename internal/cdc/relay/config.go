package relay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/sources"
)

// Config configures a Relay, which reads Slot in the database at DSN. The connection must be direct,
// because poolers do not support replication, and the role must have the REPLICATION attribute. Pool is
// Ebb's database, also for a source, and holds the stream's record and gaps. Without it, the stream is
// compared only with Kafka. The relay overrides the Kafka options that affect ordering or delivery.
type Config struct {
	process.Env
	// Publication is the publication to stream. All of its tables are treated as outboxes. Defaults
	// to cdc.DefaultPublication.
	Publication string
	// Source, if set, is the source whose table is streamed, with its column mapping. Otherwise
	// tables have the fixed layout of Ebb's own outbox. See ForSource.
	Source *sources.Spec
	// Earlier holds earlier versions of Source, latest first. They locate the columns of rows that
	// were written before the table changed.
	Earlier []*sources.Spec

	// StateTopic is the compacted topic that stores slot positions. It is created if it does not
	// exist.
	StateTopic string

	// StatusInterval is how often progress is stored and confirmed to PostgreSQL while rows arrive. About one
	// interval's worth of records is resent after a crash. Keep it well below wal_sender_timeout.
	// Defaults to 250 ms.
	StatusInterval time.Duration
	// Grace is how long shutdown waits for Kafka to acknowledge in-flight records. Defaults to 10
	// seconds.
	Grace time.Duration
	// MaxBufferedBytes limits the total size of unacknowledged records. Reading from PostgreSQL
	// blocks at the limit. Defaults to 64 MiB.
	MaxBufferedBytes int
	// MaxRecordBytes is the maximum record size. The topics' max.message.bytes must allow for it.
	// Defaults to 4 MiB.
	MaxRecordBytes int32

	// Admit, if set, is called before each stream and returns an error if the database is not the
	// one paired with the Kafka cluster. Run exits if the error has an IsRejected method that
	// returns true, and retries on any other error.
	Admit func(ctx context.Context) error
	// OnRecord, if set, is called when Kafka acknowledges a record, with the time elapsed since the
	// server's commit timestamp. It runs on the hot path and must not block.
	OnRecord func(latency time.Duration)
}

// ForSource returns the configuration of a source's stream, given that of the stream from Ebb's own
// database. It returns an error if the source has no stream or its database cannot be resolved.
func (c Config) ForSource(spec *sources.Spec) (_ Config, err error) {
	if !spec.HasStream() {
		return Config{}, fmt.Errorf("source %s has no replication slot of its own", spec.Aggregate)
	}
	c.DSN, err = spec.Outbox.DSN(c.DSN)
	if err != nil {
		return Config{}, err
	}
	stream := spec.Stream(c.Slot)
	c.Source = spec
	c.Slot = stream.Slot
	c.Publication = stream.Publication
	return c, nil
}

// Stream returns the stream that the relay reads.
func (c Config) Stream() cdc.Stream {
	s := cdc.Stream{Spec: c.Source, Slot: c.Slot, Publication: cmp.Or(c.Publication, cdc.DefaultPublication), Table: cdc.OwnOutbox}
	if c.Source != nil {
		s.Table = c.Source.Outbox.Table
	}
	return s
}

// stallAfter is how long records may wait for Kafka, or the server may be silent, before Healthy
// returns an error.
const stallAfter = time.Minute

func (c Config) withDefaults() Config {
	c.Publication = cmp.Or(c.Publication, cdc.DefaultPublication)
	c.StateTopic = cmp.Or(c.StateTopic, c.Namespace.RelayStateTopic())
	c.StatusInterval = cmp.Or(c.StatusInterval, 250*time.Millisecond)
	c.Grace = cmp.Or(c.Grace, 10*time.Second)
	c.MaxBufferedBytes = cmp.Or(c.MaxBufferedBytes, 64<<20)
	c.MaxRecordBytes = cmp.Or(c.MaxRecordBytes, 4<<20)
	return c
}

var slotName = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

func (c Config) validate() error {
	var problems []error
	if c.DSN == "" {
		problems = append(problems, errors.New("DSN is required: specify the outbox database"))
	}
	if c.Source != nil && c.Source.Outbox == nil {
		problems = append(problems, fmt.Errorf("source %s has no outbox table", c.Source.Aggregate))
	}
	if len(c.Kafka.Brokers) == 0 {
		problems = append(problems, errors.New("no brokers: specify at least one as host:port"))
	}
	if !slotName.MatchString(c.Slot) {
		problems = append(problems, fmt.Errorf("invalid slot name %q: use up to 63 lowercase letters, digits and underscores", c.Slot))
	}
	if len(problems) > 0 {
		return fmt.Errorf("relay config: %w", errors.Join(problems...))
	}
	return nil
}
