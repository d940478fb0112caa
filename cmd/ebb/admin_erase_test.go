package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// Package retention tests what is erased. This test covers output and exit codes, without the sample.
func TestErase_NamesWhatRemains(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	brokers := testkit.Kafka(t, map[string]int32{"outbox.event.booking": 1, "Tickets": 1})
	_, err := testkit.Pool(t, dsn).Exec(t.Context(), `INSERT INTO ebb.sources (aggregate, version, file, spec, topic, removed, applied_at)
		VALUES
		('booking', 1, '', '{aggregate: booking, outbox: {database: "${env:HOTEL_DSN}", table: hotel.events},
			created_by: placed, customer: $.guest}', '', false, 'epoch'),
		('ticket', 1, '', '{aggregate: ticket, topic: Tickets, created_by: sold, customer: $.buyer}', '', false, 'epoch'),
		('visit', 1, '', '{aggregate: visit, topic: Visits}', '', false, 'epoch');
		INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, body, encrypted, customer)
		SELECT gen_random_uuid(), '', t, '77', 1, 0, '{}', false, 'c-1' FROM unnest('{booking,ticket}'::text[]) AS t`)
	require.NoError(t, err)
	erase := []string{"admin", "erase", "--dsn", dsn, "--brokers", brokers[0], "--yes", "--reason", "request 114"}
	for _, c := range []struct {
		args   string
		status int
		want   []string
	}{
		{"", exitUsage, []string{"either an aggregate"}},
		{"--customer c-1", exitUsage, []string{"booking 77: would be erased", "ticket 77: would be erased", "add --source NAME"}},
		{"77", exitUsage, []string{"booking, ticket"}},
		{"booking/78", exitNotFound, []string{"nothing was erased"}},
		{"--customer c-1 --source hotel", exitNotFound, []string{"no such source"}},
		{"--customer c-1 --source booking", exitOK, []string{
			"booking 77: erased", "table hotel.events in the database of source booking:", "topic outbox.event.booking: records",
		}},
		{"--customer c-1", exitRejected, []string{"ticket 77: erased", "topic Tickets: records", "visit: the source has no `customer` key"}},
	} {
		status, stdout, stderr := ebb(t, append(erase, strings.Fields(c.args)...)...)
		require.Equal(t, c.status, status, "%s: %s%s", c.args, stdout, stderr)
		for _, want := range c.want {
			require.Contains(t, stdout+stderr, want, c.args)
		}
	}
}
