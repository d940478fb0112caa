package health

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/recovery/audit"
)

// Status is the result of all checks.
type Status struct {
	// CheckedAt is when the checks started, by the database's clock.
	CheckedAt time.Time `json:"checkedAt"`
	// Findings lists the errors and then the warnings, each with causes first. It is empty if the
	// installation is healthy.
	Findings []inspect.Finding `json:"findings"`
	// Notes count the calls that were not made, although nothing is wrong.
	Notes []inspect.Note `json:"notes,omitempty"`
	// Pipeline summarizes the subjects that carry events: database, outbox, kafka, services, and
	// "source NAME" for each source.
	Pipeline     []Component                `json:"pipeline"`
	Destinations []inspect.DestinationState `json:"destinations"` // sorted by name
	Sagas        inspect.SagaStats          `json:"sagas"`
	// Coverage states how far Ebb's own outbox, and then each source, has been audited.
	Coverage []audit.Coverage `json:"coverage,omitempty"`
	// Checks lists every check, including those that pass.
	Checks []CheckState `json:"checks,omitempty"`

	// Indicators describes the database, change capture, Kafka and the services in plain words.
	Indicators []Indicator     `json:"-"`
	Sources    []Source        `json:"-"` // sorted by name
	Backlog    inspect.Backlog `json:"-"`
	// Withheld is a clause that says why the status has nothing about orders, or "". In JSON, the skipped checks say that.
	Withheld string `json:"-"`
}

// Component is a part of the pipeline that carries events to the destinations.
type Component struct {
	Name string `json:"name"`
	// State is a short status text, and Unhealthy reports whether there is an error.
	State     string `json:"state"`
	Unhealthy bool   `json:"unhealthy,omitempty"`
}

// CheckState is the outcome of one check for one subject.
type CheckState struct {
	Check   string `json:"check"`
	Subject string `json:"subject"`
	// State is ok, skipped, warning or error.
	State string `json:"state"`
	// Detail holds the codes of the findings, the reason for skipping, or a remark.
	Detail string `json:"detail,omitempty"`
	// CheckedAt precedes that of the Status if the result was cached or comes from the monitor.
	CheckedAt time.Time `json:"checkedAt"`
}

// StatusOf returns the status of an installation of which only one finding is known.
func StatusOf(f inspect.Finding) Status {
	return Status{
		CheckedAt: time.Now().UTC(), Findings: []inspect.Finding{withHeadline(f)},
		Pipeline: []Component{}, Destinations: []inspect.DestinationState{},
	}
}

// Count returns the number of findings with a severity.
func Count(findings []inspect.Finding, severity inspect.Severity) (n int) {
	for _, f := range findings {
		if f.Severity == severity {
			n++
		}
	}
	return n
}

func (r *round) status() Status {
	if r.failure != nil {
		return StatusOf(*r.failure)
	}
	s := Status{CheckedAt: r.now, Destinations: []inspect.DestinationState{}}
	var all []inspect.Finding
	for _, got := range r.results {
		for _, f := range got.Findings {
			all = append(all, withHeadline(f))
		}
		s.Checks = append(s.Checks, got.state())
	}
	s.Findings = r.foldStarting(rootCauses(all))
	slices.SortStableFunc(s.Findings, func(x, y inspect.Finding) int { return cmp.Compare(x.Severity, y.Severity) })
	subjects := []string{subjectDatabase, subjectOutbox, subjectKafka, subjectServices}
	for _, v := range r.sources.Active() {
		subjects = append(subjects, streamSubject(v.Aggregate))
	}
	for _, subject := range subjects {
		s.Pipeline = append(s.Pipeline, r.component(subject))
	}
	s.Coverage, _ = r.coverage()           // checkAudit reports the error
	if work, err := r.work(); err == nil { // checkSteps reports the error
		s.Destinations = work.Destinations
		s.Sagas = work.Sagas
		s.Notes = work.Notes
	}
	if skipped, ok := errors.AsType[*skipError](r.outdated()); ok {
		s.Withheld = skipped.reason
	}
	s.Indicators = r.indicators(all)
	s.Sources = r.sourceStates(s)
	return s
}

// readBacklog counts the orders of the findings. It takes only those that are shown, because a headline must not
// count orders that no row accounts for.
func (r *round) readBacklog(ctx context.Context, findings []inspect.Finding) (inspect.Backlog, error) {
	causes := map[inspect.Group][]inspect.Finding{}
	for _, f := range findings {
		if f.Impact != nil {
			causes[f.Group] = append(causes[f.Group], f)
		}
	}
	return inspect.ReadBacklog(ctx, r.Pool, causes[inspect.NeedsAction], causes[inspect.Retrying])
}

func (r *round) component(subject string) Component {
	c := Component{Name: subject}
	var summary []string
	for _, got := range r.results {
		if got.Subject == subject {
			summary = append(summary, got.Summary...)
			c.Unhealthy = c.Unhealthy || Count(got.Findings, inspect.Error) > 0
		}
	}
	c.State = cmp.Or(strings.Join(summary, ", "), "not checked")
	return c
}

func (r result) state() CheckState {
	s := CheckState{Check: r.Check, Subject: r.Subject, State: "ok", Detail: r.Detail, CheckedAt: r.CheckedAt}
	switch {
	case Count(r.Findings, inspect.Error) > 0:
		s.State = string(inspect.Error)
	case len(r.Findings) > 0:
		s.State = string(inspect.Warning)
	case r.Skipped:
		s.State = "skipped"
	}
	var codes []string
	for _, f := range r.Findings {
		codes = append(codes, string(f.Code))
	}
	slices.Sort(codes)
	s.Detail = cmp.Or(strings.Join(slices.Compact(codes), ", "), s.Detail)
	return s
}
