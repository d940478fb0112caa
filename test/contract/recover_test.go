//go:build containers

package contract

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// TestG12_RecoveredConnectorSkipsNoEvents simulates a restore to an older database, which leaves
// Connect's offsets ahead of the WAL. `ebb recover` must make the connector start from the slot.
func TestG12_RecoveredConnectorSkipsNoEvents(t *testing.T) {
	const file = `
aggregate: restored
outbox: { table: restored.outbox }
fields: { version: version, time: created_at }`
	b := &fixture{source: sourceOf(t, file, standardTable("restored"), nil)}
	dsn, err := containers.dsn(t.Context(), admin)
	require.NoError(t, err)
	b.conn = connect(t, dsn)
	resetTopics(t)
	b.createTopics(t)
	ebb := attach(t)
	ebb.Run(0, "admin", "migrate", "--slot", ownSlot)
	ebb.Run(0, "apply", "--slot", ownSlot, "--sources", harness.WriteDestinations(t, map[string]string{"restored": file}))
	ctx := t.Context()
	client, err := b.client(ctx)
	require.NoError(t, err)
	b.write(t, 10)
	b.reader.await(t, b.want, b.connectorStatus)
	require.NoError(t, connector.StopAndWait(ctx, client, b.config.Name))
	b.offsetsAhead(t)
	require.NoError(t, client.Resume(ctx, b.config.Name))
	b.awaitRunning(t)
	b.write(t, 10) // skipped by the connector

	recovery := []string{"recover", "--source", "restored", "--slot", ownSlot}
	ebb.With("EBB_FAILPOINTS=republish.sent=kill").StartCommand(recovery...).AwaitKilled("republish.sent")
	b.write(t, 10)
	ebb.Run(0, recovery...)
	b.write(t, 10)
	b.reader.await(t, b.want, b.connectorStatus)
	b.deleteConnector(t)
}

// resetTopics removes the events that other tests left in Ebb's topics, which a recovery would
// report as lost.
func resetTopics(t *testing.T) {
	t.Helper()
	partitions := map[string]int32{}
	for _, topic := range append(schemas.OwnTopics(names.Default), testkit.TopicOrder) {
		partitions[topic] = 1
	}
	t.Setenv(testkit.BrokersVariable, containers.brokers)
	testkit.Kafka(t, partitions)
}

// offsetsAhead advances the connector's stored offsets by 1 GiB, past the end of the WAL.
func (b *fixture) offsetsAhead(t *testing.T) {
	t.Helper()
	at, err := containers.connect.PortEndpoint(t.Context(), "8083/tcp", "http")
	require.NoError(t, err)
	at += "/connectors/" + b.config.Name + "/offsets"
	resp, err := http.Get(at)
	require.NoError(t, err)
	defer resp.Body.Close()
	var offsets struct {
		Offsets []struct {
			Partition map[string]any `json:"partition"`
			Offset    map[string]any `json:"offset"`
		} `json:"offsets"`
	}
	numbers := json.NewDecoder(resp.Body)
	numbers.UseNumber()
	require.NoError(t, numbers.Decode(&offsets))
	require.Len(t, offsets.Offsets, 1)
	for _, key := range []string{"lsn", "lsn_proc", "lsn_commit"} {
		lsn, err := offsets.Offsets[0].Offset[key].(json.Number).Int64()
		require.NoError(t, err, key)
		offsets.Offsets[0].Offset[key] = lsn + 1<<30
	}
	text, err := json.Marshal(offsets)
	require.NoError(t, err)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPatch, at, bytes.NewReader(text))
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/json")
	changed, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer changed.Body.Close()
	require.Equal(t, http.StatusOK, changed.StatusCode)
}

// attach returns an installation that uses the containers.
func attach(t *testing.T) *harness.Installation {
	t.Helper()
	dsn, err := containers.dsn(t.Context(), admin)
	require.NoError(t, err)
	connect, err := containers.connect.PortEndpoint(t.Context(), "8083/tcp", "http")
	require.NoError(t, err)
	registry, err := containers.registry.PortEndpoint(t.Context(), "8080/tcp", "http")
	require.NoError(t, err)
	return harness.NewInstallation(t, "EBB_DSN="+dsn, "EBB_BROKERS="+containers.brokers,
		"EBB_REGISTRY_URL="+registry+"/apis/ccompat/v7", "EBB_CONNECT_URL="+connect)
}

// write commits rows one by one.
func (b *fixture) write(t *testing.T, n int) {
	t.Helper()
	for i := range n {
		id := newID(t)
		_, err := b.conn.Exec(t.Context(), `INSERT INTO restored.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
			VALUES ($1, 'restored', $2, 'Written', '{}', $3, 1)`, id, fmt.Sprint("key", i%5), 1+len(b.want)/5)
		require.NoError(t, err)
		b.want = append(b.want, id)
	}
}
