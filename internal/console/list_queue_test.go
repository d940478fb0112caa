package console_test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// listLink is a link with its text.
type listLink struct{ path, text string }

var anchor = regexp.MustCompile(`(?s)<a [^>]*href="([^"]*)"[^>]*>(.*?)</a>`)

// linksBetween returns the links in the part of a page from start to the next end.
func linksBetween(page, start, end string) (links []listLink) {
	_, rest, _ := strings.Cut(page, start)
	part, _, _ := strings.Cut(rest, end)
	for _, m := range anchor.FindAllStringSubmatch(part, -1) {
		links = append(links, listLink{html.UnescapeString(m[1]), textOf(m[2])})
	}
	return links
}

func linkTexts(links []listLink) (texts []string) {
	for _, l := range links {
		texts = append(texts, l.text)
	}
	return texts
}

func (b fixture) tabs(path string) []listLink {
	return linksBetween(b.get(path).text, `class="tabs"`, "</nav>")
}

func (b fixture) chips(path string) []listLink {
	return linksBetween(b.get(path).text, `class="toolbar`, `class="card`)
}

// ingest stores a create event without calling its destination.
func (b fixture) ingest(ref string) {
	b.Helper()
	name, id, _ := strings.Cut(ref, "/")
	e := &sagastore.Event{
		ID: saga.ID(uuid.New()), Type: "placed", Aggregate: sagastore.Key{Type: name, ID: id}, Version: 1, Body: []byte(`{}`),
		CreatedAt: time.Now(),
	}
	reader := sagastore.Reader{Name: name, Destination: "to-" + name}
	_, err := b.sagas.Inbox.Ingest(b.Context(), sagastore.Poll{Reader: reader, Records: []sagastore.Record{{Event: e}}})
	require.NoError(b, err)
}

func (b fixture) compensate() {
	b.Helper()
	_, err := b.sagas.Compensations.Sweep(b.Context(), 0, 100)
	require.NoError(b, err)
}

func TestList_GivesEachOrderOneStatus(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.addSource("visit", "")
	for _, order := range []struct {
		ref      string
		outcomes []saga.Outcome
	}{
		{"booking/done", []saga.Outcome{saga.OutcomeSucceeded, saga.OutcomeSucceeded}},
		{"booking/change-undone", []saga.Outcome{saga.OutcomeSucceeded, saga.OutcomeRejected}},
		{"booking/change-parked", []saga.Outcome{saga.OutcomeSucceeded, saga.OutcomeParked}},
		{"booking/parked", []saga.Outcome{saga.OutcomeParked}},
		{"booking/rejected", []saga.Outcome{saga.OutcomeRejected}},
		{"visit/last-rejected", []saga.Outcome{saga.OutcomeSucceeded, saga.OutcomeRejected}},
		{"visit/all-rejected", []saga.Outcome{saga.OutcomeRejected}},
		{"visit/retrying", []saga.Outcome{saga.OutcomeRetry}},
	} {
		for i, outcome := range order.outcomes {
			b.consume(order.ref, int64(i+1), `{}`, outcome)
		}
	}
	b.compensate()
	b.ingest("booking/queued")

	want := map[wording.Status]string{
		wording.NeedsAction: "change-parked parked", wording.InProgress: "queued", wording.Waiting: "retrying",
		wording.Completed: "done", wording.ChangeUndone: "last-rejected change-undone", wording.Undone: "all-rejected rejected",
	}
	for _, status := range wording.Statuses {
		require.Equal(t, want[status], b.ids("/aggregates?status="+string(status)), status)
		sagas, err := inspect.ListSagas(t.Context(), b.console.StatusConfig, inspect.Filter{Status: status}, saga.ID{}, 20)
		require.NoError(t, err)
		listed := map[string]bool{}
		for _, v := range sagas {
			require.Contains(t, strings.Fields(want[status]), v.Aggregate.Key, status)
			listed[v.Aggregate.Key] = true
		}
		require.Len(t, listed, len(strings.Fields(want[status])), status)
	}
	for _, query := range []string{"", "source=visit", "step=REJECTED", "destination=to-booking&since=1h"} {
		tabs := b.tabs("/aggregates?" + query)
		require.Len(t, tabs, 7)
		for _, tab := range tabs {
			require.True(t, strings.HasSuffix(tab.text, " "+strconv.Itoa(len(b.rows(tab.path)))), tab)
		}
	}
	require.Contains(t, b.get("/api/plan?action=cancel&status=completed&source=booking").text, "Cancel 1 booking")
	require.Contains(t, b.get("/api/plan?action=cancel&status=change-undone&source=booking").text, "Cancel 1 booking")
	require.Equal(t, 400, b.get("/aggregates?status=parked").status)

	require.Equal(t, 303, b.post("/api/destinations/to-booking/pause", url.Values{"reason": {"maintenance"}}).status)
	require.Equal(t, "retrying queued", b.ids("/aggregates?status=waiting"))
	require.Contains(t, b.get("/aggregates?status=in-progress").text, "No bookings or visits are in progress")
}

