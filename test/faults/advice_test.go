package faults

import (
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// historyPrefix starts the references of the bookings from before Ebb.
const historyPrefix = "old-"

// writeHistory adds outbox rows that the service's previous publisher has delivered. They have no
// reservation, so the check fails if any of them is charged.
func writeHistory(in *installation) {
	for i := range 3 {
		reference := fmt.Sprint(historyPrefix, i)
		in.hotel.bookings = append(in.hotel.bookings, &booking{reference: reference, final: true, events: []*event{{}}})
		in.source.cluster.Exec(in.source.database, insertRowSQL(reference, placedType, "now() - interval '1 year'"))
	}
}

// insertRowSQL returns the statement that adds an outbox row. writtenAt is an SQL expression.
func insertRowSQL(reference, eventType, writtenAt string) string {
	return fmt.Sprintf(`INSERT INTO hotel.message_log VALUES (gen_random_uuid(), '%s', '%s',
		'{"reference": "%[1]s", "guest": "guest-%[1]s", "total": "120.50", "blocked": false}', %[3]s)`, reference, eventType, writtenAt)
}

// reinsertHistory does to the rows from before Ebb what moving them between partitions does.
func reinsertHistory(in *installation) func() {
	in.source.cluster.Exec(in.source.database, `WITH moved AS (
		DELETE FROM hotel.message_log WHERE reference LIKE '`+historyPrefix+`%' RETURNING *
	) INSERT INTO hotel.message_log SELECT * FROM moved`)
	return nil
}

// cancelErasedBooking cancels a booking whose refund only an operator can make.
func cancelErasedBooking(in *installation) func() {
	return func() {
		b := in.hotel.bookings[slices.IndexFunc(in.hotel.bookings, func(b *booking) bool { return !b.final })]
		eraseCustomer(in)()
		in.hotel.commit(func(tx pgx.Tx) { in.hotel.cancel(tx, b) })
	}
}
