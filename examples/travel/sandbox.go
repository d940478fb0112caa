package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A sandbox stands in for the SDKs of an airline, a hotel chain, a bank and a mail service. It keeps
// their records in memory. The zero value is ready to use, and is safe for concurrent use.
//
// The flight or hotel "sold-out" cannot be booked. The hotel "no-response" is booked, but its
// response is lost. The card "no-funds" is declined, and a payment with the card "needs-approval"
// waits for Approve. The first request for the flight "busy" exceeds a rate limit.
type sandbox struct {
	mu      sync.Mutex
	records []record
	// effects counts the requests that have added or changed a record.
	effects int
	// throttled is set once a request has exceeded the rate limit.
	throttled atomic.Bool
}

// A record is a seat, a room, a payment or an email.
type record struct {
	ID     string
	Status status
	Detail string
	// Cents is the amount of a payment.
	Cents int64
	// Key is the idempotency key or reference of the request, and CancelKey that of its cancellation.
	Key, CancelKey string
}

type status string

const (
	confirmed status = "confirmed"
	waiting   status = "waiting"
	declined  status = "declined"
	expired   status = "expired"
	canceled  status = "canceled"
)

var (
	errSoldOut    = errors.New("sold out")
	errBadAddress = errors.New("bad address")
	errNoRecord   = errors.New("no such record")
)

// A rateLimitError is a 429. The request had no effect, and may be repeated after Wait.
type rateLimitError struct{ Wait time.Duration }

func (rateLimitError) Error() string { return "too many requests" }

// BookSeat books a seat and returns its ID. It books only one for each key.
func (s *sandbox) BookSeat(_ context.Context, key, flight string) (string, error) {
	if flight == "sold-out" {
		return "", errSoldOut
	}
	if flight == "busy" && !s.throttled.Load() {
		s.throttled.Store(true)
		return "", rateLimitError{Wait: 5 * time.Second}
	}
	return s.addOnce("seat", record{Status: confirmed, Key: key, Detail: flight}).ID, nil
}

// BookRoom books a room and returns its ID. It stores the reference, but books another room if a
// request is repeated.
func (s *sandbox) BookRoom(_ context.Context, reference, hotel string) (string, error) {
	if hotel == "sold-out" {
		return "", errSoldOut
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	booked := s.add("room", record{Status: confirmed, Key: reference, Detail: hotel})
	if hotel == "no-response" {
		return "", errors.New("connection reset")
	}
	return booked.ID, nil
}

// FindRoom returns the ID of the room with a reference, or errNoRecord.
func (s *sandbox) FindRoom(_ context.Context, reference string) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.indexOfKey(reference)
	if i < 0 {
		return "", errNoRecord
	}
	return s.records[i].ID, nil
}

// Charge starts a payment. It starts only one for each key.
func (s *sandbox) Charge(_ context.Context, key, card string, cents int64) (record, error) {
	if cents <= 0 {
		return record{}, errors.New("the amount must be positive")
	}
	r := record{Status: confirmed, Key: key, Detail: fmt.Sprintf("%d cents", cents), Cents: cents}
	switch card {
	case "no-funds":
		r.Status = declined
	case "needs-approval":
		r.Status = waiting
	}
	return s.addOnce("payment", r), nil
}

// SendEmail sends the confirmation of a seat. It sends only one for each key.
func (s *sandbox) SendEmail(_ context.Context, key, to, seat string) error {
	if !strings.Contains(to, "@") {
		return errBadAddress
	}
	s.addOnce("email", record{Status: confirmed, Key: key, Detail: seat + " to " + to})
	return nil
}

// Get returns a record, or errNoRecord.
func (s *sandbox) Get(_ context.Context, id string) (record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.indexOfID(id)
	if i < 0 {
		return record{}, errNoRecord
	}
	return s.records[i], nil
}

// Approve completes a waiting payment, as its customer would.
func (s *sandbox) Approve(id string) error { return s.changeStatus(id, waiting, confirmed) }

// Expire stops a payment if it is still waiting.
func (s *sandbox) Expire(_ context.Context, id string) error {
	return s.changeStatus(id, waiting, expired)
}

// CancelSeat releases a seat. It acts only once for each key.
func (s *sandbox) CancelSeat(_ context.Context, key, id string) error { return s.cancelOnce(key, id) }

// Refund refunds a payment, and returns the ID and the amount of the refund. It acts only once for each key.
func (s *sandbox) Refund(ctx context.Context, key, id string) (refundID string, cents int64, err error) {
	if err := s.cancelOnce(key, id); err != nil {
		return "", 0, err
	}
	paid, err := s.Get(ctx, id)
	return "refund-of-" + id, paid.Cents, err
}

// CancelRoom releases a room. Repeating it has no effect.
func (s *sandbox) CancelRoom(_ context.Context, id string) error {
	return s.changeStatus(id, confirmed, canceled)
}

// Records returns all records, oldest first.
func (s *sandbox) Records() []record {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.records)
}

// Effects returns the number of requests that have had an effect.
func (s *sandbox) Effects() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.effects
}

// changeStatus changes the status of a record. It leaves the record alone unless it has the old status.
func (s *sandbox) changeStatus(id string, oldStatus, newStatus status) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.indexOfID(id)
	if i < 0 {
		return errNoRecord
	}
	if s.records[i].Status == oldStatus {
		s.records[i].Status = newStatus
		s.effects++
	}
	return nil
}

// cancelOnce cancels a confirmed record. It accepts a repeated request only if that has the same key.
func (s *sandbox) cancelOnce(key, id string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := s.indexOfID(id)
	if i < 0 {
		return errNoRecord
	}
	r := &s.records[i]
	if r.Status == canceled && r.CancelKey == key {
		return nil
	}
	if r.Status != confirmed {
		return fmt.Errorf("%s is %s", id, r.Status)
	}
	r.Status = canceled
	r.CancelKey = key
	s.effects++
	return nil
}

// addOnce adds a record, or returns the one that already has its key.
func (s *sandbox) addOnce(kind string, r record) record {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := s.indexOfKey(r.Key); i >= 0 {
		return s.records[i]
	}
	return s.add(kind, r)
}

// add adds a record under a new ID. s.mu must be held.
func (s *sandbox) add(kind string, r record) record {
	r.ID = fmt.Sprintf("%s-%d", kind, len(s.records)+1)
	s.records = append(s.records, r)
	s.effects++
	return r
}

func (s *sandbox) indexOfID(id string) int {
	return slices.IndexFunc(s.records, func(r record) bool { return r.ID == id })
}

func (s *sandbox) indexOfKey(key string) int {
	return slices.IndexFunc(s.records, func(r record) bool { return r.Key == key })
}
