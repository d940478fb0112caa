//go:build containers

package contract

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/test/testkit"
)

// client returns a new client for the Connect worker, whose address changes when the container
// restarts.
func (b *fixture) client(ctx context.Context) (*connector.Client, error) {
	at, err := containers.connect.PortEndpoint(ctx, "8083/tcp", "http")
	if err != nil {
		return nil, err
	}
	return connector.NewClient(at, http.DefaultClient)
}

// putConnector creates the connector as `ebb apply` does and waits until it is running.
func (b *fixture) putConnector(t *testing.T) {
	t.Helper()
	config := b.config.Render()
	client, err := b.client(t.Context())
	require.NoError(t, err)
	require.NoError(t, client.Validate(t.Context(), b.config.Name, config))
	created, err := client.Put(t.Context(), b.config.Name, config)
	require.NoError(t, err)
	require.True(t, created)
	b.awaitRunning(t)
}

func (b *fixture) awaitRunning(t *testing.T) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		says := b.connectorStatus(t.Context())
		return says == string(connector.Running), says
	})
}

// connectorStatus returns the connector's state, such as RUNNING, or a description of the error.
func (b *fixture) connectorStatus(ctx context.Context) string {
	client, err := b.client(ctx)
	if err != nil {
		return err.Error()
	}
	status, err := client.Status(ctx, b.config.Name)
	if err != nil {
		return err.Error()
	}
	if trace := status.Failure(); trace != "" {
		return string(status.OverallState()) + ": " + connector.Cause(trace)
	}
	return string(status.OverallState())
}

// deleteConnector deletes the connector and waits until its slot is inactive, which means that it
// has stopped writing.
func (b *fixture) deleteConnector(t *testing.T) {
	t.Helper()
	client, err := b.client(t.Context())
	require.NoError(t, err)
	require.NoError(t, client.Delete(t.Context(), b.config.Name))
	b.awaitFree(t)
}

// awaitFree waits until the connector's slot is inactive.
func (b *fixture) awaitFree(t *testing.T) {
	t.Helper()
	slot := b.config.Slot
	testkit.Eventually(t, func() (bool, string) {
		var active bool
		err := b.conn.QueryRow(t.Context(), "SELECT active FROM pg_replication_slots WHERE slot_name = $1", slot).Scan(&active)
		return err == nil && !active, fmt.Sprintf("connector slot in use: %t, %v", active, err)
	})
}

const (
	beforeKill = 500 // events in Kafka
	afterKill  = 300 // events per writer
)

// ordersAndCrash kills Connect while two writers are running, then restarts it.
func (b *fixture) ordersAndCrash(t *testing.T) []string {
	t.Helper()
	ctx := t.Context()
	var killed atomic.Bool
	writers := []*writer{{key: "left"}, {key: "right"}}
	g, writing := errgroup.WithContext(ctx)
	for _, w := range writers {
		w.conn = connect(t, b.dsn)
		g.Go(func() error { return w.run(ctx, &killed) })
	}
	b.reader.awaitMore(t, beforeKill, func(ctx context.Context) string {
		return fmt.Sprint(b.connectorStatus(ctx), ", ", context.Cause(writing))
	})
	require.NoError(t, containers.killConnect(ctx))
	killed.Store(true)
	require.NoError(t, g.Wait())
	var events []string
	for _, w := range writers {
		events = append(events, w.events...)
	}
	require.NoError(t, containers.connect.Start(ctx))
	b.awaitRunning(t)
	return events
}

// writer writes events for its own seven keys, one to three per transaction.
type writer struct {
	conn   *pgx.Conn
	key    string
	events []string
}

func (w *writer) run(ctx context.Context, killed *atomic.Bool) error {
	left := afterKill
	for n := 0; left > 0; n++ {
		if killed.Load() {
			left -= 1 + n%3
		}
		tx, err := w.conn.Begin(ctx)
		if err != nil {
			return err
		}
		for range 1 + n%3 {
			var id string
			err := tx.QueryRow(ctx, `INSERT INTO shop.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
				VALUES (shop.uuid7(), 'order', $1, 'OrderCreated', $2, $3, 1) RETURNING id::text`,
				fmt.Sprintf("%s %d", w.key, n%7), fmt.Appendf(nil, "payload %d", len(w.events)), len(w.events)).Scan(&id)
			if err != nil {
				return errors.Join(err, tx.Rollback(ctx))
			}
			w.events = append(w.events, id)
		}
		if err := tx.Commit(ctx); err != nil {
			return err
		}
	}
	return nil
}
