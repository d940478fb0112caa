package console

import (
	"bytes"
	"encoding/hex"
	"net/http"
	"path"
	"slices"
	"unicode"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/schemas"
)

// deadLetterTitles names what went wrong with the records of a topic.
type deadLetterTitles struct{ outcomeTopic string }

// Of returns the headline of a topic's dead letters, which has only a title.
func (t deadLetterTitles) Of(topic string, unmatchedCancel, held bool) wording.Headline {
	switch {
	case held:
		return wording.Headline{Title: "Event on hold"}
	case unmatchedCancel:
		return wording.Headline{Title: "Canceled, but not undone"}
	case topic == t.outcomeTopic:
		return wording.Headline{Title: "Outcome not delivered"}
	}
	return wording.Headline{Title: "Event not accepted"}
}

func (c *Console) deadLetterTitles() deadLetterTitles {
	return deadLetterTitles{outcomeTopic: c.Namespace.Topic(schemas.AggregateSaga)}
}

// deadLettersView lists the dead letters that have not been retried or dismissed.
type deadLettersView struct {
	Groups []inspect.DeadLetterGroup `json:"groups"`
	Latest []inspect.DeadLetter      `json:"latest"`
	Titles deadLetterTitles          `json:"-"`
	// Chips and Pager apply to Latest.
	Chips []chip `json:"-"`
	Pager pager  `json:"-"`
}

func (c *Console) deadLetters(r *http.Request) (deadLettersView, error) {
	return c.deadLettersOf(r, inspect.DeadLetterFilter{}, 0, 50)
}

func (c *Console) deadLettersPage(r *http.Request) (deadLettersView, error) {
	var in struct {
		inspect.DeadLetterFilter
		After int64 `json:"after"`
	}
	if err := readQuery(r, &in); err != nil {
		return deadLettersView{}, err
	}
	v, err := c.deadLettersOf(r, in.DeadLetterFilter, in.After, pageSize+1)
	v.Titles = c.deadLetterTitles()
	v.Chips = chipsOf(r.URL)
	v.Latest, v.Pager = paginate(r.URL, v.Latest, func(l inspect.DeadLetter) any { return l.ID })
	return v, err
}

func (c *Console) deadLettersOf(r *http.Request, filter inspect.DeadLetterFilter, after int64, limit int) (v deadLettersView, err error) {
	v.Groups, err = inspect.DeadLetterGroups(r.Context(), c.Pool, inspect.DeadLetterFilter{})
	if err != nil {
		return v, err
	}
	v.Latest, err = inspect.DeadLetters(r.Context(), c.Pool, filter, after, limit)
	if err != nil {
		return v, err
	}
	redacts, err := inspect.Redacts(r.Context(), c.Store.Definitions)
	if redacts {
		for i := range v.Latest {
			v.Latest[i].Size = 0
			v.Latest[i].Withheld = true
		}
	}
	return v, err
}

// deadLetterView is a dead letter with its full record.
type deadLetterView struct {
	inspect.FullDeadLetter
	Titles deadLetterTitles `json:"-"`
}

// Question returns the question that decides between retrying and dismissing the record.
func (v deadLetterView) Question() explain.DeadLetterQuestion { return explain.QuestionAbout(v.Code) }

// CanceledNoun returns what to call the aggregate of an unmatched cancel.
func (v deadLetterView) CanceledNoun() string { return explain.Noun(sourcesOf([]string{v.Canceled()})) }

// maxOrderChoices is the most held events that the page lets an operator put in order. The form has one drop-down
// list for each.
const maxOrderChoices = 20

// NeedsOrder reports whether an operator must state the order of several held events.
func (v deadLetterView) NeedsOrder() bool {
	return v.Held != nil && !v.Held.OrderKnown && len(v.Held.Events) > 1
}

// OffersOrder reports whether the page has the form in which an operator states the order of held events.
func (v deadLetterView) OffersOrder() bool {
	return v.NeedsOrder() && len(v.Held.Events) <= maxOrderChoices
}

// Text returns b unchanged if it is printable text, and a hex dump otherwise.
func (deadLetterView) Text(b inspect.Bytes) string {
	binary := func(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }
	if utf8.Valid(b) && !bytes.ContainsFunc(b, binary) {
		return string(b)
	}
	return hex.Dump(b)
}

func (c *Console) deadLetter(r *http.Request) (v deadLetterView, err error) {
	id, err := parseID(r.PathValue("id"))
	if err != nil {
		return v, err
	}
	v.Titles = c.deadLetterTitles()
	v.FullDeadLetter, err = inspect.DeadLetterByID(r.Context(), c.Pool, c.Store, id)
	if err != nil {
		return v, err
	}
	v.Withheld, err = inspect.Redacts(r.Context(), c.Store.Definitions)
	if v.Withheld {
		v.Size = 0
		v.Value = nil
	}
	return v, err
}

// deadLetterRetryView previews both retrying and dismissing the selected dead letters.
type deadLetterRetryView struct {
	scope
	Chips          []chip
	Retry, Dismiss bulk.DeadLetterPlan
	// Totals covers the records that can be retried, and DismissedTotals those that can be dismissed.
	Totals, DismissedTotals []bulk.Total
	// Recent is the result of the latest action on the same selection, or nil. Back leads here from that result.
	Recent *deadLetterResultView
}

