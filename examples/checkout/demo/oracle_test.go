package main

import (
	"fmt"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"example.com/invoicing/checkout/fakeapi"
	"example.com/invoicing/checkout/shop"
)

// The oracle judges an order by what the shop wrote to its outbox and what the providers hold. From
// Ebb, it takes only whether the order needs action.

// outboxRow holds the fields of all event types.
type outboxRow struct {
	Type      string
	AttemptID string
	ReturnID  string
	CardToken string
	Country   string
	Total     int64
	Amount    int64
}

func (in *installation) outboxRows(t *testing.T, orderID string) []outboxRow {
	t.Helper()
	const query = `SELECT payload || jsonb_build_object('type', event_type) FROM shop.outbox WHERE order_id = $1 ORDER BY id`
	rows, _ := in.db.Query(t.Context(), query, orderID) // CollectRows returns the error
	events, err := pgx.CollectRows(rows, pgx.RowTo[outboxRow])
	require.NoError(t, err)
	return events
}

// intent is what the shop meant by an order's rows, some of which are duplicates.
type intent struct {
	attempts []string
	latest   outboxRow // the order.placed of the last attempt
	canceled bool      // whether the last attempt was canceled
	shipped  bool
	returned int64 // in cents
}

func intentOf(rows []outboxRow) intent {
	var i intent
	seen := map[outboxRow]bool{}
	for _, row := range rows {
		if seen[row] {
			continue
		}
		seen[row] = true
		switch row.Type {
		case "order.placed":
			i.attempts = append(i.attempts, row.AttemptID)
			i.latest = row
			i.canceled = false
		case "order.canceled":
			i.canceled = true
		case "order.shipped":
			i.shipped = true
		case "item.returned":
			i.returned += row.Amount
		}
	}
	return i
}

// holdings is what remains in effect at the providers. Amounts are in cents.
type holdings struct {
	Reservations int
	Labels       int
	Challenges   int // payments that the customer can still complete
	Authorized   int64
	Captured     int64
	Refunded     int64
}

func holdingsOf(account fakeapi.Account) holdings {
	var h holdings
	for _, reservation := range account.Reservations {
		if reservation.Status == "reserved" {
			h.Reservations++
		}
	}
	for _, label := range account.Labels {
		if label.Status == "purchased" {
			h.Labels++
		}
	}
	for _, payment := range account.Payments {
		switch payment.Status {
		case "requires_action":
			h.Challenges++
		case "authorized":
			h.Authorized += payment.Amount
		case "captured":
			h.Captured += payment.Amount
		}
		h.Refunded += payment.Refunded
	}
	return h
}

// An ending is a state in which an order may come to rest.
type ending struct {
	holdings    holdings
	needsAction bool
	statuses    []shop.Status // what the shop may call it
}

// endings returns the right endings of an order. card is the card of its last attempt, as the
// provider now treats it.
func (i intent) endings(card string) []ending {
	total := i.latest.Total
	closed := ending{statuses: []shop.Status{shop.Rejected, shop.Expired, shop.Canceled}}
	ready := ending{holdings: holdings{Reservations: 1, Labels: 1, Authorized: total}, statuses: []shop.Status{shop.Confirmed}}
	sold := ending{holdings: holdings{Reservations: 1, Labels: 1, Captured: total, Refunded: i.returned}, statuses: []shop.Status{shop.Paid}}
	switch {
	case i.shipped && card == fakeapi.CardExpiring:
		return []ending{{holdings: holdings{Reservations: 1, Labels: 1}, needsAction: true, statuses: []shop.Status{shop.Unpaid}}}
	case i.shipped && card == fakeapi.CardClosing && i.returned > 0:
		sold.holdings.Refunded = 0
		sold.needsAction = true
		return []ending{sold}
	case i.shipped:
		return []ending{sold}
	case i.canceled, card == cardDeclined, i.latest.Country == fakeapi.UnservedCountry:
		return []ending{closed}
	case card == fakeapi.Card3DSecure: // the customer may have paid just before or after the timeout
		return []ending{ready, closed}
	}
	return []ending{ready}
}

