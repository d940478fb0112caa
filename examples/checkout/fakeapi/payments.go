package fakeapi

import (
	"encoding/json"
	"fmt"
	"net/http"
)

// The card tokens that the payment API accepts. It declines all others.
const (
	CardValid    = "tok_valid"
	Card3DSecure = "tok_3ds"      // the customer must post to the payment's redirectUrl
	CardExpiring = "tok_expiring" // the authorization expires before it is captured, and has no webhooks
	CardClosing  = "tok_closing"  // the card is closed after the capture, so refunds are refused
)

// A Payment goes from requires_action to authorized to captured. Until it is captured, it can
// become declined, canceled or expired. Amounts are in cents.
type Payment struct {
	ID          string `json:"id"`
	Status      string `json:"status"`
	Reference   string `json:"reference"`
	Amount      int64  `json:"amount"`
	Currency    string `json:"currency"`
	Card        string `json:"card"`
	Description string `json:"description,omitempty"`
	RedirectURL string `json:"redirectUrl,omitempty"`
	Refunded    int64  `json:"refunded"`
}

func (s *Server) createPayment(r *http.Request, body []byte) reply {
	var p Payment
	if err := json.Unmarshal(body, &p); err != nil {
		return invalid
	}
	if p.Amount <= 0 {
		return invalid
	}
	p.ID = s.newID("pay")
	s.payments[p.ID] = &p
	switch p.Card {
	case CardValid, CardExpiring, CardClosing:
		s.authorize(&p)
	case Card3DSecure:
		p.Status = "requires_action"
		p.RedirectURL = "http://" + r.Host + "/psp/3ds/" + p.ID
		s.record(p.Reference, "3-D Secure started")
	default:
		p.Status = "declined"
		return s.refuse(p.Reference, http.StatusPaymentRequired, "card_declined")
	}
	if p.Card != CardExpiring { // a late webhook would reveal the expiry, and open a conflict
		s.webhooks.send(p.ID)
	}
	return success(p)
}

func (s *Server) authorize(p *Payment) {
	p.Status = "authorized"
	p.RedirectURL = ""
	s.record(p.Reference, "authorized "+formatCents(p.Amount))
}

// withPayment passes op the payment that the URL names.
func (s *Server) withPayment(op func(p *Payment, body []byte) reply) operation {
	return func(r *http.Request, body []byte) reply {
		p, ok := s.payments[r.PathValue("id")]
		if !ok {
			return notFound
		}
		return op(p, body)
	}
}

func getPayment(p *Payment, _ []byte) reply {
	return success(p)
}

func (s *Server) passChallenge(p *Payment, _ []byte) reply {
	if p.Status != "requires_action" {
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "payment_"+p.Status)
	}
	s.authorize(p)
	s.webhooks.send(p.ID)
	return success(p)
}

func (s *Server) failChallenge(p *Payment, _ []byte) reply {
	if p.Status != "requires_action" {
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "payment_"+p.Status)
	}
	p.Status = "declined"
	s.record(p.Reference, "3-D Secure failed")
	s.webhooks.send(p.ID)
	return success(p)
}

// ExpireChallenges expires all payments that await 3-D Secure, as a provider does after a while.
func (s *Server) ExpireChallenges() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.payments {
		if p.Status == "requires_action" {
			p.Status = "expired"
			s.record(p.Reference, "3-D Secure expired")
			s.webhooks.send(p.ID)
		}
	}
}

// RenewCard makes the provider accept the captures and refunds of a reference that it would refuse
// because of CardExpiring or CardClosing. It stands for a call to the provider's support.
func (s *Server) RenewCard(reference string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.payments {
		isFaulty := p.Card == CardExpiring || p.Card == CardClosing
		if p.Reference != reference || !isFaulty {
			continue
		}
		p.Card = CardValid
		if p.Status == "expired" {
			p.Status = "authorized"
		}
		s.record(reference, "card renewed")
	}
}

// cancelPayment stops an unfinished payment or voids an authorization. It is safe to repeat.
func (s *Server) cancelPayment(p *Payment, _ []byte) reply {
	switch {
	case p.Status == "requires_action" && s.cannotAbort:
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "cannot_abort")
	case p.Status == "requires_action":
		p.Status = "canceled"
		s.record(p.Reference, "payment aborted")
	case p.Status == "authorized":
		p.Status = "canceled"
		s.record(p.Reference, "authorization voided")
	case p.Refunded == p.Amount:
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "already_refunded")
	case p.Status == "captured":
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "already_captured")
	}
	return success(p)
}

func (s *Server) capturePayment(p *Payment, _ []byte) reply {
	if p.Status == "authorized" && p.Card == CardExpiring {
		p.Status = "expired"
	}
	if p.Status != "authorized" {
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "payment_"+p.Status)
	}
	p.Status = "captured"
	s.record(p.Reference, "captured "+formatCents(p.Amount))
	return success(p)
}

// refundPayment refunds the requested amount, which defaults to all that is left.
func (s *Server) refundPayment(p *Payment, body []byte) reply {
	left := p.Amount - p.Refunded
	refund := struct {
		Amount int64 `json:"amount"`
	}{Amount: left}
	if err := json.Unmarshal(body, &refund); err != nil {
		return invalid
	}
	switch {
	case p.Status != "captured":
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "not_captured")
	case p.Card == CardClosing:
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "card_closed")
	case left == 0:
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "already_refunded")
	case refund.Amount > left:
		return s.refuse(p.Reference, http.StatusUnprocessableEntity, "amount_too_large")
	case refund.Amount <= 0:
		return invalid
	}
	p.Refunded += refund.Amount
	s.record(p.Reference, "refunded "+formatCents(refund.Amount))
	return success(map[string]any{"id": s.newID("refund"), "status": "refunded", "amount": refund.Amount})
}

func formatCents(cents int64) string {
	return fmt.Sprintf("%d.%02d", cents/100, cents%100)
}