func TestList_PagesThroughWorkQueueOldestFirst(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("gift_card", "")
	for i := range 27 {
		b.consume(fmt.Sprint("gift_card/", i), 1, `{}`, saga.OutcomeParked)
	}
	page := b.get("/aggregates?status=needs-action").text
	require.Contains(t, page, "<h1>Gift cards</h1>")
	require.Contains(t, page, "25 of 27, oldest first")
	next := linksBetween(page, "<footer", "</footer>")[0]
	require.Equal(t, "25 26", b.ids(next.path))
}

func TestList_MarksLargeCounts(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.exec(`WITH added AS (
		INSERT INTO ebb.events (id, type, aggregate_type, aggregate_id, aggregate_version, schema_id, encrypted)
		SELECT md5(i::text)::uuid, 'placed', 'booking', i::text, 1, 1, false FROM generate_series(1, 4000) i RETURNING *)
	INSERT INTO ebb.sagas (id, event_type, kind, aggregate_type, aggregate_id, aggregate_version, state, revision, lock_key, topic, partition,
		record_offset) SELECT id, type, 'create', aggregate_type, aggregate_id, 1, 'COMPLETED', 1, 0, '', 0, 0 FROM added; ANALYZE`)
	b.compensate()
	tabs := strings.Join(linkTexts(b.tabs("/aggregates?source=booking")), ", ")
	require.Regexp(t, `^Needs action 1, In progress 0, Waiting 1, Completed ~(3,[89]|4,[012])00, Change undone 0, Undone 1, `+
		`All ~[34],`, tabs)
	require.Contains(t, linkTexts(b.tabs("/aggregates?source=visit")), "All 1", "a small source stays exact")
}

func TestList_ChipsNarrowAndWiden(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.consume("booking/funds-1", 1, `{}`, saga.OutcomeParked)
	b.consume("booking/funds-2", 1, `{}`, saga.OutcomeParked)
	b.exec(`UPDATE ebb.steps SET failure_status = 409, failure_name = 'no_funds'
		WHERE saga_id IN (SELECT id FROM ebb.sagas WHERE aggregate_id LIKE 'funds%')`)
	const queue = "/aggregates?source=booking&status=needs-action"
	problems := b.chips(queue)
	require.Len(t, problems, 2)
	require.Equal(t, "Call blocked (409 no_funds) 2", problems[0].text)
	require.Equal(t, "funds-1 funds-2", b.ids(problems[0].path))
	require.Equal(t, "parked", b.ids(problems[1].path))
	require.Equal(t, queue, b.chips(problems[0].path)[0].path)

	retry := linksBetween(b.get(problems[0].path).text, `id="bulk"`, "</details>")[0]
	require.Contains(t, b.get(strings.Replace(retry.path, "/operations/new", "/api/plan", 1)).text, `"items":2,`)

	filters := b.chips(queue + "&customer=ann&step=parked")
	require.Len(t, filters, 2)
	require.Equal(t, "parked funds-1 funds-2", b.ids(filters[0].path))
}

func TestList_OffersOnlyActionsThatApply(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.addSource("invoice", "operators_cancel: false\n")
	b.consume("invoice/1", 1, `{}`, saga.OutcomeParked)
	b.compensate()
	for query, want := range map[string]string{
		"status=needs-action": "Retry Record Cancel", "status=needs-action&source=invoice": "Retry Record", "status=waiting": "Cancel",
		"status=undone": "", "status=completed": "", "status=completed&until=1h": "Cancel", "": "", "step=ACTIVE": "Cancel",
	} {
		var verbs []string
		for _, action := range linksBetween(b.get("/aggregates?"+query).text, `id="bulk"`, "</details>") {
			verbs = append(verbs, strings.Fields(action.text)[0])
		}
		require.Equal(t, want, strings.Join(verbs, " "), query)
	}
}

func TestList_BoundsDotsAndKeepsUrgentOnes(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, plan_position, spec_version, state, seq)
		SELECT id, 'extra-' || i, 'do', i, 1, 'SUCCEEDED', i FROM ebb.sagas, generate_series(1, 11) i WHERE aggregate_id = 'parked'`)
	page := b.get("/aggregates?customer=ann").text
	require.Regexp(t, `aria-label="(extra-\d done, ){7}to-booking needs action, and 4 more"`, page)
}

func TestExport_AppliesToSelection(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	file := b.get("/aggregates.csv?ids=booking/done&ids=visit/other").text
	require.Regexp(t, `^source,.*\nvisit,other,Needs action,.*\nbooking,done,Completed,.*,Completed\. 1 step succeeded\.,\n$`, file)
}

func TestSidebar_TalliesAreCurrentOrUnknown(t *testing.T) {
	t.Parallel()
	b := withOutcomes(t)
	b.consume("booking/second", 1, `{}`, saga.OutcomeParked)
	page := b.poll("/operations").text
	require.NotContains(t, page, `class="unknown"`)
	links := linksBetween(page, `id="navigation"`, "</nav>")
	require.Contains(t, links, listLink{"/aggregates?source=booking&status=needs-action", "Bookings 2 to act on ?"})
	require.Contains(t, links, listLink{"/deadletters", "Dead letters ?"})

	b.exec("DROP TABLE ebb.dead_letters CASCADE")
	require.Contains(t, b.poll("/operations").text, `aria-label="Main" class="unknown"`)
}
