package money

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/test/simulation/story"
)

// unservedCountry is the country for which the carrier sells no labels.
const unservedCountry = "AQ"

// KeyLifetime is how long the providers remember an idempotency key.
const KeyLifetime = 24 * time.Hour

// Account is what the providers hold for one order. They answer like those of examples/checkout/fakeapi, and also have
// the requests that the examples add.
type Account struct {
	order        int
	payments     []payment
	labels       []label
	reservations []reservation
	refunds      []refund
	// credited is the sum of the store credit that was granted, and fees that of the fees that were charged.
	credited, fees int64
	// hasReversal is set once a success has failed after all.
	hasReversal bool
	// replies holds the first reply for each idempotency key.
	replies map[string]Reply
}

type payment struct {
	ID     string `json:"id"`
	Status string `json:"status"`
	card   string
	// held is the part of the authorization that can still be captured.
	amount, held, captured, refunded int64
	wasAuthorized                    bool
}

type refund struct {
	ID      string `json:"id"`
	Status  string `json:"status"`
	payment string
	amount  int64
}

type label struct {
	ID      string `json:"id"`
	Status  string `json:"status"`
	country string
}

type reservation struct {
	ID     string `json:"id"`
	Status string `json:"status"`
}

// Request is a request to a provider.
type Request struct {
	Method, Path string
	// Key is the idempotency key. It is empty for a request that an operator makes by hand.
	Key string
	// KeyScope stands for the request's address and credential. The providers keep the keys of each apart.
	KeyScope string
	Time     time.Time
	Body     []byte
}

// requestBody has the fields of all requests.
type requestBody struct {
	Amount        *int64
	Final         *bool
	Card, Country string
	SKUs          []string
}

// Reply is a provider's response.
type Reply struct {
	Status int
	Body   []byte
	// newPayment is the ID of the payment that the request has created, if any.
	newPayment string
	// collection is the first segment of the request's path, if the reply is stored for a key.
	collection string
	// keyScope and keyExpires say to which requests a stored reply is repeated.
	keyScope   string
	keyExpires time.Time
}

func success(resource any) Reply {
	body, _ := json.Marshal(resource) // only strings
	return Reply{Status: http.StatusOK, Body: body}
}

func failure(status int, code string) Reply {
	return Reply{Status: status, Body: fmt.Appendf(nil, `{"error":%q}`, code)}
}

func refusal(code string) Reply { return failure(http.StatusUnprocessableEntity, code) }

var notFound = failure(http.StatusNotFound, "not_found")

// Clone returns a copy that shares nothing with a.
func (a *Account) Clone() *Account {
	clone := *a
	clone.payments = slices.Clone(a.payments)
	clone.refunds = slices.Clone(a.refunds)
	clone.labels = slices.Clone(a.labels)
	clone.reservations = slices.Clone(a.reservations)
	clone.replies = maps.Clone(a.replies)
	return &clone
}

// Process applies a request, unless the provider remembers its key. It then returns the first reply.
func (a *Account) Process(r Request) Reply {
	if r.Method == http.MethodGet || r.Key == "" {
		return a.route(r)
	}
	first, seen := a.replies[r.Key]
	isRemembered := seen && first.keyScope == r.KeyScope && r.Time.Before(first.keyExpires)
	if !isRemembered {
		reply := a.route(r)
		reply.keyScope = r.KeyScope
		reply.keyExpires = r.Time.Add(KeyLifetime)
		reply.collection, _, _ = strings.Cut(strings.TrimPrefix(r.Path, "/"), "/")
		a.replies[r.Key] = reply
	}
	return a.replies[r.Key]
}

// route applies a request whose path has the form /COLLECTION or /COLLECTION/ID/VERB. A poll has no verb.
func (a *Account) route(r Request) Reply {
	var body requestBody
	if len(r.Body) > 0 {
		if err := json.Unmarshal(r.Body, &body); err != nil {
			return failure(http.StatusBadRequest, "invalid_request")
		}
	}
	collection, rest, _ := strings.Cut(strings.TrimPrefix(r.Path, "/"), "/")
	id, verb, _ := strings.Cut(rest, "/")
	switch {
	case collection == "payments" && id == "" && body.Amount != nil:
		return a.createPayment(*body.Amount, body.Card)
	case collection == "payments":
		return a.updatePayment(id, verb, body)
	case collection == "refunds" && a.refundWith(id) != nil:
		return success(a.refundWith(id))
	case collection == "credits" && body.Amount != nil:
		a.credited += *body.Amount
		return success(map[string]string{"status": "granted"})
	case collection == "fees" && body.Amount != nil:
		a.fees += *body.Amount
		return success(map[string]string{"status": "charged"})
	case collection == "emails":
		return success(map[string]string{"status": "sent"})
	case collection == "labels" && id == "":
		return a.buyLabel(body.Country)
	case collection == "labels" && verb == "void":
		return a.voidLabel(id)
	case collection == "reservations" && id == "":
		a.reservations = append(a.reservations, reservation{ID: a.newID("res", len(a.reservations)), Status: "reserved"})
		return success(a.reservations[len(a.reservations)-1])
	case collection == "reservations":
		return a.updateReservation(id, verb, body)
	}
	return notFound
}

// newID returns an ID that does not depend on other orders, so that shrinking does not change it.
func (a *Account) newID(prefix string, earlier int) string {
	return fmt.Sprintf("%s_%d_%d", prefix, a.order, earlier+1)
}

