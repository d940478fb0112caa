package health

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// Tone tells how well something is going.
type Tone string

// Tones.
const (
	Good    Tone = "good"
	Warn    Tone = "warn"
	Bad     Tone = "bad"
	Neutral Tone = "idle" // nothing is known, or nothing is expected
)

// Summary is the answer to "is anything wrong?".
type Summary struct {
	// Tone is Good only if there are no findings.
	Tone Tone
	// Title is a clause, such as "30 bookings need action".
	Title string
	// Totals is a phrase with the sum of the totals of the orders that Title counts, such as "an order total of
	// 11,615.00 EUR and 3,748.50 GBP", or "". A blocked step, such as a partial refund, may be about far less.
	Totals string
	// Detail holds complete sentences about everything else. It may be empty.
	Detail string
}

// Line returns the title with the order totals.
func (s Summary) Line() string {
	if s.Totals == "" {
		return s.Title
	}
	return s.Title + ", with " + s.Totals
}

// Summary sums up the status. It counts each order once, and never adds different currencies.
func (s Status) Summary() Summary {
	if len(s.Findings) == 0 {
		return Summary{Tone: Good, Title: nothingNeedsAction, Detail: joinSentences("No problems found", s.unconfirmedClause())}
	}
	summary := Summary{Tone: Warn}
	if slices.ContainsFunc(s.Findings, func(f inspect.Finding) bool { return f.Group == inspect.NeedsAction }) {
		summary.Tone = Bad
	}
	clauses := slices.Concat(s.urgentClauses(), s.destinationClauses())
	if stopped := s.Backlog.NeedsAction; stopped.Number > 0 {
		summary.Tone = Bad
		title := stopped.String() + wording.Agree(stopped.Number, " needs action", " need action")
		clauses = slices.Insert(clauses, 0, title, s.resumingClause())
		summary.Totals = summarizeTotals(s.Backlog.Totals, explain.TotalNoun(s.Backlog.TotalSources))
	}
	if i := slices.IndexFunc(s.Findings, stopsEverything); i >= 0 { // no order can move until it ends, so it leads
		first := s.Findings[i]
		clauses = slices.DeleteFunc(clauses, func(clause string) bool { return clause == first.Headline.Title })
		clauses = slices.Insert(clauses, 0, first.Headline.Title)
		summary.Totals = ""
	}
	if len(clauses) == 0 {
		clauses = []string{s.fallbackTitle()}
	}
	summary.Title = clauses[0]
	closing := []string{s.retryingClause(), s.repeatedClause(), s.unconfirmedClause(), s.warningsClause()}
	summary.Detail = joinSentences(slices.Concat(clauses[1:], closing)...)
	return summary
}

// stopsEverything reports whether f keeps all services from working.
func stopsEverything(f inspect.Finding) bool {
	switch f.Code {
	case DatabaseUnreachable, DatabaseUnwritable, DatabaseLocked, DatabaseRejected, RecoveryUnfinished, RecoveryRunning:
		return f.Subject == subjectDatabase
	}
	return false
}

// joinSentences makes a sentence of each clause that is not empty.
func joinSentences(clauses ...string) string {
	var sentences []string
	for _, clause := range clauses {
		if clause != "" {
			sentences = append(sentences, clause+".")
		}
	}
	return strings.Join(sentences, " ")
}

