package console_test

import (
	"encoding/csv"
	"html"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/console/manual"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// withOutcomes returns a console with the bookings done, parked, rejected and retrying, in that
// order, and the parked visit other. Only done is more than a day old.
func withOutcomes(t *testing.T) fixture {
	t.Helper()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.addSource("visit", "")
	b.consume("booking/done", 1, `{}`, saga.OutcomeSucceeded)
	b.consume("booking/parked", 1, `{"guest":"ann"}`, saga.OutcomeParked)
	b.consume("booking/rejected", 1, `{}`, saga.OutcomeRejected)
	b.consume("visit/other", 1, `{}`, saga.OutcomeParked)
	b.consume("booking/retrying", 1, `{}`, saga.OutcomeRetry)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.events SET created_at = created_at - interval '2 days' WHERE aggregate_id = 'done'")
	require.NoError(t, err)
	return b
}

// ids returns the IDs on a list page.
func (b fixture) ids(path string) string {
	b.Helper()
	var ids []string
	for _, row := range b.rows(path) {
		_, id, _ := strings.Cut(strings.Fields(row)[0], "/")
		ids = append(ids, id)
	}
	return strings.Join(ids, " ")
}

func TestList_FiltersLikeSagaList(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.exec("UPDATE ebb.steps SET failure_status = 409, failure_name = 'no_room' WHERE state <> 'SUCCEEDED'")
	for query, want := range map[string]string{
		"destination=to-visit":                 "other",
		"step=PARKED":                          "other parked",
		"step=PARKED&destination=to-booking":   "parked",
		"step=ACTIVE":                          "retrying",
		"step=REJECTED&destination=to-booking": "rejected",
		"step=REJECTED&destination=to-visit":   "",
		"error=no_room":                        "retrying other rejected parked",
		"error=409&destination=to-visit":       "other",
		"error=%25":                            "",
		"state=OPEN&source=visit":              "other",
		"state=COMPLETED&error=409":            "",
	} {
		require.Equal(t, want, b.ids("/aggregates?"+query), query)
		q, err := url.ParseQuery(query)
		require.NoError(t, err)
		sagas, err := inspect.ListSagas(t.Context(), b.console.StatusConfig, inspect.Filter{
			Source: q.Get("source"), State: q.Get("state"), Destination: q.Get("destination"), Step: q.Get("step"), Error: q.Get("error"),
		}, saga.ID{}, 10)
		require.NoError(t, err)
		var ids []string
		for _, v := range sagas {
			ids = append(ids, v.Aggregate.Key)
		}
		require.Equal(t, want, strings.Join(ids, " "), query)
	}
	require.Equal(t, "done", b.ids("/aggregates?until=24h&state=FINISHED"))
	require.Equal(t, "retrying other rejected parked", b.ids("/aggregates?since=24h"))
	require.Contains(t, textOf(b.get("/aggregates?source=visit").text), "Call blocked to-visit returned 409 no_room")
	for query, status := range map[string]int{
		"step=x": 400, "from=x": 400, "from=1h&until=2h": 400, "destination=x": 404, "state=')": 400, "-=1": 400, "Limit=1": 400,
	} {
		require.Equal(t, status, b.get("/aggregates?"+query).status, query)
	}
}

func TestCounts_LinkToLists(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	require.Equal(t, 303, b.post("/api/destinations/to-booking/pause", url.Values{"reason": {"maintenance"}}).status)
	count := regexp.MustCompile(`href="(/aggregates\?[^"]+)">(?:<strong>)?(\d+)`)
	for path, links := range map[string]int{"/": 5, "/destinations": 2, "/destinations/to-booking": 2} {
		found := count.FindAllStringSubmatch(b.get(path).text, -1)
		require.GreaterOrEqual(t, len(found), links, path)
		for _, m := range found {
			require.Equal(t, m[2], strconv.Itoa(len(b.rows(html.UnescapeString(m[1])))), m[1])
		}
	}
}

func (b fixture) exec(sql string) {
	b.Helper()
	_, err := b.pool.Exec(b.Context(), sql)
	require.NoError(b, err)
}

func TestExport_KeepsAmountsAndEscapesFormulas(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.consume("booking/=1+1", 1, `{"price":9007199254740993.01,"guest":"@a,\"b\";-2;\n=3"}`, saga.OutcomeParked)
	a := b.get("/aggregates.csv?step=PARKED&source=booking")
	require.Equal(t, "text/csv; charset=utf-8", a.header.Get("Content-Type"))
	rows, err := csv.NewReader(strings.NewReader(a.text)).ReadAll()
	require.NoError(t, err)
	require.Len(t, rows, 3)
	require.Equal(t, []string{"booking", "'=1+1", "Needs action", "'@a,\"b\";'-2;\n'=3", "9007199254740993.01", "CHF"}, rows[1][:6])
	require.Equal(t, "Call blocked. Ebb could not complete the request to to-booking.", rows[1][8])
}

func TestViewer_GetsNoForbiddenLinks(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 2 {
		b.parked("Gateway timeout")
	}
	record := &kgo.Record{Topic: bookingTopic, Value: []byte("x")}
	storetest.SaveDeadLetter(t, b.sagas, inbox.PositionOf(record), inbox.DeadLetter(record, "no header id"))
	_, err := b.pool.Exec(t.Context(), "INSERT INTO ebb.compensation_holds VALUES ('inventory', true, 'too many failures')")
	require.NoError(t, err)
	viewer := signin.WithUser(t.Context(), signin.User{Role: signin.Viewer})
	link := regexp.MustCompile(`<a [^>]*href="(/[^"#]*)`)
	paths := []string{"/"}
	for i := 0; i < len(paths); i++ {
		w := httptest.NewRecorder()
		b.console.ServeHTTP(w, httptest.NewRequestWithContext(viewer, "GET", paths[i], nil))
		require.Equal(t, 200, w.Code, paths[i])
		for _, m := range link.FindAllStringSubmatch(w.Body.String(), -1) {
			path := html.UnescapeString(m[1])
			needsRole := !strings.HasPrefix(path, manual.Path)
			if needsRole && !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	require.Subset(t, paths, []string{"/aggregates/booking/1", "/deadletters/1", "/destinations/inventory", "/operations"})
}

func TestOverview_ShowsProblemsIfChartsFail(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	_, err := b.pool.Exec(t.Context(), "DROP FUNCTION ebb.sample_weight CASCADE")
	require.NoError(t, err)
	page := b.get("/").text
	require.Regexp(t, `(?s)id="needs-action".*Call blocked`, page)
	require.Contains(t, page, "The charts could not be loaded")
}
