package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// sourceCase is a service as sourceSuite uses it, and what the suite expects of it.
type sourceCase struct {
	aggregate, createdBy string
	file                 string // the source file, without outcomes
	env                  []string
	started              func() // called once the pipeline has been launched

	// place creates an aggregate of EUR 12.50. It returns its ID, which is id if the service can choose.
	place         func(id, customer string) string
	cancelByEvent func(id string)

	reconciled      string // pattern for the output of `ebb recover --dry-run`
	reconcileExit   int
	remains         string // pattern for the copies that `ebb admin erase` cannot remove
	metric          string
	restoredWithEbb bool // a restore of Ebb's database loses the service's rows for good
}

// startEmptyServer starts a server whose database has no tables.
func startEmptyServer(t *testing.T) *databaseServer {
	t.Helper()
	server := startServer(t)
	server.Exec("postgres", "DROP DATABASE ebb", "CREATE DATABASE ebb")
	return server
}

// exec runs a statement on a new connection, because the server may have been restarted.
func (s *databaseServer) exec(sql string, args ...any) {
	s.t.Helper()
	conn := s.Connect("ebb")
	_, err := conn.Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err, sql)
	require.NoError(s.t, conn.Close(s.t.Context()))
}

func sampleSource(s *sourceSuite) sourceCase {
	return sourceCase{
		aggregate: "order", createdBy: "OrderCreated", file: harness.SampleSourceFile(s.t),
		started: func() { s.orders = s.ebb.Orders() },
		place: func(key, customer string) string {
			return s.orders.Create("key-"+key, harness.Order{Customer: customer, Amount: "12.50", Currency: "EUR"})
		},
		cancelByEvent: s.cancel,
		reconciled:    "no missing rows", remains: `Kafka`, metric: "ebb_commit_to_kafka_seconds", restoredWithEbb: true,
	}
}

// localSource has Debezium's five columns. It is named like the sample, whose rules must not apply.
func localSource(s *sourceSuite) sourceCase {
	s.server.exec(`CREATE TABLE public.outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), aggregatetype text, aggregateid text,
		type text, payload jsonb)`)
	write := func(id, eventType, payload string) {
		s.server.exec("INSERT INTO public.outbox (aggregatetype, aggregateid, type, payload) VALUES ('order', $1, $2, $3)",
			id, eventType, payload)
	}
	write("1", "Placed", `{"note":"predates Ebb"}`)
	return sourceCase{
		aggregate: "order", createdBy: "Placed", started: func() {},
		file: `aggregate: order
outbox: { table: public.outbox }
created_by: Placed
canceled_by: Withdrawn
unique_by: { Placed: $, Withdrawn: id }
amount: $.cents
amount_unit: minor
currency: { const: EUR }
customer: $.buyer
`,
		place: func(id, customer string) string {
			write(id, "Placed", fmt.Sprintf(`{"cents":1250,"buyer":%q}`, customer))
			return id
		},
		cancelByEvent: func(id string) { write(id, "Withdrawn", "{}") },
		reconciled:    "no missing rows", remains: `public\.outbox`, metric: `ebb_slot_lag_bytes{subject="source order"}`, restoredWithEbb: true,
	}
}

func remoteSource(s *sourceSuite) sourceCase {
	server := startEmptyServer(s.t)
	server.exec(`CREATE SCHEMA hotel; CREATE TABLE hotel."Outbox" ("Id" bigserial PRIMARY KEY, "Stream" text, "Name" text, "Body" text,
		"OccurredOn" timestamptz DEFAULT clock_timestamp())`)
	write := func(stream, id, eventType, message string) {
		server.exec(`INSERT INTO hotel."Outbox" ("Stream", "Name", "Body") VALUES ($1, $2, $3)`,
			stream, eventType, fmt.Sprintf(`{"bookingId":%s,"message":%s}`, id, message))
	}
	return sourceCase{
		aggregate: "booking", createdBy: "booking.placed", env: []string{"BOOKINGS_DSN=" + server.DSN()}, started: func() {},
		file: `aggregate: booking
outbox: { database: "${env:BOOKINGS_DSN}", table: hotel.Outbox }
fields: { id: Id, aggregate: Stream, key: $.bookingId, type: Name, payload: "Body:$.message", time: OccurredOn }
created_by: booking.placed
canceled_by: [booking.canceled, booking.expired]
unique_by: { booking.placed: $, booking.canceled: id, booking.expired: id }
ignore: [Invoice]
amount: $.price.total
currency: $.price.currency
customer: $.guest.id
`,
		place: func(id, customer string) string {
			write("Invoice", id, "booking.canceled", "{}") // another aggregate type with the same ID
			write("Booking", id, "booking.placed", fmt.Sprintf(`{"price":{"total":"12.50","currency":"eur"},"guest":{"id":%q}}`, customer))
			return id
		},
		cancelByEvent: func(id string) { write("Booking", id, "booking.expired", "{}") },
		reconciled:    "no missing rows", remains: `hotel\.Outbox`, metric: `ebb_slot_lag_bytes{subject="source booking"}`,
	}
}

// topicSource publishes structured CloudEvents to a topic of its own.
func topicSource(s *sourceSuite) sourceCase {
	const topic = "Rides.events"
	var events int
	write := func(id, eventType, data string) {
		events++
		value := fmt.Sprintf(`{"specversion":"1.0","source":"/rides","id":"e%d","type":%q,"subject":%q,"data":%s}`, events, eventType, id, data)
		client, _ := s.ebb.Kafka()
		require.NoError(s.t, client.ProduceSync(testkit.Context(s.t), &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
		client.Close()
	}
	return sourceCase{
		aggregate: "ride", createdBy: "ride.booked",
		file: `aggregate: ride
topic: ` + topic + `
format: cloudevents
created_by: ride.booked
canceled_by: ride.canceled
unique_by: { ride.booked: $, ride.canceled: id }
amount: $.fare
currency: $.currency
customer: $.rider
`,
		started: func() {
			s.until(func() (bool, string) { _, ok := s.ebb.Addresses(); return ok, "the broker has not started" })
			_, err := s.admin().CreateTopic(testkit.Context(s.t), 1, 1, nil, topic)
			require.NoError(s.t, err)
		},
		place: func(id, customer string) string {
			write(id, "ride.booked", fmt.Sprintf(`{"fare":12.50,"currency":"EUR","rider":%q}`, customer))
			return id
		},
		cancelByEvent: func(id string) { write(id, "ride.canceled", "{}") },
		reconciled:    `ride.*topic`, remains: `Rides\.events`, metric: `ebb_unread_records{destination=`,
	}
}
