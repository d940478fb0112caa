package faults

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

const (
	placedType   = "booking.placed"
	canceledType = "booking.canceled"
	// firstReference is the reference of a hotel's first booking.
	firstReference = "bk-00001"
)

// event is an outbox row that the service has written. A restore or pruning may have removed it.
type event struct {
	id      string
	name    string
	booking *booking
	at      time.Time
	pruned  bool
}

func (e *event) cancels() bool { return e.name == canceledType || e.name == renamedCancel }

// booking is what the test knows about a reservation. Whether it exists, and whether it is canceled,
// is up to the service's database.
type booking struct {
	reference string
	blocked   bool // the voucher API rejects it, so its charge must be refunded
	emailed   bool // it was placed after the email destination was added
	final     bool // the guest will not cancel it, or has done so
	events    []*event
}

// hotel is the booking service.
type hotel struct {
	t            testing.TB
	db           *pgxpool.Pool
	placedType   string
	canceledType string
	emails       bool
	bookings     []*booking
	events       []*event // in commit order within each booking
}

func createHotelTables(ctx context.Context, dsn string) error {
	conn, err := pgx.Connect(ctx, dsn)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	schema, err := testdata.ReadFile("testdata/schema.sql")
	if err != nil {
		return err
	}
	_, err = conn.Exec(ctx, string(schema))
	return err
}

// takeBookings cancels an earlier booking and places five, of which one is blocked.
func (h *hotel) takeBookings() {
	h.t.Helper()
	h.cancelLatest()
	for i := range 5 {
		h.commit(func(tx pgx.Tx) { h.place(tx, i == 2) })
	}
}

func (h *hotel) cancelLatest() {
	h.t.Helper()
	for _, b := range slices.Backward(h.bookings) {
		if !b.final {
			h.commit(func(tx pgx.Tx) { h.cancel(tx, b) })
			return
		}
	}
}

// begin starts a transaction that is rolled back when the test finishes, unless it has ended.
func (h *hotel) begin() pgx.Tx {
	h.t.Helper()
	tx, err := h.db.Begin(testkit.Context(h.t))
	require.NoError(h.t, err)
	h.t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	return tx
}

func (h *hotel) commit(write func(pgx.Tx)) {
	h.t.Helper()
	tx := h.begin()
	write(tx)
	require.NoError(h.t, tx.Commit(testkit.Context(h.t)))
}

func (h *hotel) exec(tx pgx.Tx, sql string, args ...any) (rows int64) {
	h.t.Helper()
	tag, err := tx.Exec(h.t.Context(), sql, args...)
	require.NoError(h.t, err, sql)
	return tag.RowsAffected()
}

func (h *hotel) place(tx pgx.Tx, blocked bool) *booking {
	h.t.Helper()
	b := &booking{reference: fmt.Sprintf("bk-%05d", len(h.bookings)+1), blocked: blocked, final: blocked, emailed: h.emails}
	h.bookings = append(h.bookings, b)
	h.exec(tx, "INSERT INTO hotel.reservations VALUES ($1)", b.reference)
	h.publish(tx, h.newEvent(b, h.placedType))
	return b
}

func (h *hotel) cancel(tx pgx.Tx, b *booking) {
	h.t.Helper()
	b.final = true
	if h.exec(tx, "UPDATE hotel.reservations SET canceled = true WHERE reference = $1", b.reference) > 0 {
		h.publish(tx, h.newEvent(b, h.canceledType))
	}
}

func (h *hotel) newEvent(b *booking, name string) *event {
	e := &event{id: uuid.NewString(), name: name, booking: b, at: time.Now()}
	b.events = append(b.events, e)
	h.events = append(h.events, e)
	return e
}

func (h *hotel) publish(tx pgx.Tx, e *event) {
	h.t.Helper()
	b := e.booking
	body := map[string]any{"reference": b.reference, "guest": "guest-" + b.reference, "total": "120.50", "blocked": b.blocked}
	if b.reference == firstReference {
		body["name"] = e.name // see mapWrongColumn
	}
	h.exec(tx, "INSERT INTO hotel.message_log (message_id, reference, name, body) VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING",
		e.id, b.reference, e.name, body)
}

// prune deletes the outbox rows of events.
func (h *hotel) prune(events []*event) {
	h.t.Helper()
	h.commit(func(tx pgx.Tx) {
		for _, e := range events {
			e.pruned = true
			h.exec(tx, "DELETE FROM hotel.message_log WHERE message_id = $1", e.id)
		}
	})
}

// reenter repeats the change of an event that a restore has lost, without publishing it.
func (h *hotel) reenter(e *event) {
	h.t.Helper()
	h.commit(func(tx pgx.Tx) {
		h.exec(tx, `INSERT INTO hotel.reservations AS r VALUES ($1, $2)
			ON CONFLICT (reference) DO UPDATE SET canceled = r.canceled OR excluded.canceled`, e.booking.reference, e.cancels())
	})
}

// reservations maps the references in the service's database to whether they are canceled.
type reservations map[string]bool

func (h *hotel) reservations() reservations {
	h.t.Helper()
	rows, err := h.db.Query(h.t.Context(), "SELECT reference, canceled FROM hotel.reservations")
	require.NoError(h.t, err)
	found := reservations{}
	var reference string
	var canceled bool
	_, err = pgx.ForEachRow(rows, []any{&reference, &canceled}, func() error {
		found[reference] = canceled
		return nil
	})
	require.NoError(h.t, err)
	return found
}

// reflects reports whether the service's database has the change that an event announced.
func (r reservations) reflects(e *event) bool {
	canceled, exists := r[e.booking.reference]
	return exists && (canceled || !e.cancels())
}

// objection returns how an account differs from what the service's database requires, or "".
func (r reservations) objection(b *booking, got account) string {
	canceled, exists := r[b.reference]
	refunded := got.charges == got.refunds
	var right bool
	var state string
	switch {
	case !exists:
		state = "unknown to the service"
		right = got.charges == 0 && got.vouchers == 0
	case canceled:
		state = "canceled"
		right = refunded && (got.charges == 0 || got.outcome == "COMPENSATED")
	case b.blocked:
		state = "blocked"
		right = refunded && got.outcome == "COMPENSATED"
	default:
		state = "placed"
		right = got.charges == 1 && got.refunds == 0 && got.vouchers == 1 && got.outcome == "COMPLETED" && (got.emails == 1 || !b.emailed)
	}
	if right {
		return ""
	}
	return fmt.Sprintf("%s is %s, but has %s", b.reference, state, got)
}
