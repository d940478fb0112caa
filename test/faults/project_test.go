package faults

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"
)

const (
	renamedType   = "BookingPlaced"
	renamedCancel = "BookingCanceled"
)

func renameEvent(in *installation) func() {
	in.hotel.placedType = renamedType
	return nil
}

func mapRenamedEvent(in *installation) {
	in.editFiles("sources/*", "{ "+placedType+": $,", "{ "+renamedType+": $, "+placedType+": $,")
	in.editFiles("*/*.yaml", "["+placedType+"]", "["+placedType+", "+renamedType+"]")
}

func renameCancel(in *installation) func() {
	in.hotel.canceledType = renamedCancel
	return nil
}

func mapRenamedCancel(in *installation) {
	in.editFiles("sources/*", canceledType+": id }", canceledType+": id, "+renamedCancel+": id }")
	in.editFiles("sources/*", "canceled_by: "+canceledType, "canceled_by: ["+canceledType+", "+renamedCancel+"]")
}

// runBesideFaults runs a command and reports whether it succeeded. Only another fault may prevent that.
func (in *installation) runBesideFaults(args ...string) bool {
	in.t.Helper()
	r := in.runAndRecord(args...)
	if !in.overlapping {
		require.Zero(in.t, r.Code, r.Output())
	}
	return r.Code == 0
}

// mapWrongColumn deploys a source file that reads the event type from the payload, and then rolls it
// back. Only the first booking has that field, without which `ebb apply` would refuse the file.
func mapWrongColumn(in *installation) func() {
	const right, wrong = "type: name,", "type: $.name,"
	in.editFiles("sources/*", right, wrong)
	in.runBesideFaults("apply")
	in.stopServices(reader, connect, consumer, compensator)() // they would otherwise switch at an unknown time
	return func() {
		in.reach("published bookings", in.unpublished)
		in.editFiles("sources/*", wrong, right)
		in.runBesideFaults("apply")
	}
}

func addDestination(in *installation) func() {
	in.addFile("consumers/email.yaml")
	in.hotel.emails = in.runBesideFaults("apply")
	return nil
}

func addDestinationWhileFrozen(in *installation) func() {
	in.own.proxy.FreezeOpen()
	return addDestination(in)
}

// unchainVoucher makes the voucher independent of the payment. The dependency would prevent the payment's removal.
func unchainVoucher(in *installation) {
	in.editFiles("consumers/voucher.yaml", "after: payment\n", "")
}

// omitPaymentFile gives a watcher a deployment without the payment's file. Bookings must be charged all the same.
func omitPaymentFile(in *installation) func() {
	const file = "consumers/payment.yaml"
	in.ebb.StartCommand("apply", "--watch", "--partitions", strconv.Itoa(partitions))
	require.NoError(in.t, os.Remove(filepath.Join(in.dir, file)))
	in.reach("a report of the missing file", func() string {
		if slices.ContainsFunc(in.readStatus().Findings, func(f finding) bool { return f.Code == "file.missing" }) {
			return ""
		}
		return "status does not report it"
	})
	return func() {
		in.reach("delivered bookings", in.wrongAccounts)
		in.addFile(file)
	}
}

// omitOutcomes deploys a source file without its webhook, and rolls it back once some bookings have finished.
func omitOutcomes(in *installation) func() {
	in.editFiles("sources/*", "outcomes:\n  base_url: \"${env:API_URL}\"\n  url: /outcomes\n", "")
	require.Contains(in.t, in.runAndRecord("apply").Output(), "`outcomes`")
	in.awaitFinding("webhook.missing", "")
	in.stopServices(compensator)() // it would otherwise switch at an unknown time
	return func() {
		in.awaitCompletion(in.hotel.bookings[len(in.hotel.bookings)-1])
		in.addFile("sources/booking.yaml")
		in.runBesideFaults("apply")
	}
}

// removeSource removes the source while bookings are in progress, and adds it again once they have finished.
func removeSource(in *installation) func() {
	resumeConsumer := in.stopServices(consumer)
	in.hotel.takeBookings()
	last := in.hotel.bookings[len(in.hotel.bookings)-1]
	in.reach("published bookings", in.unpublished)
	in.runBesideFaults("source", "remove", "booking", "--force")
	in.stopServices(compensator)() // it would otherwise switch at an unknown time
	resumeConsumer()
	in.awaitCompletion(last)
	return func() { in.runBesideFaults("apply") }
}

// awaitCompletion waits until Ebb has completed a booking, whether or not the service has heard of that.
func (in *installation) awaitCompletion(b *booking) {
	in.reach("a completed booking", func() string {
		if strings.Contains(in.run("saga", "list", "--status", "completed", "--json").Stdout, b.reference) {
			return ""
		}
		return b.reference + " has not completed"
	})
}

// killDuringCall kills every service between the issue of a voucher and the API's response.
func killDuringCall(in *installation) func() {
	issued := make(chan struct{})
	killed := make(chan struct{})
	in.api.interruptNextVoucher(func() {
		close(issued)
		select {
		case <-killed:
		case <-in.t.Context().Done():
		}
	})
	return func() {
		defer close(killed)
		in.reach("a call in flight", func() string {
			select {
			case <-issued:
				return ""
			default:
				return "no voucher was issued"
			}
		})
		in.services.Kill()
	}
}

// expireAggregates makes Ebb delete every finished aggregate, which can then no longer be canceled.
func expireAggregates(in *installation) func() {
	return func() {
		in.reach("delivered bookings", in.wrongAccounts)
		for _, b := range in.hotel.bookings {
			b.final = true
		}
		in.reach("expired aggregates", func() string {
			// The shortest retention is a day, so this is the only fault that has to know Ebb's tables.
			in.own.cluster.Exec(in.own.database, "UPDATE ebb.sagas SET updated_at = updated_at - interval '100 days'",
				"UPDATE ebb.events SET created_at = created_at - interval '100 days'")
			in.ebb.Run(0, "admin", "retention")
			return in.run("saga", "list", "--json").Stdout
		})
	}
}

// eraseCustomer erases the guest of an open booking. Ebb could not refund it afterward.
func eraseCustomer(in *installation) func() {
	return func() {
		i := slices.IndexFunc(in.hotel.bookings, func(b *booking) bool { return !b.final })
		if i < 0 || !in.reach("delivered bookings", in.wrongAccounts) {
			return
		}
		b := in.hotel.bookings[i]
		b.final = true
		in.runBesideFaults("admin", "erase", "--customer", "guest-"+b.reference, "--yes", "--reason", "the guest asked")
	}
}
