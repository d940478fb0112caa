package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// report is the document that --json writes.
type report struct {
	At      time.Time `json:"at"`
	Machine string    `json:"machine"`
	Quick   bool      `json:"quick"` // performance figures are not meaningful
	Results []*result `json:"results"`
}

func newReport(o options) *report {
	machine := fmt.Sprintf("%d cores, %s/%s, %s", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, runtime.Version())
	return &report{At: time.Now().UTC(), Machine: machine, Quick: o.quick}
}

// String returns the report's heading.
func (r *report) String() string {
	if r.Quick {
		return r.Machine + "\nSmoke test only: the scenarios are scaled down, and performance figures are not meaningful.\n"
	}
	return r.Machine + "\n"
}

func (r *report) save(path string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

// result holds the figures of one scenario.
type result struct {
	Scenario string    `json:"scenario"`
	Seconds  float64   `json:"seconds"` // run time of all rounds
	Figures  []*figure `json:"figures"`
	Error    string    `json:"error,omitempty"`
}

// figure is a quantity that is measured once per round.
type figure struct {
	Name   string    `json:"name"`
	Rounds []float64 `json:"rounds"`
	Target target    `json:"target,omitzero"`
}

// target is a bound on a figure. A required target must hold in every round. Any other is compared
// with the median, and only reported.
type target struct {
	Relation relation `json:"relation"`
	Limit    float64  `json:"limit"`
	Required bool     `json:"required"`
}

type relation string

const (
	under   relation = "under"
	atMost  relation = "at most"
	atLeast relation = "at least"
)

func (t target) allows(v float64) bool {
	switch t.Relation {
	case under:
		return v < t.Limit
	case atMost:
		return v <= t.Limit
	default:
		return v >= t.Limit
	}
}

// record adds this round's value of a figure that has no target.
func (r *result) record(name string, value float64) { r.add(name, value, target{}) }

// expect adds this round's value of a figure with a performance target.
func (r *result) expect(name string, value float64, rel relation, limit float64) {
	r.add(name, value, target{Relation: rel, Limit: limit})
}

// require adds this round's value of a figure that fails the scenario if it misses its target.
func (r *result) require(name string, value float64, rel relation, limit float64) {
	r.add(name, value, target{Relation: rel, Limit: limit, Required: true})
}

func (r *result) add(name string, value float64, t target) {
	if !t.Required && (math.IsNaN(value) || math.IsInf(value, 0)) {
		return // CPU time and memory are unknown without /proc
	}
	i := slices.IndexFunc(r.Figures, func(f *figure) bool { return f.Name == name })
	if i < 0 {
		i = len(r.Figures)
		r.Figures = append(r.Figures, &figure{Name: name, Target: t})
	}
	r.Figures[i].Rounds = append(r.Figures[i].Rounds, value)
}

func (f *figure) met() bool {
	if f.Target.Required {
		return f.Target.allows(slices.Min(f.Rounds)) && f.Target.allows(slices.Max(f.Rounds))
	}
	return f.Target.allows(median(f.Rounds))
}

// unmet returns an error that lists the missed requirements, if any.
func (r *result) unmet() error {
	var errs []error
	for _, f := range r.Figures {
		if f.Target.Required && !f.met() {
			errs = append(errs, fmt.Errorf("%s must be %s %g, got %g", f.Name, f.Target.Relation, f.Target.Limit, f.Rounds))
		}
	}
	return errors.Join(errs...)
}

// String returns the figures as a Markdown table.
func (r *result) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n| %s | median | min–max | target |\n|---|---:|---:|---|\n", r.Scenario)
	for _, f := range r.Figures {
		var verdict string
		if f.Target != (target{}) {
			outcome := "MISSED"
			if f.met() {
				outcome = "met"
			}
			verdict = fmt.Sprintf("%s %g: %s", f.Target.Relation, f.Target.Limit, outcome)
		}
		fmt.Fprintf(&b, "| %s | %s | %s–%s | %s |\n",
			f.Name, format(median(f.Rounds)), format(slices.Min(f.Rounds)), format(slices.Max(f.Rounds)), verdict)
	}
	if r.Error != "" {
		fmt.Fprintf(&b, "\nFailed after %.0fs.\n", r.Seconds)
	} else {
		fmt.Fprintf(&b, "\nFinished in %.0fs. The tables matched the API's ledger after each run.\n", r.Seconds)
	}
	return b.String()
}

// format rounds v to three significant digits, but keeps all integer digits.
func format(v float64) string {
	if v >= 100 {
		return strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// median returns the middle value, or the mean of the two middle values if the count is even.
func median(values []float64) float64 {
	s := slices.Sorted(slices.Values(values))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}
