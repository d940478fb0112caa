package e2e

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestOutcomeWebhook_SurvivesKillOutageAndRejection(t *testing.T) {
	t.Parallel()
	const id, topic = "eu/bk:1", "Hotel.events"
	var status atomic.Int64
	status.Store(http.StatusOK)
	service := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(int(status.Load()), "") })
	psp := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(http.StatusCreated, `{"id":"pay_7"}`) })
	s := psp.pipeline(t, nil)
	s.kill()
	s.restart("outcomes.after-send=kill")

	producer, admin := s.ebb.Kafka()
	_, err := admin.CreateTopic(t.Context(), 1, 1, nil, topic)
	require.NoError(t, err)
	spec, err := sources.Parse("hotel.yaml", fmt.Appendf(nil,
		"aggregate: booking\ntopic: %s\ncreated_by: placed\nunique_by: {placed: id}\noutcomes: {base_url: %q, url: /outcomes}\n",
		topic, service.url))
	require.NoError(t, err)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(s.ebb.DB()), Encoder: orders.Encoder{}})
	require.NoError(t, err)
	_, err = store.Definitions.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
	s.deploy("pay", destinationFile("pay", "placed", "aggregate: booking\n"+baselineFile))
	record := &kgo.Record{Topic: topic, Key: []byte(id), Value: []byte("{}"), Headers: stream.Headers("4711", "placed", 1)}
	require.NoError(t, producer.ProduceSync(t.Context(), record).FirstErr())
	s.awaitKilled("outcomes.after-send")
	first := service.Calls("", "")[0]
	require.Contains(t, first.Body, `"aggregateId":"eu/bk:1","eventId":"4711"`)
	require.Contains(t, first.Body, `"pay":{"state":"SUCCEEDED","status":201,"response":{"id":"pay_7"}}`)

	status.Store(http.StatusServiceUnavailable)
	s.ebb.Launch()
	s.ebb.AwaitCLI(func(out string, _ int) bool {
		return strings.Contains(out, "outcomes of source booking are delayed: webhook returned status 503")
	}, "status")
	again := service.Calls("", "")[1]
	require.Equal(t, []string{first.Key, first.Body}, []string{again.Key, again.Body})
	require.Contains(t, s.metrics(), `ebb_outcome_deliveries_total{result="failed",source="booking"}`)

	status.Store(http.StatusUnprocessableEntity)
	s.until(func() (bool, string) {
		// The kill may have made the relay publish the outcome twice.
		return s.text("SELECT count(*)::text FROM ebb.dead_letters WHERE webhook = ''") != "0", "not rejected"
	})
	status.Store(http.StatusOK)
	s.exits(0, "dlq", "retry", "--topic", "outbox.event.saga", "--yes", "--reason", "the receiver is fixed")
	s.until(func() (bool, string) {
		retried := slices.ContainsFunc(service.Calls("", ""), func(r fakeapi.Request) bool { return r.Key != first.Key && r.Body == first.Body })
		return retried && strings.Contains(s.metrics(), `ebb_outcome_deliveries_total{result="delivered",source="booking"}`), "not delivered"
	})

	_, body := harness.Request(t, http.MethodGet, s.ebb.API()+"/api/aggregates/booking/"+url.PathEscape(id), "")
	require.JSONEq(t, `{"source":"booking","aggregateId":"eu/bk:1","outcomes":[`+first.Body+`]}`, body)
	require.Len(t, psp.Calls(id, "pay"), 1)
}