func (s Status) unconfirmedClause() string {
	var names []string
	for _, source := range s.Sources {
		if source.RepairUnconfirmed {
			names = append(names, source.Aggregate)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "The repair of " + wording.List(names) + " is not confirmed until a new event arrives"
}

const (
	nothingNeedsAction = "Nothing needs action"
	// maxNamed is the number of problems, destinations or currencies that a summary names.
	maxNamed = 3
)

// urgentClauses returns the titles of the problems that need action, except for those whose orders the
// summary counts. It also omits the gaps of a rejected database, which may be a copy that has lost nothing of production's.
func (s Status) urgentClauses() []string {
	var titles []string
	rejected := hasCode(s.Findings, DatabaseRejected)
	for _, f := range s.Findings {
		if rejected && isGap(f) {
			continue
		}
		counted := f.Impact != nil && f.Impact.Aggregates > 0
		title := f.Headline.Title
		if f.Code == inspect.DeadLettersOpen { // its title is only a name
			title = f.Headline.Detail
		}
		if f.Group == inspect.NeedsAction && !counted && !slices.Contains(titles, title) {
			titles = append(titles, title)
		}
	}
	if more := len(titles) - maxNamed; more > 1 {
		return append(titles[:maxNamed], fmt.Sprintf("%d other problems need action", more))
	}
	return titles
}

// destinationClauses returns clauses such as "rooms is down".
func (s Status) destinationClauses() []string {
	var clauses []string
	for _, health := range []wording.Health{wording.Down, wording.Slow, wording.Paused} {
		var names []string
		for _, d := range s.Destinations {
			if d.Health == health {
				names = append(names, d.Name)
			}
		}
		switch {
		case len(names) > maxNamed:
			clauses = append(clauses, fmt.Sprintf("%d destinations are %s", len(names), health))
		case len(names) > 0:
			clauses = append(clauses, wording.List(names)+wording.Agree(len(names), " is ", " are ")+string(health))
		}
	}
	return clauses
}

// fallbackTitle returns the title for findings that neither need action nor affect a destination's health.
func (s Status) fallbackTitle() string {
	if first := s.Findings[0]; first.Severity == inspect.Error {
		return first.Headline.Title
	}
	return nothingNeedsAction
}

// resumingClause explains why the title counts more orders than the list of those that need action, which has only the
// ones that wait for a decision.
func (s Status) resumingClause() string {
	resuming := s.Backlog.Resuming
	switch resuming {
	case 0:
		return ""
	case s.Backlog.NeedsAction.Number:
		return wording.Agree(resuming, "It continues", "They continue") + " once the cause is fixed"
	}
	return wording.Number(resuming) + " of them" + wording.Agree(resuming, " continues", " continue") + " once the cause is fixed"
}

// repeatedClause explains why the rows add up to more orders than the summary counts.
func (s Status) repeatedClause() string {
	repeated := s.Backlog.Repeated
	if repeated.Number == 0 {
		return ""
	}
	return repeated.String() + wording.Agree(repeated.Number, " appears", " appear") + " in more than one row"
}

// retryingClause counts the orders of the group Retrying. It avoids the word "waiting", because that status also covers
// paused destinations, callbacks and failures that are no problem.
func (s Status) retryingClause() string {
	waiting := s.Backlog.Retrying
	if waiting.Number == 0 {
		return ""
	}
	clause := waiting.String() + wording.Agree(waiting.Number, " is", " are")
	if s.Backlog.NeedsAction.Number > 0 {
		clause = "Another " + clause
	}
	if slices.ContainsFunc(s.Findings, func(f inspect.Finding) bool { return f.Severity == inspect.Error && f.Impact == nil }) {
		return clause + " held up" // a broken pipeline may keep them from continuing
	}
	return clause + " retrying automatically"
}

func (s Status) warningsClause() string {
	n := Count(s.Findings, inspect.Warning)
	if n == 0 {
		return ""
	}
	return wording.Agree(n, "There is ", "There are ") + wording.Quantity(n, "warning")
}

// summarizeTotals returns [Summary.Totals]. It only counts the currencies if they do not fit on a line. Each
// problem has its own totals.
func summarizeTotals(totals []inspect.Total, noun string) string {
	currencies := 0
	for _, t := range totals {
		if t.Currency != "" {
			currencies++
		}
	}
	if currencies > maxNamed {
		return fmt.Sprintf("%s in %d currencies", wording.Plural(noun), currencies)
	}
	if currencies == 0 {
		return ""
	}
	return withArticle(noun) + " of " + inspect.DescribeTotals(totals)
}

// vowelSound matches the usual spellings of an initial vowel sound. It matches "upload", but not "user".
var vowelSound = regexp.MustCompile(`^([aeio]|u[^aeiou]{2})`)

func withArticle(noun string) string {
	if vowelSound.MatchString(noun) {
		return "an " + noun
	}
	return "a " + noun
}
