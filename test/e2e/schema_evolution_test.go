package e2e

import (
	"encoding/binary"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// pricing is a separate destination for another service's events.
const pricing = `destination: pricing
on: Priced
on_rejected: compensate
base_url: "${env:FRAUDCHECK_URL}"
auth: { bearer: "${env:FIELD_TOKEN}" }
idempotent: true
timeout: 5s
request:
  method: POST
  url: /api/fraud/check
  body: { orderId: "{{ event.orderId }}", totalAmount: "{{ event.amount }}", state: "{{ event.state }}" }
result: [ { succeeded: status == 200 } ]
undo: none
`

const (
	pricedV1 = `{"type":"record","name":"Priced","namespace":"shop","fields":[{"name":"orderId","type":"long"},
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
		{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID"]}}]}`
	pricedV2 = `{"type":"record","name":"Priced","namespace":"shop","fields":[{"name":"orderId","type":"long"},
		{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":3}},
		{"name":"state","type":{"type":"enum","name":"State","symbols":["NEW","PAID","REFUNDED"]}}]}`
	canceledInMillis = `{"type":"record","name":"OrderCanceled","namespace":"ebb","fields":[{"name":"orderId","type":"long"},
		{"name":"version","type":"long"},{"name":"reason","type":["null","string"],"default":null},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}}]}`
	parkedWithText = `{"type":"record","name":"SagaParked","namespace":"ebb","fields":[{"name":"sagaId","type":"string"},{"name":"revision","type":"string"}]}`
)

// encodeAvro registers schema under a new subject and manually encodes an Avro payload for it.
// Longs and enums are varints; strings and bytes are length-prefixed.
func (s *stack) encodeAvro(subject, schema string, values ...any) (payload []byte, id int) {
	s.t.Helper()
	var body []byte
	for _, v := range values {
		switch v := v.(type) {
		case int:
			body = append(body, varints(v)...)
		case string:
			body = append(binary.AppendVarint(body, int64(len(v))), v...)
		}
	}
	id = s.register(subject, schema)
	return framed(id, body), id
}

// TestSchemaEvolution covers records written with incompatible Avro schemas. They are either
// decoded as the writer intended or parked with their schema ID, but never misread. Package schemas
// has the table of changes that must not be released.
func TestSchemaEvolution(t *testing.T) {
	t.Parallel()
	f := chain()
	files := f.texts()
	files["pricing.yaml"] = pricing
	s := startFiles(t, files)
	id := s.create()
	s.awaitCompleted(id, 1)

	// The registry rejects the incompatible schema under the same subject.
	registry := s.registry()
	for _, r := range registry.SetCompatibility(testkit.Context(t), sr.SetCompatibility{Level: sr.CompatFullTransitive}, "prices") {
		require.NoError(t, r.Err)
	}
	v1, _ := s.encodeAvro("prices", pricedV1, 4601, "\x04\xd2", 1) // 1234 at scale 2, PAID
	_, err := registry.CreateSchema(testkit.Context(t), "prices", sr.Schema{Schema: pricedV2})
	var rejected *sr.ResponseError
	require.ErrorAs(t, err, &rejected)
	require.Equal(t, http.StatusConflict, rejected.StatusCode)

	// Bypass the check by using a different subject.
	v2, _ := s.encodeAvro("other-prices", pricedV2, 4602, "\x30\x34", 2)     // 12340 at scale 3, REFUNDED
	cancel, _ := s.encodeAvro("other-cancels", canceledInMillis, 1, 2, 0, 1) // no reason
	parked, parkedID := s.encodeAvro("other-sagas", parkedWithText, s.sagaID(id), "9")
	cancelHeaders := cdcHeaders(stream.EventID(4603), schemas.EventOrderCanceled)
	cancelHeaders[2].Value = []byte("0") // a version before that of the create
	s.write(
		&kgo.Record{Topic: testkit.TopicOrder, Key: []byte("4601"), Value: v1, Headers: cdcHeaders(stream.EventID(4601), "Priced")},
		&kgo.Record{Topic: testkit.TopicOrder, Key: []byte("4602"), Value: v2, Headers: cdcHeaders(stream.EventID(4602), "Priced")},
		&kgo.Record{Topic: testkit.TopicOrder, Key: []byte(id), Value: cancel, Headers: cancelHeaders},
		&kgo.Record{Topic: testkit.TopicSaga, Key: []byte(id), Value: parked, Headers: cdcHeaders(stream.EventID(4604), schemas.EventSagaParked)},
	)
	s.awaitCompleted(s.create(), 1)
	for _, group := range []string{"ebb.pricing", harness.CancelGroup} {
		s.awaitCaughtUp(group)
	}

	s.until(func() (bool, string) {
		return len(s.calls("4601", simulator.FraudCheck, "")) > 0 && len(s.calls("4602", simulator.FraudCheck, "")) > 0,
			"the prices were not sent"
	})
	require.JSONEq(t, `{"orderId":4601,"totalAmount":12.34,"state":"PAID"}`, string(s.calls("4601", simulator.FraudCheck, "")[0].Body))
	require.Equal(t, `{"orderId":4602,"totalAmount":12.340,"state":"REFUNDED"}`, string(s.calls("4602", simulator.FraudCheck, "")[0].Body),
		"no precision is lost")

	require.Equal(t, "canceled", s.text(`SELECT reason FROM ebb.cancel_markers WHERE aggregate_id = $1 AND version = 1`, id),
		"a cancel needs only its headers, and version 0 has no predecessor")
	s.until(func() (bool, string) {
		got := s.ordersText(`SELECT coalesce(string_agg(reason, ', '), '') FROM orders.dead_letters WHERE key = $1`, []byte(id))
		return strings.Contains(got, fmt.Sprintf("schema ID %d", parkedID)), got
	})
	require.Equal(t, "CONFIRMED", s.order(id).Status, "an undecodable outcome must not affect the order")
	require.Nil(t, s.order(id).Attention)
	require.Equal(t, sagastore.UnmatchedCancelReason, s.text(`SELECT string_agg(reason, ', ') FROM ebb.dead_letters WHERE topic = $1`,
		testkit.TopicOrder), "every record was read, but the cancel has no create before it")
	s.orders.AwaitAllFinished(s.n)
	s.until(func() (bool, string) {
		for _, found := range harness.Violations(t, s.ebb, s.sim) {
			if !strings.Contains(found, "pricing do succeeded without an effect") { // a pricing request has none
				return false, found
			}
		}
		return true, ""
	})
	harness.RequireNoLeak(t, s.ebb, canary)
}