// judge returns the ending that an order has reached, or an error if it has ended wrong. Ebb must be idle.
func judge(i intent, account fakeapi.Account, needsAction bool) (ending, error) {
	if len(account.Reservations) > len(i.attempts) {
		return ending{}, fmt.Errorf("%d attempts made %d reservations", len(i.attempts), len(account.Reservations))
	}
	payments := map[string]fakeapi.Payment{} // by attempt ID
	for _, payment := range account.Payments {
		attemptID := payment.Description
		if _, twice := payments[attemptID]; twice {
			return ending{}, fmt.Errorf("attempt %s made two payments", attemptID)
		}
		payments[attemptID] = payment
		holdsMoney := payment.Status == "authorized" || payment.Status == "captured"
		if holdsMoney && attemptID != i.latest.AttemptID {
			return ending{}, fmt.Errorf("attempt %s was replaced, but its payment is %s", attemptID, payment.Status)
		}
	}
	payment, tried := payments[i.latest.AttemptID]
	if !tried && !i.canceled && i.latest.Total > 0 {
		return ending{}, fmt.Errorf("the card of attempt %s was never tried", i.latest.AttemptID)
	}
	held := holdingsOf(account)
	endings := i.endings(payment.Card)
	for _, e := range endings {
		if e.holdings == held && e.needsAction == needsAction {
			return e, nil
		}
	}
	return ending{}, fmt.Errorf("the providers hold %+v and needsAction is %t; want one of %+v", held, needsAction, endings)
}

// requireRightEndings waits until Ebb is idle, and then checks every order at the providers and in
// the shop. It returns the orders that need action.
func (in *installation) requireRightEndings(t *testing.T, orders []string) (needAction []string) {
	t.Helper()
	needAction = in.awaitIdle(t)
	require.Subset(t, orders, needAction)
	endings := map[string]ending{}
	for _, id := range orders {
		e, err := judge(intentOf(in.outboxRows(t, id)), in.apis.Account(id), slices.Contains(needAction, id))
		if err != nil {
			t.Errorf("%s: %v\n%s", id, err, in.explain(t, id))
		}
		endings[id] = e
	}
	if t.Failed() {
		t.FailNow()
	}
	// Outcomes may still be on their way.
	for _, id := range orders {
		err := poll(t.Context(), func() error { return in.checkShop(t, id, endings[id]) })
		if err != nil {
			t.Fatalf("%s: %v\n%s", id, err, in.explain(t, id))
		}
	}
	return needAction
}

// checkShop returns an error unless the shop has learned how an order ended.
func (in *installation) checkShop(t *testing.T, orderID string, e ending) error {
	t.Helper()
	order, err := in.order(t.Context(), orderID)
	if err != nil {
		return err
	}
	var refunded int64
	for _, item := range order.Items {
		if item.Refund == shop.Done {
			refunded += item.Price
		}
	}
	isOpen := order.RedirectURL != "" || order.Cancellation == shop.Requested
	if isOpen || !slices.Contains(e.statuses, order.Status) || refunded != e.holdings.Refunded {
		return fmt.Errorf("the shop has %+v, but the order has ended as %+v", order, e)
	}
	return nil
}

// The oracle is evidence only if it fails for files that get an order wrong.
func TestOracle_DetectsWrongFiles(t *testing.T) {
	t.Parallel()
	in := startInstallation(t, stackConfig{},
		edit{"sources/order.yaml", "order.placed: $.attemptId", "order.placed: id"},
		edit{"sources/order.yaml", "order.canceled: $.attemptId", "order.canceled: id"},
		edit{"sources/order.yaml", "item.returned: $.returnId", "item.returned: id"},
		edit{"consumers/capture.yaml", "on_rejected: park", "on_rejected: compensate"},
	)
	in.awaitIngestion(t)
	wrong := map[string][]step{
		"charged-again": {
			{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
			{"cancel", cancel, "canceled"},
			{"repeat order.placed", repeat("order.placed"), "canceled"},
		},
		"second-card-canceled": {
			{"place", place(fakeapi.Card3DSecure, "DE"), "awaiting_payment"},
			{"try another card", tryCard(fakeapi.CardValid), "confirmed"},
			{"repeat order.canceled", repeat("order.canceled"), "canceled"},
		},
		"refunded-twice": {
			{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
			{"ship", ship, "paid"},
			{"return the mug twice", inOrder(returnItem("mug"), repeat("item.returned")), "paid, mug refund done"},
		},
		"shipped-unpaid": {
			{"place", place(fakeapi.CardExpiring, "DE"), "confirmed"},
			{"ship", ship, "written_off"},
		},
	}
	for id, steps := range wrong {
		in.playSteps(t, id, steps...)
	}

	require.Empty(t, in.awaitIdle(t))
	for id := range wrong {
		_, err := judge(intentOf(in.outboxRows(t, id)), in.apis.Account(id), false)
		require.Error(t, err, id)
		t.Logf("%s: %v", id, err)
	}
	in.requireRightEndings(t, []string{"probe-1"})
}
