package failover

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/service"
)

// Config configures a Recoverer.
type Config struct {
	// Conn locates the servers. It needs the privileges of `ebb recover`.
	Conn service.Config
	// Topics lists the topics of Ebb's own stream.
	Topics []topics.Spec
	// Connect is the client for Kafka Connect, or nil if only the relay streams.
	Connect *connector.Client
	// Lossless declares that the failovers of Ebb's database lose no commits.
	Lossless bool
}

// Recoverer recovers databases that have failed over. It outlives the restarts of its service, and
// is not safe for concurrent use. Recoverers in several processes exclude each other.
type Recoverer struct {
	cfg Config
	env process.Env // without a pool

	// undecided holds the recoveries that were left to an operator, with the reason.
	undecided map[attempt]error
}

// attempt identifies the recovery of one stream on one server.
type attempt struct {
	source  string
	version int // of the source, whose file may have gained a declaration
	server  cdc.Server
}

// New returns a Recoverer. It does not connect.
func New(cfg Config) (*Recoverer, error) {
	cfg.Conn.App = "ebb-recover" // a recovery waits for the sessions of services to end
	cfg.Conn.PoolSize = 0
	env, err := cfg.Conn.Env()
	if err != nil {
		return nil, err
	}
	return &Recoverer{cfg: cfg, env: env, undecided: map[attempt]error{}}, nil
}

// Lossless returns Config.Lossless.
func (r *Recoverer) Lossless() bool { return r.cfg.Lossless }

// RecoverDatabase recovers Ebb's database if it has failed over, and otherwise does nothing. The
// caller's service must have stopped. An error means that the database still requires the recovery,
// and the call can be repeated. If another recovery is running, RecoverDatabase waits for it to end.
func (r *Recoverer) RecoverDatabase(ctx context.Context) error {
	state, err := r.inspect(ctx)
	if err != nil {
		return err
	}
	if !state.FailedOver() {
		return nil
	}
	key := attempt{server: cdc.Server{SystemID: state.Server.SystemID, Timeline: state.Server.Timeline}}
	if reason := r.undecided[key]; reason != nil {
		return reason
	}
	unlock, err := recovery.Lock(ctx, r.env, "", recovery.Monitor) // status would take ErrLocked for a failed attempt
	if err != nil {
		return fmt.Errorf("recover from the failover: %w", err)
	}
	defer unlock()
	err = r.withRecovery(ctx, func(cfg recovery.Config) error { return r.recoverDatabase(ctx, cfg) })
	if needsDecision(err) {
		r.undecided[key] = fmt.Errorf("the failover needs an operator: %w", err)
		return r.undecided[key]
	}
	if err != nil {
		return fmt.Errorf("recover from the failover: %w", err)
	}
	return nil
}

func (r *Recoverer) inspect(ctx context.Context) (dbidentity.State, error) {
	identity, err := dbidentity.OpenRecovery(ctx, dbidentity.Config{Env: r.env})
	if err != nil {
		return dbidentity.State{}, err
	}
	defer identity.Close()
	return identity.Inspect(ctx)
}

func (r *Recoverer) recoverDatabase(ctx context.Context, cfg recovery.Config) error {
	state, err := r.inspect(ctx)
	if err != nil {
		return err
	}
	if !state.FailedOver() { // another process held the lock
		return nil
	}
	if r.cfg.Lossless {
		cfg.Stream.NothingLost, err = declarationApplies(ctx, relay.Config{Env: cfg.Env})
		if err != nil {
			return err
		}
	}
	err = planAndApply(ctx, cfg, state.Server)
	if errors.Is(err, recovery.ErrContradicted) { // nothing was changed
		cfg.Logger.WarnContext(ctx, "the failover was declared lossless, but Kafka shows that commits were lost")
		cfg.Stream.NothingLost = false
		return planAndApply(ctx, cfg, state.Server)
	}
	return err
}

// planAndApply recovers Ebb's database, unless the plan lists a loss. Beginning the recovery would fence off
// the old primary, which the operator may then prefer to bring back.
func planAndApply(ctx context.Context, cfg recovery.Config, server dbidentity.Server) error {
	run, err := recovery.Open(ctx, cfg)
	if err != nil {
		return err
	}
	defer run.Close()
	plan, err := run.Plan(ctx)
	if err != nil {
		return err
	}
	if err := plan.Err(); err != nil {
		return err
	}
	if span := plan.LostSpan(); span > maxLostSpan {
		return &staleError{span}
	}
	cfg.Logger.InfoContext(ctx, "recovering the database after a failover", "server", server.String(), "lossless", cfg.Stream.NothingLost)
	out, err := plan.Apply(ctx, monitorDecisions("failover to "+server.String()))
	if err != nil {
		return err
	}
	return errors.Join(out.Report.Err(), out.Stream.Err()) // WatchSources takes over the sources that are unfinished
}

// monitorDecisions returns the decisions of a recovery without an operator, which never accept a loss.
func monitorDecisions(reason string) recovery.Decisions {
	return recovery.Decisions{Automatic: true, Who: "monitor", Reason: reason}
}

// needsDecision reports whether only an operator can finish the recovery that returned err.
func needsDecision(err error) bool {
	_, lost := errors.AsType[*recovery.LossError](err)
	_, pending := errors.AsType[republish.PendingError](err)
	_, foreign := errors.AsType[*recovery.ForeignError](err)
	_, stale := errors.AsType[*staleError](err)
	return lost || pending || foreign || stale
}

// withRecovery calls f with new connections. The caller must hold the lock on the recovery.
func (r *Recoverer) withRecovery(ctx context.Context, f func(recovery.Config) error) error {
	s, err := service.Open(ctx, r.cfg.Conn, 4)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := s.Encoder.Load(ctx); err != nil {
		return err
	}
	set, err := sources.Load(ctx, s.Pool)
	if err != nil {
		return err
	}
	return f(recovery.Config{
		Env: s.Env, Store: s.Store, Codec: s.Codec, Connect: r.cfg.Connect, InFlight: recovery.DefaultInFlight,
		Stream: republish.Config{Env: s.Env, Store: s.Store, Decoder: s.Codec, Sources: set, Topics: r.cfg.Topics},
	})
}
