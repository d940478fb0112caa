package faults

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/internal/wording/suggest/suggesttest"
)

// finding is an element of `ebb status --json`.
type finding struct {
	Code     string      `json:"code"`
	Subject  string      `json:"subject"`
	Severity string      `json:"severity"`
	Message  string      `json:"message"`
	Since    time.Time   `json:"since"`
	Fix      suggest.Fix `json:"fix"`
}

func (f finding) String() string {
	return fmt.Sprintf("%s %s (%s): %s; fix: %v", f.Severity, f.Code, f.Subject, f.Message, f.Fix)
}

func (f finding) reportsLoss() bool { return strings.HasPrefix(f.Code, "gap.") }

// status is the output of `ebb status --json`.
type status struct {
	Findings []finding `json:"findings"`
	Pipeline []struct {
		Name  string `json:"name"`
		State string `json:"state"`
	} `json:"pipeline"`
}

// objections lists the findings.
func (s status) objections() string {
	var lines []string
	for _, f := range s.Findings {
		lines = append(lines, f.String())
	}
	return strings.Join(lines, "\n")
}

// readStatus runs `ebb status`, and records the findings if they have changed.
func (in *installation) readStatus() status {
	in.t.Helper()
	r := in.run("status", "--json")
	var s status
	if err := json.Unmarshal([]byte(r.Stdout), &s); err != nil {
		s.Findings = []finding{{Code: "no status", Message: r.Output()}}
	}
	require.False(in.t, r.Code != 0 && len(s.Findings) == 0, "status failed without a finding: %s", r.Output())

	var summary string
	for _, f := range s.Findings {
		require.NoError(in.t, suggesttest.Check(f.Fix), f.Code)
		summary += f.Code + " " + f.Subject + "\n"
	}
	if summary != in.lastFindings {
		in.lastFindings = summary
		in.record("status:\n%s", s.objections())
	}
	if in.harm == harmless {
		require.False(in.t, slices.ContainsFunc(s.Findings, finding.reportsLoss), "nothing was lost, but status reports:\n%s", s.objections())
	}
	return s
}

// unaudited returns a condition that objects until the audit has covered the bookings so far.
func (in *installation) unaudited() func() string {
	now := time.Now()
	return func() string {
		states := map[string]string{}
		for _, component := range in.readStatus().Pipeline {
			states[component.Name] = component.State
		}
		audited := []string{"outbox"}
		if !in.untimed {
			audited = append(audited, "source booking")
		}
		for _, name := range audited {
			_, through, _ := strings.Cut(states[name], "audited through ")
			if times := timesIn(through); len(times) == 0 || times[0].Before(now) {
				return name + ": " + states[name]
			}
		}
		return ""
	}
}

// mismatch is a booking whose account is wrong.
type mismatch struct {
	booking   *booking
	account   account
	objection string
}

// mismatches compares the ledger with the service's database. It fails the test if an effect was
// repeated, because no repair can take that back.
func (in *installation) mismatches() (found []mismatch) {
	in.t.Helper()
	reserved := in.hotel.reservations()
	ledger := in.api.ledger()
	for _, b := range in.hotel.bookings {
		got := ledger[b.reference]
		require.False(in.t, got.hasRepeatedEffect(), "an effect was repeated: %s has %s", b.reference, got)
		if objection := reserved.objection(b, got); objection != "" {
			found = append(found, mismatch{booking: b, account: got, objection: objection})
		}
	}
	return found
}

func describe(mismatches []mismatch) string {
	var lines []string
	for _, m := range mismatches {
		lines = append(lines, m.objection)
	}
	return strings.Join(lines, "\n")
}

// wrongAccounts lists the bookings whose account is wrong.
func (in *installation) wrongAccounts() string { return describe(in.mismatches()) }

// unreported lists the wrong accounts that status names neither by reference nor by period.
func (in *installation) unreported() string {
	if len(in.mismatches()) == 0 {
		return ""
	}
	s := in.readStatus()
	if slices.ContainsFunc(s.Findings, func(f finding) bool { return f.Code == "recovery.running" }) {
		return "a recovery is still running" // status reports what remains when it ends
	}
	// Status counts parked sagas and dead letters, and a list names them.
	var listed string
	if slices.ContainsFunc(s.Findings, finding.concernsSagas) {
		listed += in.run("saga", "list", "--status", "needs-action", "--limit", "1000", "--json").Stdout
	}
	if slices.ContainsFunc(s.Findings, func(f finding) bool { return f.Code == "dlq.open" }) {
		listed += in.run("dlq", "list", "--limit", "1000", "--json").Stdout
	}
	return describe(slices.DeleteFunc(in.mismatches(), func(m mismatch) bool {
		return strings.Contains(listed, m.booking.reference) || slices.ContainsFunc(s.Findings, func(f finding) bool { return f.names(m) })
	}))
}

// names reports whether a finding names a booking, or a period in which something happened to it. A
// finding such as an unready process does not count, because it does not say that work is missing.
func (f finding) names(m mismatch) bool {
	if strings.Contains(f.Message, m.booking.reference) {
		return true
	}
	first := m.booking.events[0].at
	last := m.booking.events[len(m.booking.events)-1].at
	if m.account.lastCall.After(last) {
		last = m.account.lastCall
	}
	const rounding = time.Second
	switch {
	case f.Code == "database.rejected" || f.Code == "recovery.unfinished" || f.Code == "database.unwritable":
		return true // nothing is delivered or trusted
	case f.Code == "source.prior-rows":
		return first.Before(f.Since) // when the source was added again
	case f.concernsFiles():
		return f.Since.Before(last.Add(rounding))
	case !f.reportsLoss():
		return false
	}
	from, to := periodOf(f.Message)
	stopsStream := f.Code != "gap.rows-missing" && f.Code != "gap.records-expired" // then all later events wait too
	return from.Before(last.Add(rounding)) && (stopsStream || to.IsZero() || first.Before(to.Add(rounding)))
}

// periodOf returns the period in the message of a loss. An end that it does not state is zero.
func periodOf(message string) (from, to time.Time) {
	_, period, _ := strings.Cut(message, "; events written ")
	times := timesIn(period)
	switch {
	case len(times) == 0:
		return from, to
	case strings.HasPrefix(period, "until"):
		return from, times[0]
	case strings.HasPrefix(period, "since"):
		return times[0], to
	}
	return times[0], times[1]
}

var timePattern = regexp.MustCompile(`(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d:\d\d)`)

// timesIn returns the times that a message mentions. Ebb prints them in UTC.
func timesIn(message string) (times []time.Time) {
	for _, match := range timePattern.FindAllStringSubmatch(message, -1) {
		t, err := time.Parse(time.DateTime, match[1]+" "+match[2])
		if err == nil {
			times = append(times, t)
		}
	}
	return times
}

// check runs the three steps of the package documentation.
func (in *installation) check(o *operator) {
	in.t.Helper()
	in.record("step 1: is every wrong account reported?")
	in.waitFor("step 1: status does not name these bookings or their period", in.unreported)

	in.record("step 2: the operator follows Ebb's advice")
	in.waitFor("step 2: the operator could not repair the installation", o.work)

	// Ebb may notice only now what it can see in new events, so the operator stays.
	in.record("step 3: new bookings, and a complete audit")
	in.hotel.takeBookings()
	in.waitFor("step 3: new bookings were not delivered", o.work)
	unaudited := in.unaudited()
	in.waitFor("step 3: the audit does not confirm the result", func() string { return cmp.Or(unaudited(), o.work()) })
}
