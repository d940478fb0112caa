package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Destination names.
const (
	Inventory     = "inventory"
	FraudCheck    = "fraudCheck"
	Shipping      = "shipping"
	Billing       = "billing"
	Notifications = "notifications"
	CRM           = "crm"
)

// Destinations lists the simulated destinations.
func Destinations() []string {
	return []string{Inventory, FraudCheck, Shipping, Billing, Notifications, CRM}
}

// all is the wildcard key for the maps in [Settings].
const all = "*"

// fixedSeed is chosen so that no call for the first 20 orders after the demo fails more than
// twice. This keeps the README's example orders from being parked.
const fixedSeed uint64 = 557

// Settings holds the destination behavior that can be changed at run time. The map key "*" sets all
// keys and is applied before specific ones. Keys omitted from an update keep their values.
type Settings struct {
	// Rates is the probability that a call fails with 503 (429 for the fraud check) without being
	// processed. It is keyed by operation, such as "billing.charge".
	Rates map[string]Rate `json:"rates,omitempty"`
	// Rejections is the probability that an order is rejected, by destination.
	Rejections map[string]Rate `json:"rejections,omitempty"`
	// Latency is the maximum call latency, by destination. The minimum is half that value. Changing
	// the settings interrupts delays in progress.
	Latency map[string]Duration `json:"latency,omitempty"`
	// Reject lists the orders to reject, by destination.
	Reject map[string][]string `json:"reject,omitempty"`
	// RefuseRefunds makes billing answer every undo with 409 and the code balance_insufficient. In an
	// update, nil keeps the current value.
	RefuseRefunds *bool `json:"refuseRefunds,omitempty"`
}

// RefusesRefunds reports whether RefuseRefunds is set and true.
func (s Settings) RefusesRefunds() bool { return s.RefuseRefunds != nil && *s.RefuseRefunds }

// IsDown reports whether every operation of a destination always fails.
func (s Settings) IsDown(destination string) bool {
	for name := range Outage(destination).Rates {
		if s.Rates[name] != always {
			return false
		}
	}
	return true
}

// Outage returns settings that make every operation of a destination fail.
func Outage(destination string) Settings {
	s := Settings{Rates: map[string]Rate{}}
	for i := range operations {
		if operations[i].destination == destination {
			s.Rates[operations[i].name] = always
		}
	}
	return s
}

// DefaultSettings returns the demo settings, in which calls occasionally fail and succeed on retry.
// No order is rejected at random.
func DefaultSettings() Settings {
	s := Settings{Rates: map[string]Rate{}, Rejections: map[string]Rate{}, Latency: map[string]Duration{}, Reject: map[string][]string{}}
	for i := range operations {
		s.Rates[operations[i].name] = operations[i].rate
	}
	for _, d := range Destinations() {
		s.Rejections[d] = 0
		s.Latency[d] = 0
		s.Reject[d] = []string{}
	}
	return s
}

// Quiet returns settings that disable random failures and rejections, and allow refunds.
func Quiet() Settings {
	return Settings{Rates: map[string]Rate{all: 0}, Rejections: map[string]Rate{all: 0}, RefuseRefunds: new(false)}
}

// merged returns a copy of s with change applied.
func (s Settings) merged(change Settings) Settings {
	return Settings{
		Rates:      mergeMap(s.Rates, change.Rates),
		Rejections: mergeMap(s.Rejections, change.Rejections),
		Latency:    mergeMap(s.Latency, change.Latency),
		Reject:     mergeMap(s.Reject, change.Reject),

		RefuseRefunds: cmp.Or(change.RefuseRefunds, s.RefuseRefunds),
	}
}

func mergeMap[V any](base, change map[string]V) map[string]V {
	out := maps.Clone(base)
	if v, ok := change[all]; ok {
		for k := range out {
			out[k] = v
		}
	}
	for k, v := range change {
		if k != all {
			out[k] = v
		}
	}
	return out
}

func (s Settings) validate() error {
	known := DefaultSettings()
	return errors.Join(
		checkKeys("rates", s.Rates, known.Rates), checkKeys("rejections", s.Rejections, known.Rejections),
		checkKeys("latency", s.Latency, known.Latency), checkKeys("reject", s.Reject, known.Reject),
	)
}

func checkKeys[V any](name string, got, known map[string]V) error {
	for _, key := range slices.Sorted(maps.Keys(got)) {
		if _, ok := known[key]; !ok && key != all {
			return fmt.Errorf("%s: unknown key %q; valid keys are *, %s", name, key, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
	}
	return nil
}
