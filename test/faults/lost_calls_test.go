package faults

import (
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

// sendEmails issues the voucher first, then charges the card, and then sends a confirmation.
func sendEmails(in *installation) {
	acceptDeclines(in)
	in.addFile("consumers/email.yaml")
	in.editFiles("consumers/voucher.yaml", "timeout: 5s", "timeout: 30s") // a withheld response must outlast the primary
	in.editFiles("consumers/payment.yaml", "timeout: 5s", "timeout: 30s")
	in.editFiles("consumers/payment.yaml", "idempotent: { same_response: true }", "idempotent: true\nafter: voucher")
	in.editFiles("consumers/email.yaml", "undo: none", "undo: none\nafter: payment")
}

// sellTickets is like sendEmails, but the email is a ticket, and therefore a pivot. Only the bookings of promoteMidVoucher
// have one, because the guests must be able to cancel the others.
func sellTickets(in *installation) {
	sendEmails(in)
	in.editFiles("consumers/email.yaml", "undo: none", "undo: none\npivot: true\nwhen: event.reference in ['bk-00006', 'bk-00007']")
}

// promoteMidVoucher promotes a standby while the vouchers of two bookings are being issued. The card of one is declined, and
// the other is canceled during the outage. Neither may be charged or get its email.
func promoteMidVoucher(in *installation) func() {
	standby := in.detachStandby()
	crashed := make(chan struct{})
	var declined, canceled *booking
	in.hotel.commit(func(tx pgx.Tx) {
		declined = in.hotel.place(tx, false)
		canceled = in.hotel.place(tx, false)
		for _, b := range []*booking{declined, canceled} {
			in.api.Inject(b.reference, stepRoutes[voucherStep], fakeapi.HoldResponse(crashed))
		}
	})
	require.Equal(in.t, "bk-00006", declined.reference)
	declined.blocked = true
	declined.final = true
	in.api.entries.Add(declined.reference, "card declined")
	in.waitFor("the vouchers were not issued", in.uncalled)
	in.own.cluster.Crash()
	close(crashed)
	in.hotel.commit(func(tx pgx.Tx) { in.hotel.cancel(tx, canceled) })
	standby.Promote()

	return func() {
		in.awaitCancel(canceled)
		in.resolveWhenParked(declined, "voucher", "happened", "--response", in.writeResponse(declined.reference))
		in.resolveWhenParked(declined, "payment", "rejected")
		in.waitFor("the operator could not end the bookings", (&operator{installation: in}).work)
		in.requireNoChargeOrEmail(declined)
		in.requireNoChargeOrEmail(canceled)
	}
}

// promoteMidCharge promotes a standby while a charge is open that the API never processes. The booking is canceled during
// the outage. Ebb must read that cancel before it resends the charge.
func promoteMidCharge(in *installation) func() {
	crashed := make(chan struct{})
	var b *booking
	in.hotel.commit(func(tx pgx.Tx) {
		b = in.hotel.place(tx, false)
		in.api.InjectOnce(b.reference, stepRoutes[chargeStep], fakeapi.Respond(fakeapi.Response{Lost: true, Hold: crashed}))
	})
	in.waitFor("the charge was not sent", func() string { return strings.Join(in.api.Unapplied(), " ") })
	standby := in.detachStandby()
	in.own.cluster.Crash()
	close(crashed)
	in.hotel.commit(func(tx pgx.Tx) { in.hotel.cancel(tx, b) })
	standby.Promote()

	return func() {
		in.awaitCancel(b)
		in.waitFor("the operator could not end the booking", (&operator{installation: in}).work)
		in.requireNoChargeOrEmail(b)
	}
}

// requireNoChargeOrEmail checks in the API's ledger that a booking was never charged and got no email.
func (in *installation) requireNoChargeOrEmail(b *booking) {
	in.t.Helper()
	got := in.api.ledger()[b.reference]
	require.Zero(in.t, got.charges+got.emails, "%s has %s", b.reference, got)
}

// awaitCancel waits until Ebb has read the cancel of a booking. Until then, it is right to charge the card.
func (in *installation) awaitCancel(b *booking) {
	conn := in.own.cluster.Connect(in.own.database)
	in.waitFor("the cancel was not read", func() string {
		var found bool
		err := conn.QueryRow(in.t.Context(), "SELECT true FROM ebb.cancels WHERE aggregate_id = $1", b.reference).Scan(&found)
		if err != nil {
			return err.Error()
		}
		return ""
	})
}

// resolveWhenParked waits until a call of a booking is parked, and gives the operator's verdict.
func (in *installation) resolveWhenParked(b *booking, destination string, verdict ...string) {
	in.waitFor("the call did not park", func() string {
		for _, v := range in.parkedSagas() {
			if slices.Contains(v.parkedCalls(), call{destination + " do", b.reference}) {
				in.ebb.Run(0, slices.Concat([]string{"saga", "record"}, verdict, []string{v.ID, destination, "--yes", "--reason", "see the ledger"})...)
				return ""
			}
		}
		return destination + " of " + b.reference
	})
}
