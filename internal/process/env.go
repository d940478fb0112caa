// Package process defines the environment that all components of a process share.
//
// Flags, environment variables and the system's root certificates are read only at startup.
// Whatever else a process caches must expire or be revalidated, so that a rotated credential file
// needs no restart.
package process

import (
	"log/slog"
	"slices"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/parse/address"
	"github.com/ebbline/ebb/internal/process/names"
)

// Env holds the connections and names of one installation. Package service builds it once per
// process, and tests use testkit.Env. A component embeds it in its configuration, applies no
// defaults to it and never closes its pool.
//
// With separate fields in each component, a caller that forgot the namespace or the TLS options
// would still compile. An Env is a value, so a component can derive one with more log attributes.
// Leaf libraries, the embedded servers and the public APIs take plain parameters, because they are
// used without an installation.
type Env struct {
	// Pool connects to Ebb's database. It is nil in a process that does not pool connections to it.
	Pool *pgxpool.Pool
	// DSN locates the same database, for sessions that cannot be pooled. In the sample order service,
	// it locates that service's own.
	DSN string
	// Deployment tells apart the places in which one DSN leads to different servers, such as two
	// Kubernetes namespaces. It may be empty.
	Deployment string
	// Operator is the name under which the audit log records the files that this process registers. It is empty only in
	// tests and flows, which record none.
	Operator string
	// EmbeddedPostgres marks the server that `ebb up` runs itself, whose port changes between runs.
	EmbeddedPostgres bool
	// Kafka creates the Kafka clients.
	Kafka Kafka
	// Namespace qualifies topics, consumer groups and schema subjects.
	Namespace names.Namespace
	// Slot is the replication slot of Ebb's database. The sources' slots are named after it.
	Slot string
	// Logger is never nil.
	Logger *slog.Logger
}

// WithLogAttrs returns a copy of e whose logger adds args, as in [slog.Logger.With], to each record.
func (e Env) WithLogAttrs(args ...any) Env {
	e.Logger = e.Logger.With(args...)
	return e
}

// Kafka creates the clients of one cluster.
type Kafka struct {
	// Brokers lists the seed brokers as HOST:PORT, optionally after a scheme, whose TLS must be in Options. It is empty in a
	// command that runs without Kafka.
	Brokers []string
	// Options holds the deployment's settings, such as TLS and SASL.
	Options []kgo.Opt
}

// NewClient returns a client that connects on its first request. k.Options take precedence over
// defaults. The caller must close the client.
func (k Kafka) NewClient(defaults ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(k.options(defaults)...)
}

// NewMetadataClient is like NewClient, but the client retries a request only once, so that failures
// surface quickly.
func (k Kafka) NewMetadataClient() (*kgo.Client, error) {
	return k.NewClient(kgo.RequestRetries(1))
}

// Override returns a copy of k in which opts take precedence over the deployment's options. It is for
// options on which a client's correctness depends.
func (k Kafka) Override(opts ...kgo.Opt) Kafka {
	k.Options = slices.Concat(k.Options, opts)
	return k
}

// Validate returns the error that NewClient would, without starting a client.
func (k Kafka) Validate(defaults ...kgo.Opt) error { return kgo.ValidateOpts(k.options(defaults)...) }

func (k Kafka) options(defaults []kgo.Opt) []kgo.Opt {
	seeds := make([]string, len(k.Brokers))
	for i, broker := range k.Brokers {
		seeds[i], _ = address.SplitBroker(broker)
	}
	return slices.Concat([]kgo.Opt{kgo.SeedBrokers(seeds...)}, defaults, k.Options)
}
