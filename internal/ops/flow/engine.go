package flow

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Engine is a saga store whose clock, events and calls the caller controls. It is not safe for concurrent use.
type Engine struct {
	// StatusConfig holds the store and its pool, as package inspect takes them.
	inspect.StatusConfig

	project Project
	now     time.Time
	// events counts the events that were written.
	events int64
	// handlers holds the real Go handlers by destination, and beforeCall precedes each of their calls. See [Handlers].
	handlers   map[string]gocall.Handler
	beforeCall func(HandlerCall)
}

// encryptionKey is the key of redacted fields. It protects nothing, because a flow has no real data.
const encryptionKey = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="

// worker is the name under which the engine claims steps.
const worker = "flow"

// poolSize allows for the queries that the store makes while a transaction is open.
const poolSize = 4

// Open registers a project's sources and destinations in a database that [Migrate] has prepared, and sets the clock
// to [dryrun.StartTime]. The caller must close the engine.
func Open(ctx context.Context, dsn string, p Project) (*Engine, error) {
	cfg, err := pgsession.Pool(dsn, applicationName, poolSize)
	if err != nil {
		return nil, err
	}
	cfg.ConnConfig.RuntimeParams["search_path"] = searchPath // a copy of a database lacks its settings
	sagastore.Prepare(cfg)
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, err
	}
	e := &Engine{now: dryrun.StartTime.Add(-time.Second)}
	e.Env = process.Env{Pool: pool, Namespace: names.Default, Logger: slog.New(slog.DiscardHandler)}
	if err := e.start(ctx, p); err != nil {
		e.Close()
		return nil, err
	}
	return e, nil
}

func (e *Engine) start(ctx context.Context, p Project) error {
	// Copies of a database share its secret. A test server that outlives a run would see the same idempotency keys again.
	if err := sagastore.RenewUnusedKeySecret(ctx, e.Pool); err != nil {
		return err
	}
	keys, err := keyring.Parse(encryptionKey)
	if err != nil {
		return err
	}
	cfg := sagastore.Config{Env: e.Env, Encoder: unreadEvents{}, DisableJitter: true}
	if slices.ContainsFunc(p.Destinations, func(d *Destination) bool { return !d.Redact.IsZero() }) {
		cfg.Keyring = keys
	}
	e.Store, err = sagastore.Open(cfg)
	if err != nil {
		return err
	}
	if err := e.Advance(ctx, 0); err != nil {
		return err
	}
	return e.Apply(ctx, p)
}

// unreadEvents encodes the events that the store publishes, which nobody reads here.
type unreadEvents struct{}

func (unreadEvents) Encode(context.Context, schemas.Event) ([]byte, error) { return []byte{}, nil }

// Close closes the engine's connections.
func (e *Engine) Close() { e.Pool.Close() }

// Apply registers the sources and destinations of p that are new or changed, and advances the clock by a second. p
// replaces the engine's project, and must have all of its destinations.
func (e *Engine) Apply(ctx context.Context, p Project) error {
	for _, source := range p.Sources {
		if _, err := e.Store.Definitions.RegisterSource(ctx, source.Spec); err != nil {
			return err
		}
	}
	versions, err := e.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	var next []*sagastore.Version
	for _, d := range p.Destinations {
		file := endpoint.Destination(d.Spec)
		if previous := cmp.Or(latest[d.Name], &sagastore.Version{}); !previous.Same(file) {
			next = append(next, &sagastore.Version{Destination: file, Version: previous.Version + 1})
		}
	}
	if _, err := e.Store.Definitions.Register(ctx, next); err != nil {
		return err
	}
	e.project = p
	byName := func(a, b *Destination) int { return cmp.Compare(a.Name, b.Name) }
	e.project.Destinations = slices.SortedFunc(slices.Values(p.Destinations), byName)
	return e.Advance(ctx, time.Second)
}

// Advance moves the database's clock forward. It makes no calls, and sends no heartbeats.
func (e *Engine) Advance(ctx context.Context, d time.Duration) error {
	e.now = e.now.Add(d)
	if _, err := e.Pool.Exec(ctx, "UPDATE flow.clock SET at = $1", e.now); err != nil {
		return fmt.Errorf("advance clock: %w", err)
	}
	return nil
}

// tick makes the next change later than the previous ones.
func (e *Engine) tick(ctx context.Context) error { return e.Advance(ctx, time.Millisecond) }

// Heartbeat reports that a consumer and a compensator are running for every destination. Without a recent heartbeat,
// package inspect blames every wait on their absence.
func (e *Engine) Heartbeat(ctx context.Context) error {
	var callers []sagastore.Caller
	for _, d := range e.project.Destinations {
		callers = append(callers, sagastore.Caller{Destination: d.Name, Directions: directions})
	}
	_, err := e.Store.Workers.Heartbeat(ctx, worker, 0, callers...)
	return err
}

var directions = []saga.Direction{saga.Do, saga.Undo}

// Ingest passes a new event to every reader of its source's topic. It makes no calls. payload is a JSON object.
func (e *Engine) Ingest(ctx context.Context, key sagastore.Key, eventType string, payload []byte) error {
	record, err := e.nextRecord(key, eventType, payload)
	if err != nil {
		return err
	}
	subscriptions, err := e.Store.Definitions.Subscriptions(ctx)
	if err != nil {
		return err
	}
	var polls []sagastore.Poll
	for _, s := range subscriptions {
		if s.Source == key.Type {
			reader := sagastore.Reader{Name: s.Group, Destination: s.Destination}
			polls = append(polls, sagastore.Poll{Reader: reader, Records: []sagastore.Record{record}})
		}
	}
	_, err = e.Store.Inbox.Ingest(ctx, polls...)
	return err
}

// nextRecord counts an event, and returns it as a consumer would have read it now.
func (e *Engine) nextRecord(key sagastore.Key, eventType string, payload []byte) (sagastore.Record, error) {
	source := e.project.Sources.Get(key.Type)
	e.events++
	id, err := saga.ParseID(dryrun.EventID(e.events))
	if err != nil {
		return sagastore.Record{}, err
	}
	position := sagastore.Position{Topic: source.Topic(e.Namespace), Offset: e.events - 1}
	return sagastore.Record{
		Position: position,
		Event: &sagastore.Event{
			ID: id, PublishedID: id.String(), Type: eventType, Aggregate: key,
			Version: e.events, Unversioned: source.Fields.Version.IsZero(), Payload: payload, Body: payload,
			CreatedAt: e.now, Origin: sagastore.Origin{Position: position, Timestamp: e.now},
			OccurredAt: e.now.Truncate(time.Second), // requests must not depend on the number of ticks
		},
		Reject: func(reason string) *sagastore.DeadLetter {
			return &sagastore.DeadLetter{Reason: reason, Key: []byte(key.ID), Value: payload, Time: e.now}
		},
	}, nil
}
