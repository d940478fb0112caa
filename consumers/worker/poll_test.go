package worker_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/worker"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// statementLog counts heartbeats, and the statements that are about a single destination.
type statementLog struct {
	mu            sync.Mutex
	heartbeats    int
	byDestination map[string]int
}

func (l *statementLog) add(sql string, args []any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if strings.Contains(sql, "pg_terminate_backend") { // sent with every heartbeat
		l.heartbeats++
	}
	for _, arg := range args {
		if name, ok := arg.(string); ok && strings.HasPrefix(name, "idle") {
			l.byDestination[name]++
		}
	}
}

func (l *statementLog) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	l.add(q.SQL, q.Args)
	return ctx
}

func (l *statementLog) TraceBatchQuery(_ context.Context, _ *pgx.Conn, q pgx.TraceBatchQueryData) {
	l.add(q.SQL, q.Args)
}

func (*statementLog) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return ctx
}
func (*statementLog) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}
func (*statementLog) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

func TestProcess_IdleDestinationsCostNoStatements(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const destinations, firstClaim = 20, 2
	b := setup(t)
	log := &statementLog{byDestination: map[string]int{}}
	cfg := b.pool.Config()
	cfg.ConnConfig.Tracer = log
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	defer pool.Close()
	set := b.settings()
	set.Store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: b.kafka.Codec})
	require.NoError(t, err)
	first, err := b.store.Definitions.VersionOf(t.Context(), destination, 1)
	require.NoError(t, err)
	files := make([]sagastore.Destination, destinations)
	for i := range files {
		files[i] = first.Destination
		files[i].Name = fmt.Sprint("idle", i)
	}
	_, err = storetest.Replace(t.Context(), b.store, files)
	require.NoError(t, err)

	ctx, stop := context.WithCancel(t.Context())
	p := worker.NewProcess(set.ProcessConfig)
	defer p.Start(ctx)()
	var callers sync.WaitGroup
	defer callers.Wait()
	defer stop()
	for _, file := range files {
		d := set.Destination
		d.Name = file.Name
		callers.Go(func() { assert.NoError(t, p.Undo(ctx, d)) })
	}
	b.until(func() (bool, string) {
		log.mu.Lock()
		defer log.mu.Unlock()
		return log.heartbeats > 0 && len(log.byDestination) == destinations, "no heartbeat yet"
	})
	log.mu.Lock()
	defer log.mu.Unlock()
	for name, n := range log.byDestination {
		require.LessOrEqual(t, n, firstClaim, name)
	}
}
