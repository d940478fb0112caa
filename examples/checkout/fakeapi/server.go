// Package fakeapi stands in for a stock, a payment and a shipping provider. It knows nothing of Ebb
// or the shop, and records every change and every refusal in a ledger.
package fakeapi

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
)

// Config describes the providers.
type Config struct {
	// Stock is the number of each SKU in the warehouse.
	Stock map[string]int
	// CannotAbort makes the payment API refuse to cancel a payment that awaits 3-D Secure.
	CannotAbort bool
	// WebhookURL receives {"paymentId": ID} whenever a payment is created or 3-D Secure ends. If it is
	// empty, no webhooks are sent.
	WebhookURL string
}

// Server serves the three APIs under /stock, /psp (payments) and /shipping.
type Server struct {
	mux         *http.ServeMux
	cannotAbort bool
	webhooks    *webhookSender

	mu           sync.Mutex
	ledger       map[string][]string // by reference
	replies      map[string]storedReply
	lastID       int
	available    map[string]int // by SKU
	reservations map[string]*Reservation
	payments     map[string]*Payment
	labels       map[string]*Label
}

// New returns a server with an empty ledger. The caller must close it.
func New(cfg Config) *Server {
	s := &Server{
		mux:          http.NewServeMux(),
		cannotAbort:  cfg.CannotAbort,
		webhooks:     newWebhookSender(cfg.WebhookURL),
		ledger:       map[string][]string{},
		replies:      map[string]storedReply{},
		available:    maps.Clone(cfg.Stock),
		reservations: map[string]*Reservation{},
		payments:     map[string]*Payment{},
		labels:       map[string]*Label{},
	}
	s.handle("POST /stock/reservations", s.idempotent(s.reserve))
	s.handle("POST /stock/reservations/{id}/release", s.idempotent(s.release))
	s.handle("POST /shipping/labels", s.idempotent(s.buyLabel))
	s.handle("POST /shipping/labels/{id}/void", s.idempotent(s.voidLabel))
	s.handle("POST /psp/payments", s.idempotent(s.createPayment))
	s.handle("GET /psp/payments/{id}", s.withPayment(getPayment))
	s.handle("POST /psp/payments/{id}/cancel", s.idempotent(s.withPayment(s.cancelPayment)))
	s.handle("POST /psp/payments/{id}/capture", s.idempotent(s.withPayment(s.capturePayment)))
	s.handle("POST /psp/payments/{id}/refunds", s.idempotent(s.withPayment(s.refundPayment)))
	s.handle("POST /psp/3ds/{id}", s.withPayment(s.passChallenge))
	s.handle("POST /psp/3ds/{id}/fail", s.withPayment(s.failChallenge))
	return s
}

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mux.ServeHTTP(w, r)
}

// Close stops sending webhooks.
func (s *Server) Close() {
	s.webhooks.close()
}

// Ledger returns what the APIs did or refused to do for a reference, oldest first.
func (s *Server) Ledger(reference string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ledger[reference])
}

// Account is the current state of everything that the APIs have created for a reference. Its lists
// are in no particular order.
type Account struct {
	Reservations []Reservation
	Payments     []Payment
	Labels       []Label
}

// Account returns the account of a reference.
func (s *Server) Account(reference string) Account {
	s.mu.Lock()
	defer s.mu.Unlock()
	var account Account
	for _, res := range s.reservations {
		if res.Reference == reference {
			account.Reservations = append(account.Reservations, *res)
		}
	}
	for _, p := range s.payments {
		if p.Reference == reference {
			account.Payments = append(account.Payments, *p)
		}
	}
	for _, l := range s.labels {
		if l.Reference == reference {
			account.Labels = append(account.Labels, *l)
		}
	}
	return account
}

func (s *Server) record(reference, entry string) {
	s.ledger[reference] = append(s.ledger[reference], entry)
}

// refuse records a refusal and returns its reply.
func (s *Server) refuse(reference string, status int, code string) reply {
	s.record(reference, "refused: "+code)
	return failure(status, code)
}

func (s *Server) newID(prefix string) string {
	s.lastID++
	return fmt.Sprintf("%s_%d", prefix, s.lastID)
}

// An operation handles a request while the server is locked.
type operation func(r *http.Request, body []byte) reply

type reply struct {
	status int
	body   []byte
}

func success(resource any) reply {
	body, err := json.Marshal(resource)
	if err != nil {
		return failure(http.StatusInternalServerError, "internal")
	}
	return reply{http.StatusOK, body}
}

func failure(status int, code string) reply {
	return reply{status, fmt.Appendf(nil, `{"error":%q}`, code)}
}

var (
	invalid  = failure(http.StatusBadRequest, "invalid_request")
	notFound = failure(http.StatusNotFound, "not_found")
)

func (s *Server) handle(pattern string, op operation) {
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		s.mu.Lock()
		reply := op(r, body)
		s.mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(reply.status)
		_, _ = w.Write(reply.body) // fails only if the client has gone
	})
}

type storedReply struct {
	request string
	reply   reply
}

// idempotent runs op once for each Idempotency-Key, and answers retries with the first reply.
func (s *Server) idempotent(op operation) operation {
	return func(r *http.Request, body []byte) reply {
		key := r.Header.Get("Idempotency-Key")
		if key == "" {
			return failure(http.StatusBadRequest, "idempotency_key_required")
		}
		request := r.URL.Path + " " + string(body)
		stored, seen := s.replies[key]
		if !seen {
			stored = storedReply{request, op(r, body)}
			s.replies[key] = stored
		}
		if stored.request != request {
			return failure(http.StatusConflict, "idempotency_key_reused")
		}
		return stored.reply
	}
}
