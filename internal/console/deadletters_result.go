package console

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// resolveDeadLetters retries or dismisses dead letters, depending on the last path element.
//
// A double click abandons the first request and sends a second. The first execution outlives its request, and both lead
// to the same report.
func (c *Console) resolveDeadLetters(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	records, err := c.deadLetterResolver().Execute(context.WithoutCancel(r.Context()), deadLetterAction(r), in.Plan, by)
	if err != nil {
		return actionResult{}, err
	}
	return actionResult{Result: bulk.CountResults(records), Page: deadLetterResultPath(in.Plan)}, nil
}

func deadLetterResultPath(plan string) string { return "/deadletters/results/" + plan }

// fateGroup counts the records of a result that have the same fate.
type fateGroup struct {
	look
	Fate  bulk.Fate
	Count int
}

// fateGroups has those first that need attention.
var fateGroups = []fateGroup{
	{Fate: bulk.FateFailed, look: look{"Failed again", "bad", "alert"}},
	{Fate: bulk.FateSkipped, look: look{"Skipped", "warn", "alert"}},
	{Fate: bulk.FateDelayed, look: look{"Still retrying", "warn", "clock"}},
	{Fate: bulk.FateDelivered, look: look{"Delivered", "good", "done"}},
	{Fate: bulk.FateDismissed, look: look{"Dismissed", "idle", "dash"}},
	{Fate: bulk.FateClosed, look: look{"Closed otherwise", "idle", "dash"}},
}

// resultRow is a dead letter in a result.
type resultRow struct {
	bulk.ReportedRecord
	Look look
	// HasPage reports whether the record's aggregate is known to Ebb.
	HasPage bool
}

// deadLetterResultView is one page of the result of retrying or dismissing dead letters.
type deadLetterResultView struct {
	bulk.DeadLetterReport
	Groups []fateGroup // without the empty ones
	Rows   []resultRow
	Pager  pager
}

// Path returns the result's own page.
func (v deadLetterResultView) Path() string { return deadLetterResultPath(v.Plan) }

// Summary returns the counts, as in "2 dead letters: 1 failed again, 1 delivered".
func (v deadLetterResultView) Summary() string {
	total := wording.Quantity(len(v.Records), "dead letter")
	if len(v.Groups) == 1 {
		return total + " " + strings.ToLower(v.Groups[0].Title)
	}
	var counts []string
	for _, group := range v.Groups {
		counts = append(counts, wording.Number(group.Count)+" "+strings.ToLower(group.Title))
	}
	return total + ": " + strings.Join(counts, ", ")
}

func (c *Console) deadLetterResult(r *http.Request) (deadLetterResultView, error) {
	var in numberCursor
	if err := readQuery(r, &in); err != nil {
		return deadLetterResultView{}, err
	}
	report, err := bulk.ReportDeadLetters(r.Context(), c.Pool, r.PathValue("plan"))
	if err != nil {
		return deadLetterResultView{}, err
	}
	return c.newDeadLetterResult(r.Context(), report, in.After, r.URL.Query())
}

// recentDeadLetterResult returns the result of a recent action with the filters in the query string, or nil.
func (c *Console) recentDeadLetterResult(r *http.Request) (*deadLetterResultView, error) {
	var filter inspect.DeadLetterFilter
	if err := readQuery(r, &filter); err != nil {
		return nil, err
	}
	report, err := bulk.RecentDeadLetterReport(r.Context(), c.Pool, filter)
	if errors.Is(err, bulk.ErrNoPlan) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	v, err := c.newDeadLetterResult(r.Context(), report, 0, nil)
	return &v, err
}

// newDeadLetterResult returns the page of a report that follows its first skip rows.
func (c *Console) newDeadLetterResult(
	ctx context.Context, report bulk.DeadLetterReport, skip int64, query url.Values,
) (deadLetterResultView, error) {
	v := deadLetterResultView{DeadLetterReport: report}
	var rows []resultRow
	for _, group := range fateGroups {
		for _, record := range report.Records {
			if record.Fate == group.Fate {
				group.Count++
				rows = append(rows, resultRow{ReportedRecord: record, Look: group.look})
			}
		}
		if group.Count > 0 {
			v.Groups = append(v.Groups, group)
		}
	}
	first := min(max(skip, 0), int64(len(rows)))
	page := &url.URL{Path: v.Path(), RawQuery: query.Encode()}
	v.Rows, v.Pager = paginate(page, rows[first:], func(resultRow) any { return first + pageSize })

	keys := make([]sagastore.Key, len(v.Rows))
	for i, row := range v.Rows {
		keys[i] = row.Aggregate
	}
	orders, err := inspect.Summaries(ctx, c.StatusConfig, keys)
	if err != nil {
		return v, err
	}
	for i, key := range keys {
		v.Rows[i].HasPage = slices.ContainsFunc(orders, func(order inspect.Summary) bool { return order.Key() == key })
	}
	return v, nil
}
