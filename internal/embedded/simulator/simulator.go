package simulator

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"
)

// Config configures [Open].
type Config struct {
	// LedgerPath is the path of the ledger file, which is created if it does not exist.
	LedgerPath string
	// NoSync skips the fsync before each response. The ledger then survives a process crash, but
	// not a power failure.
	NoSync bool
	// Settings overrides [DefaultSettings].
	Settings Settings
	// Logger receives ledger errors. If it is nil, they are discarded.
	Logger *slog.Logger
}

// Simulator is a set of simulated destinations. It is safe for concurrent use.
type Simulator struct {
	logger *slog.Logger
	ledger *ledger
	script script
	closed context.Context // canceled to abort hanging calls
	close  context.CancelFunc

	mu       sync.Mutex // held across a state change and its ledger write
	settings Settings
	changed  chan struct{} // closed when the settings change
	state    state
	inFlight map[string][]byte // request hash by responseID
}

// Open returns a simulator that resumes from the ledger at cfg.LedgerPath.
func Open(cfg Config) (*Simulator, error) {
	if err := cfg.Settings.validate(); err != nil {
		return nil, fmt.Errorf("simulator: %w", err)
	}
	s := &Simulator{
		logger: cfg.Logger, settings: DefaultSettings().merged(cfg.Settings), state: newState(), inFlight: map[string][]byte{},
		changed: make(chan struct{}),
	}
	if s.logger == nil {
		s.logger = slog.New(slog.DiscardHandler)
	}
	var err error
	s.ledger, err = openLedger(cfg.LedgerPath, !cfg.NoSync, s.state.apply)
	if err != nil {
		return nil, fmt.Errorf("simulator: ledger %s: %w", cfg.LedgerPath, err)
	}
	s.closed, s.close = context.WithCancel(context.Background())
	return s, nil
}

// Close aborts hanging calls and closes the ledger.
func (s *Simulator) Close() error {
	s.close()
	return s.ledger.f.Close()
}

// Err returns the ledger error that prevents further calls from being processed, or nil.
func (s *Simulator) Err() error { return s.ledger.failed() }

// Settings returns the current settings.
func (s *Simulator) Settings() Settings {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings
}

// ChangeSettings applies a change and returns all settings.
func (s *Simulator) ChangeSettings(change Settings) (Settings, error) {
	if err := change.validate(); err != nil {
		return Settings{}, fmt.Errorf("simulator: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settings = s.settings.merged(change)
	close(s.changed)
	s.changed = make(chan struct{})
	return s.settings, nil
}

// Stats holds the ledger's totals.
type Stats struct {
	Calls   int `json:"calls"`
	Effects int `json:"effects"`
}

// Stats returns the ledger's totals.
func (s *Simulator) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return Stats{int(s.state.calls), len(s.state.effects)}
}

// Filter selects calls and effects. An empty field matches everything.
type Filter struct {
	Aggregate   string
	Destination string
	Direction   Direction
	// Latest limits the result to this many of the latest effects. Zero means no limit.
	Latest int
}

func (f Filter) matches(aggregate, destination string, direction Direction) bool {
	return (f.Aggregate == "" || f.Aggregate == aggregate) && (f.Destination == "" || f.Destination == destination) &&
		(f.Direction == "" || f.Direction == direction)
}

// Effects returns the selected effects in order.
func (s *Simulator) Effects(f Filter) []Effect {
	s.mu.Lock()
	effects := s.state.effects // its elements never change
	s.mu.Unlock()
	var out []Effect
	for _, e := range slices.Backward(effects) {
		if f.matches(e.Aggregate, e.Destination, e.Direction) {
			out = append(out, e)
			if len(out) == f.Latest {
				break
			}
		}
	}
	slices.Reverse(out)
	return out
}

// Calls returns the selected calls in the order of arrival.
func (s *Simulator) Calls(f Filter) ([]Call, error) { return s.ledger.calls(f) }

// startCall writes a call to the ledger.
func (s *Simulator) startCall(c *Call) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.startCall(c)
	_, err := s.ledger.append(line{Call: c})
	return err
}

// finish records the outcome of a call that was not processed.
func (s *Simulator) finish(c *Call, response Response) {
	if _, err := s.ledger.append(line{End: &callResult{Call: c.Seq, Response: response}}); err != nil && s.closed.Err() == nil {
		s.logger.Error("simulator: failed to write ledger", "error", err)
	}
}

// work processes a request and records its outcome. It returns the response and the offset up to
// which the ledger must be synced before the response is sent.
func (s *Simulator) work(r *request, response Response) (*storedResponse, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var body any
	var effect *Effect
	switch {
	case s.rejects(r):
		response.Status = http.StatusUnprocessableEntity
		body = problem{
			rejections[r.call.Destination], r.call.Destination + " rejected this order",
		}
	case s.settings.RefusesRefunds() && r.call.Destination == Billing && r.call.Direction == Undo:
		response.Status = http.StatusConflict
		body = problem{"balance_insufficient", "the account's balance does not cover this refund"}
	default:
		response.Status, body, effect = s.state.process(r)
	}
	if effect != nil {
		effect.At = time.Now().UTC()
		response.Effect = effect.Seq
	}
	a := &storedResponse{ID: responseID(r.call.Destination, r.call.Key), Request: hashOf(r.call), Status: response.Status, Body: encode(body)}
	next := line{End: &callResult{Call: r.call.Seq, Response: response, Effect: effect}}
	if r.call.Key != "" && a.Status != http.StatusBadRequest { // a malformed request was not processed
		next.End.Stored = a
	}
	if (Fault{Action: response.Fault}).lost() {
		next.End.Response.Status = 0
	}
	upTo, err := s.ledger.append(next)
	if err == nil {
		s.state.apply(next)
	}
	return a, upTo, err
}

// rejections maps each destination to its rejection code.
var rejections = map[string]string{
	Inventory: "out_of_stock", FraudCheck: "fraud_declined", Shipping: "address_undeliverable", Billing: "card_declined",
	Notifications: "recipient_unsubscribed", CRM: "customer_unknown",
}

// rejects reports whether the destination rejects the order. Random rejection depends on the order
// and event type, so every attempt gets the same response.
func (s *Simulator) rejects(r *request) bool {
	d := r.call.Destination
	order := r.call.Aggregate
	return r.call.Direction == Do && (slices.Contains(s.settings.Reject[d], order) || slices.Contains(s.state.rejected[order], d) ||
		s.settings.Rejections[d].sample(fixedSeed, "reject", d, order, r.call.Header.Get("X-Event-Type")))
}