func (a *Account) createPayment(amount int64, card string) Reply {
	if card == story.DeclinedCard {
		return failure(http.StatusPaymentRequired, "card_declined")
	}
	p := payment{ID: a.newID("pay", len(a.payments)), Status: "requires_action", card: card, amount: amount}
	if card != story.SecureCard {
		p.authorize()
	}
	a.payments = append(a.payments, p)
	reply := success(p)
	reply.newPayment = p.ID
	return reply
}

func (p *payment) authorize() {
	p.Status = "authorized"
	p.held = p.amount
	p.wasAuthorized = true
}

// end gives a payment a status in which nothing more can be captured.
func (p *payment) end(status string) {
	p.Status = status
	p.held = 0
}

// payment returns the payment with an ID, or nil.
func (a *Account) payment(id string) *payment {
	i := slices.IndexFunc(a.payments, func(p payment) bool { return p.ID == id })
	if i < 0 || id == "" { // a lost payment has no ID
		return nil
	}
	return &a.payments[i]
}

func (a *Account) updatePayment(id, verb string, body requestBody) Reply {
	p := a.payment(id)
	if p == nil {
		return notFound
	}
	switch verb {
	case "":
		return success(p)
	case "cancel":
		return p.cancel()
	case "capture":
		return p.capture(body)
	case "release":
		if p.Status != "expired" {
			p.end("released")
		}
		return success(p)
	case "refunds":
		if p.card == story.ClosingCard && p.captured > 0 {
			return refusal("card_closed")
		}
		return a.refund(p, body.Amount)
	}
	return notFound
}

// cancel stops an unfinished payment or voids an authorization. It is safe to repeat.
func (p *payment) cancel() Reply {
	switch {
	case p.captured > p.refunded:
		return refusal("already_captured")
	case p.captured > 0:
		p.held = 0
		return refusal("already_refunded")
	case p.Status != "declined" && p.Status != "expired":
		p.end("canceled")
	}
	return success(p)
}

// capture takes the requested amount, which defaults to all that is held. It releases the rest, unless final is false.
func (p *payment) capture(body requestBody) Reply {
	if p.held > 0 && p.card == story.ExpiringCard {
		p.end("expired")
	}
	amount := p.held
	if body.Amount != nil {
		amount = *body.Amount
	}
	switch {
	case p.held == 0:
		return refusal("payment_" + p.Status)
	case amount > p.held:
		return refusal("amount_too_large")
	}
	p.Status = "captured"
	p.captured += amount
	p.held -= amount
	if body.Final == nil || *body.Final {
		p.held = 0
	}
	return success(p)
}

// refund returns the requested amount, which defaults to all that is left.
func (a *Account) refund(p *payment, requested *int64) Reply {
	left := p.captured - p.refunded
	amount := left
	if requested != nil {
		amount = *requested
	}
	switch {
	case p.captured == 0:
		return refusal("not_captured")
	case left == 0:
		return refusal("already_refunded")
	case amount > left:
		return refusal("amount_too_large")
	}
	p.refunded += amount
	r := refund{ID: a.newID("refund", len(a.refunds)), Status: "refunded", payment: p.ID, amount: amount}
	a.refunds = append(a.refunds, r)
	return success(r)
}

func (a *Account) buyLabel(country string) Reply {
	if country == unservedCountry {
		return refusal("country_not_served")
	}
	l := label{ID: a.newID("label", len(a.labels)), Status: "purchased", country: country}
	a.labels = append(a.labels, l)
	return success(l)
}

func (a *Account) voidLabel(id string) Reply {
	i := slices.IndexFunc(a.labels, func(l label) bool { return l.ID == id })
	switch {
	case i < 0:
		return notFound
	case a.labels[i].Status == "used":
		return refusal("already_used")
	}
	a.labels[i].Status = "voided"
	return success(a.labels[i])
}

func (a *Account) updateReservation(id, verb string, body requestBody) Reply {
	i := slices.IndexFunc(a.reservations, func(r reservation) bool { return r.ID == id })
	if i < 0 {
		return notFound
	}
	r := &a.reservations[i]
	switch {
	case verb == "confirm" && r.Status == "released":
		return refusal("reservation_expired")
	case verb == "confirm":
		r.Status = "confirmed"
	case verb != "release":
		return notFound
	case r.Status == "confirmed":
		return refusal("already_confirmed")
	case len(body.SKUs) > 0: // the items that have shipped stay taken
		return success(reservation{ID: r.ID, Status: "released"})
	default:
		r.Status = "released"
	}
	return success(r)
}

// Authenticate ends 3-D Secure for the latest payment that awaits it. It returns the payment's ID, or "" if there is none.
func (a *Account) Authenticate(passes bool) string {
	for i := range slices.Backward(a.payments) {
		p := &a.payments[i]
		if p.Status != "requires_action" {
			continue
		}
		if passes {
			p.authorize()
		} else {
			p.end("declined")
		}
		return p.ID
	}
	return ""
}

// Renew makes the expiring and closing cards work, and reports whether there were any.
func (a *Account) Renew() (renewed bool) {
	for i := range a.payments {
		p := &a.payments[i]
		if p.card != story.ExpiringCard && p.card != story.ClosingCard {
			continue
		}
		p.card = ""
		renewed = true
	}
	return renewed
}
