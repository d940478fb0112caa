package provision

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Config describes an Ebb installation. For a table in another database, Check needs neither DSN,
// Pool nor Store.
type Config struct {
	process.Env
	Store *sagastore.Store
	// Decoder decodes recent rows. If it is nil, the mapping is not checked against Avro rows.
	Decoder inbox.Decoder
	// Subscribers is [mapping.Config.Subscribers].
	Subscribers []*config.Spec
	// Connect is nil if the relay streams every source.
	Connect    *connector.Client
	Connectors connector.Settings

	// Partitions and Replication apply to new topics. See topics.Spec.
	Partitions  int32
	Replication int16
}

// serverTimeout bounds each wait for a server, so that one source cannot delay the others for long.
const serverTimeout = 15 * time.Second

// ErrRejected matches errors for an action that could lose or duplicate events.
var ErrRejected = errors.New("rejected")

type rejection struct{ error }

func (rejection) Is(target error) bool { return target == ErrRejected }

func reject(format string, args ...any) error { return rejection{fmt.Errorf(format, args...)} }

// Result is the outcome for one source.
type Result struct {
	sagastore.Change
	// Warnings lists likely mistakes and the guarantees that the source cannot support, each with its remedy.
	Warnings []string
	// Preview is nil if an earlier check has failed.
	Preview *mapping.Report
	// Err is set if nothing was registered.
	Err error
}

// Check runs the checks of Apply and changes nothing. Unlike Apply, it always fails with a
// [*mapping.MismatchError] if the mapping matches none of the recent rows. That may be joined with a
// [*PrivilegeError].
func Check(ctx context.Context, cfg Config, spec *sources.Spec) Result {
	return run(ctx, cfg, spec, func(j *job) (sagastore.Change, error) {
		err := j.check(ctx)
		_, denied := errors.AsType[*PrivilegeError](err)
		if err == nil || denied { // a role that cannot set up the stream yet may still read the table
			mismatch := j.previewMapping(ctx)
			err = errors.Join(mismatch, err)
		}
		if err != nil {
			return sagastore.Change{}, err
		}
		switch {
		case j.unchanged:
			return sagastore.Change{Action: sagastore.Unchanged, Version: j.previous.Number}, nil
		case j.active():
			return sagastore.Change{Action: sagastore.Changed, Version: j.previous.Number + 1}, nil
		}
		return sagastore.Change{Action: sagastore.Added, Version: j.previous.Number + 1}, nil
	})
}

// Apply checks a source, creates what it needs and registers it. It is
// idempotent and safe to call concurrently.
//
// A mapping that matches no recent row never replaces one that matches some. Apply then fails with a
// [*mapping.MismatchError]. Otherwise it only warns, because the mapping may be meant for the rows that a
// service is about to write. A row that does not match becomes a dead letter, which can be retried, but
// one that is written before its source exists needs a backfill, and may be overtaken until then.
func Apply(ctx context.Context, cfg Config, spec *sources.Spec) Result {
	return run(ctx, cfg, spec, func(j *job) (sagastore.Change, error) {
		unlock, err := lock(ctx, cfg, spec.Aggregate)
		if err != nil {
			return sagastore.Change{}, err
		}
		defer unlock()
		if err := j.check(ctx); err != nil {
			return sagastore.Change{}, err
		}
		if err := j.checkMapping(ctx); err != nil {
			return sagastore.Change{}, err
		}
		if spec.HasStream() && !j.active() {
			err = j.createStream(ctx)
		} else if spec.HasStream() && !j.unchanged && !j.hasGap {
			_, err = cdc.StartSource(ctx, cfg.Pool, spec, j.dsn, cfg.Slot) // records the new mapping
		}
		if err != nil {
			return sagastore.Change{}, err
		}
		change, err := cfg.Store.Definitions.RegisterSource(ctx, spec)
		if err != nil {
			return change, err
		}
		if spec.Outcomes == nil && !spec.DeclinesOutcomes && j.previous.Outcomes != nil {
			j.warnings = append(j.warnings, "it no longer has an `outcomes` section, so its outcomes wait; restore it, or write `outcomes: none`")
		}
		return change, nil
	})
}

// job holds the state of one source's check or setup.
type job struct {
	Config
	spec      *sources.Spec
	previous  *sources.Version // version zero if the source was never registered
	unchanged bool
	warnings  []string
	preview   *mapping.Report

	// These are set for a source with a stream.
	dsn    string
	conn   *pgx.Conn
	stream cdc.Observation
	// fixesMapping reports whether the table matches spec but no longer its registered version.
	fixesMapping bool
	hasGap       bool // see tolerateGap
}

func run(ctx context.Context, cfg Config, spec *sources.Spec, f func(*job) (sagastore.Change, error)) Result {
	j := &job{Config: cfg, spec: spec}
	defer j.close(ctx)
	change, err := f(j)
	change.Name = spec.Aggregate
	return Result{Change: change, Warnings: j.warnings, Preview: j.preview, Err: err}
}

func (j *job) active() bool { return j.previous.Number > 0 && !j.previous.Removed }

func (j *job) connect(ctx context.Context) (err error) {
	j.conn, j.dsn, err = Connect(ctx, j.spec.Outbox, j.DSN)
	return err
}

func (j *job) close(ctx context.Context) {
	if j.conn != nil {
		_ = j.conn.Close(context.WithoutCancel(ctx))
	}
}

// ErrNoEbb indicates that an action needs Ebb's database or Kafka, but Config has no address.
var ErrNoEbb = errors.New("this source can be reached only through a running Ebb: " +
	"start `ebb up` or the Compose stack, or set EBB_DSN and EBB_BROKERS")

// Connect connects to the database of an outbox, and also returns its connection string. own is
// that of Ebb's database.
func Connect(ctx context.Context, o *sources.Outbox, own string) (*pgx.Conn, string, error) {
	dsn, err := o.DSN(own)
	if err != nil {
		return nil, "", err
	}
	if dsn == "" {
		return nil, "", ErrNoEbb
	}
	ctx, cancel := context.WithTimeout(ctx, serverTimeout)
	defer cancel()
	conn, err := pgsession.Connect(ctx, dsn, "ebb-source")
	return conn, dsn, err
}

// lock serializes changes to one source. It uses its own session, which ends if the process dies.
func lock(ctx context.Context, cfg Config, aggregate string) (unlock func(), err error) {
	conn, err := pgsession.Connect(ctx, cfg.DSN, "ebb-source")
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = conn.Close(context.WithoutCancel(ctx)) }
	if err := sources.Lock(ctx, conn, aggregate); err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}
