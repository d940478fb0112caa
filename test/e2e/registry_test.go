package e2e

import (
	"encoding/binary"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// registry returns a client for the pipeline's schema registry.
func (s *stack) registry() *sr.Client {
	s.t.Helper()
	a, ok := s.ebb.Addresses()
	require.True(s.t, ok)
	c, err := sr.NewClient(sr.URLs(a.Registry...))
	require.NoError(s.t, err)
	return c
}

// register registers a schema under the given subject and returns its ID.
func (s *stack) register(subject, schema string) int {
	s.t.Helper()
	created, err := s.registry().CreateSchema(testkit.Context(s.t), subject, sr.Schema{Schema: schema})
	require.NoError(s.t, err)
	return created.ID
}

// framed prepends the wire format header to body.
func framed(id int, body []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), body...)
}

// varints returns the body of an Avro record of integers.
func varints(values ...int) (body []byte) {
	for _, v := range values {
		body = binary.AppendVarint(body, int64(v))
	}
	return body
}

// write produces records to partition 0 in order and returns the offset of the first.
func (s *stack) write(records ...*kgo.Record) int64 {
	s.t.Helper()
	client, _ := s.ebb.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, r := range records {
		require.NoError(s.t, client.ProduceSync(testkit.Context(s.t), r).FirstErr())
	}
	return records[0].Offset
}

// cdcHeaders returns the headers that the CDC contract specifies.
func cdcHeaders(id, eventType string) []kgo.RecordHeader {
	return []kgo.RecordHeader{
		{Key: schemas.HeaderID, Value: []byte(id)}, {Key: schemas.HeaderEventType, Value: []byte(eventType)},
		{Key: schemas.HeaderAggregateVersion, Value: []byte("1")},
	}
}

// startWithRegistryProxy is like startSplit but puts the registry behind a proxy, which may be
// unavailable when the services start. No schemas are stored yet.
func startWithRegistryProxy(t *testing.T, f *fixture, before *testkit.Proxy) *splitStack {
	t.Helper()
	a := startSplitInfra(t, f, harness.Options{})
	addresses, ok := a.ebb.Addresses()
	require.True(t, ok)
	a.ordersText("WITH forgotten AS (DELETE FROM orders.schemas) SELECT ''")
	before.SetTarget(addresses.Registry[0])
	a.launchServices(f, "--registry", before.URL)
	return a
}

// awaitUnready waits until /readyz returns status 503 with a body that contains reason. ops is the
// Ops method of a process.
func (s *stack) awaitUnready(ops func() string, reason string) {
	s.t.Helper()
	s.until(func() (bool, string) { return ops() != "", "the process is not listening yet" })
	s.until(func() (bool, string) {
		status, body := harness.Request(s.t, http.MethodGet, ops()+"/readyz", "")
		return status == http.StatusServiceUnavailable && strings.Contains(body, reason), body
	})
}

// deadLetters counts the dead letters of a topic.
func (s *stack) deadLetters(topic string) string {
	s.t.Helper()
	return s.text(`SELECT count(*)::text FROM ebb.dead_letters WHERE topic = $1`, topic)
}