// codes returns the codes of the records, each once.
func (v deadLetterRetryView) codes() []sagastore.DeadLetterCode {
	var codes []sagastore.DeadLetterCode
	for _, record := range v.Retry.Records {
		if record.Code != "" && !slices.Contains(codes, record.Code) {
			codes = append(codes, record.Code)
		}
	}
	return codes
}

// DismissOnly reports whether all of the records are of kinds that can never be retried.
func (v deadLetterRetryView) DismissOnly() bool {
	questions := v.Questions()
	canRetry := func(q explain.DeadLetterQuestion) bool { return q.RetryIf != "" }
	return len(questions) > 0 && !slices.ContainsFunc(questions, canRetry)
}

// HasCancels reports whether any of the records is an unmatched cancel.
func (v deadLetterRetryView) HasCancels() bool {
	return slices.Contains(v.codes(), sagastore.DeadLetterUnmatchedCancel)
}

// OnlyHeld reports whether all of the records are events that a recovery has held.
func (v deadLetterRetryView) OnlyHeld() bool {
	return slices.Equal(v.codes(), []sagastore.DeadLetterCode{sagastore.DeadLetterHeld})
}

// Questions returns the questions that decide between the page's two buttons.
func (v deadLetterRetryView) Questions() []explain.DeadLetterQuestion {
	var questions []explain.DeadLetterQuestion
	for _, code := range v.codes() {
		if q := explain.QuestionAbout(code); !slices.Contains(questions, q) {
			questions = append(questions, q)
		}
	}
	return questions
}

// AnswersMayDiffer reports whether one button may be wrong for some of the records, although it is right for others.
func (v deadLetterRetryView) AnswersMayDiffer() bool {
	questions := v.Questions()
	if len(questions) == 1 {
		return !questions[0].OneCause && len(v.Retry.Records) > 1
	}
	return len(questions) > 1
}

// Rows returns the records that the page lists.
func (v deadLetterRetryView) Rows() []bulk.RecordResult {
	return v.Retry.Records[:min(len(v.Retry.Records), maxPlanRows)]
}

// Unlisted returns the number of records without a row.
func (v deadLetterRetryView) Unlisted() int { return len(v.Retry.Records) - len(v.Rows()) }

// Skipped returns the number of records that cannot be retried.
func (v deadLetterRetryView) Skipped() int { return bulk.CountSkipped(v.Retry.Results) }

func (c *Console) deadLetterResolver() bulk.DeadLetterResolver {
	return bulk.DeadLetterResolver{Env: c.Env, Store: c.Store, Decoder: c.Decoder}
}

func (c *Console) planDeadLetterRetry(r *http.Request) (v deadLetterRetryView, err error) {
	v.Chips = chipsOf(r.URL)
	v.Retry, err = c.previewDeadLetters(r, bulk.RetryDeadLetters)
	if err != nil {
		return v, err
	}
	v.Dismiss, err = c.previewDeadLetters(r, bulk.Dismiss)
	if err != nil {
		return v, err
	}
	v.Recent, err = c.recentDeadLetterResult(r)
	if err != nil {
		return v, err
	}
	var types []string
	for _, record := range v.Retry.Records {
		types = append(types, record.Aggregate.Type)
	}
	v.scope, err = c.readScope(r.Context(), types...)
	if err != nil {
		return v, err
	}
	hasNoTotal := func(record bulk.RecordResult) bool { return !v.HasTotal(record.Aggregate.Type) }
	withTotals := slices.DeleteFunc(slices.Clone(v.Retry.Records), hasNoTotal)
	skipped := func(record bulk.RecordResult) bool { return record.Action == string(bulk.Skip) }
	v.Totals, err = bulk.SumRecords(r.Context(), c.Pool, slices.DeleteFunc(slices.Clone(withTotals), skipped))
	if err != nil {
		return v, err
	}
	dismissed := map[int64]bool{}
	for _, record := range v.Dismiss.Records {
		dismissed[record.ID] = !skipped(record)
	}
	kept := func(record bulk.RecordResult) bool { return !dismissed[record.ID] }
	// Only the preview of a retry reads the amounts.
	v.DismissedTotals, err = bulk.SumRecords(r.Context(), c.Pool, slices.DeleteFunc(withTotals, kept))
	return v, err
}

// deadLetterAction returns the action that the last element of the request's path names.
func deadLetterAction(r *http.Request) bulk.Action {
	actions := map[string]bulk.Action{"retry": bulk.RetryDeadLetters, "dismiss": bulk.Dismiss}
	return actions[path.Base(r.URL.Path)]
}

func (c *Console) planDeadLetters(r *http.Request) (bulk.DeadLetterPlan, error) {
	if err := requireOffsets(r); err != nil {
		return bulk.DeadLetterPlan{}, err
	}
	return c.previewDeadLetters(r, deadLetterAction(r))
}

// previewDeadLetters previews the action with the filters in the query string.
func (c *Console) previewDeadLetters(r *http.Request, action bulk.Action) (bulk.DeadLetterPlan, error) {
	var filter inspect.DeadLetterFilter
	if err := readQuery(r, &filter); err != nil {
		return bulk.DeadLetterPlan{}, err
	}
	return c.deadLetterResolver().Preview(r.Context(), action, filter)
}
