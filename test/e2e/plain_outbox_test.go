package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/harness"
)

// serialShop is a service whose outbox has serial IDs and no version column, with a payment API that
// does not deduplicate.
type serialShop struct {
	*stack
	mu      sync.Mutex
	charges []string
}

func startSerialShop(t *testing.T) *serialShop {
	t.Helper()
	s := &serialShop{}
	vendor := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.charges = append(s.charges, r.URL.Path[1:])
	}))
	t.Cleanup(vendor.Close)
	s.stack = startWith(t, chain(), harness.Options{Partitions: 1})
	s.exec("CREATE TABLE public.outbox (id bigserial PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload jsonb)")
	s.exits(0, "migrate", "--outbox", "public.outbox", "--aggregate", "shop")
	save(t, s.dir, "psp", fmt.Sprintf("destination: psp\naggregate: shop\non: Due\nbase_url: %s\nidempotent: false\nundo: none\n"+
		"request: { url: \"/{event:$.charge}\" }\n", vendor.URL))
	s.awaitRows(1, "ebb.destinations WHERE name = 'psp'")
	return s
}

func (s *serialShop) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.ebb.DB().Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

func (s *serialShop) charge(key, name string) {
	s.t.Helper()
	s.exec("INSERT INTO public.outbox VALUES (DEFAULT, 'shop', $1, 'Due', jsonb_build_object('charge', $2::text))", key, name)
}

func (s *serialShop) awaitRows(n int, from string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		got := s.text("SELECT count(*)::text FROM " + from)
		return got == strconv.Itoa(n), got + " rows in " + from
	})
}

func (s *serialShop) awaitCharges(n int) []string {
	s.t.Helper()
	s.awaitRows(n, "ebb.sagas WHERE state = 'COMPLETED'")
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.charges)
}

func TestRedrive_ChargesReusedIDsOnce(t *testing.T) {
	t.Parallel()
	s := startSerialShop(t)
	s.charge("a", "a1")
	s.charge("b", "b1")
	s.awaitCharges(2)
	restart := func() {
		s.exec("TRUNCATE public.outbox RESTART IDENTITY")
		s.charge("a", "a2")
		s.charge("c", "c1")
		s.charge("d", "d1")
	}
	restart()
	require.ElementsMatch(t, []string{"a1", "b1", "d1"}, s.awaitCharges(3))
	s.awaitRows(2, "ebb.dead_letters")

	require.Regexp(t, `2 +redrive +psp \(as a new event`, s.exits(0, "redrive", "--dry-run"))
	s.exits(0, "redrive", "--topic", "outbox.event.shop", "--yes", "--reason", "the sequence was reset")
	s.awaitCharges(5)

	restart() // republishes the same three events
	s.charge("a", "a3")
	require.ElementsMatch(t, []string{"a1", "b1", "d1", "a2", "c1", "a3"}, s.awaitCharges(6))
	s.awaitRows(0, "ebb.dead_letters WHERE resolution = ''")
}

func TestUnversionedEvents_SurviveAddedPartitions(t *testing.T) {
	t.Parallel()
	const topic, partitions = "outbox.event.shop", 4
	s := startSerialShop(t)
	var want []string
	for i := range partitions {
		want = append(want, fmt.Sprint("before", i), fmt.Sprint("after", i))
		s.charge(fmt.Sprint("key", i), fmt.Sprint("before", i))
	}
	s.awaitCharges(partitions)
	_, admin := s.ebb.Kafka()
	added, err := admin.UpdatePartitions(t.Context(), partitions, topic)
	require.NoError(t, err)
	require.NoError(t, added.Error())

	// The relay may not notice the new partitions for minutes, so publish directly.
	producer, _ := s.ebb.Kafka(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for i := range int32(partitions) {
		require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{
			Topic: topic, Partition: i, Key: fmt.Append(nil, "key", i), Value: fmt.Appendf(nil, `{"charge":"after%d"}`, i),
			Headers: []kgo.RecordHeader{{Key: "id", Value: fmt.Append(nil, 100+i)}, {Key: "eventType", Value: []byte("Due")}},
		}).FirstErr())
	}
	require.ElementsMatch(t, want, s.awaitCharges(len(want)))
}
