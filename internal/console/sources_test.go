package console_test

import (
	"context"
	"fmt"
	"html"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

const guestFacts = "created_by: placed\namount: $.price\ncurrency: {const: CHF}\ncustomer: $.guest\nsearch: $.code\n"

// addSource registers a source and a destination named to-NAME.
func (b fixture) addSource(name, keys string) {
	b.Helper()
	b.registerSource(name, keys)
	file := fmt.Sprintf(`{destination: to-%s, aggregate: %[1]s, on: [placed, changed], base_url: "http://x", idempotent: true,
  request: {url: /x}, result: [{succeeded: status == 200}], undo: none}`, name)
	_, err := b.pool.Exec(b.Context(), `INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, applied_at)
		VALUES ('to-' || $1, 1, '', $2, $1, '{placed,changed}', '{"Idempotency":"same_response"}', 'epoch')`, name, []byte(file))
	require.NoError(b, err)
}

// consume delivers an event whose call has the given outcome, and returns the aggregate's page.
// Version 1 is the create event.
func (b fixture) consume(ref string, version int64, body string, outcome saga.Outcome) string {
	b.Helper()
	name, id, _ := strings.Cut(ref, "/")
	e := &sagastore.Event{
		ID: saga.ID(uuid.New()), Type: "changed", Aggregate: sagastore.Key{Type: name, ID: id}, Version: version,
		Body: []byte(body), CreatedAt: time.Now(),
	}
	if version == 1 {
		e.Type = "placed"
	}
	got, err := b.sagas.Inbox.Ingest(b.Context(), sagastore.Poll{
		Reader: sagastore.Reader{Name: name, Destination: "to-" + name}, Records: []sagastore.Record{{Event: e}},
		Claim: sagastore.ClaimRequest{Destination: "to-" + name, Worker: "w", Limit: 1, Lease: time.Minute,
			Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
				return sagastore.Prepared{Content: []byte(`["POST","","/x",null,{}]`)}
			}},
	})
	require.NoError(b, err)
	_, err = b.sagas.Steps.Record(b.Context(), []sagastore.AttemptResult{{
		Claimed: got[0].Claimed[0], Worker: "w", Result: saga.Result{Outcome: outcome, Reason: "no room", UndoMode: saga.UndoNone},
		Exchange: sagastore.Exchange{Sent: true},
	}})
	require.NoError(b, err)
	return "/aggregates/" + name + "/" + url.PathEscape(id)
}

var (
	listRow = regexp.MustCompile(`(?s)<tr>\n<td class="pick">.*? value="([^"]*)".*?</th>(.*?)<td class="steps">.*?"grow".*?</td>(.*?)<time`)
	tag     = regexp.MustCompile(`<[^>]*>`)
)

// textOf returns the words of an HTML fragment.
func textOf(fragment string) string {
	return strings.Join(strings.Fields(html.UnescapeString(tag.ReplaceAllString(fragment, " "))), " ")
}

// rows returns each row of a list as its SOURCE/ID, its status unless the tab implies it, its customer
// and its amount.
func (b fixture) rows(path string) (out []string) {
	b.Helper()
	a := b.get(path)
	require.Equal(b, 200, a.status, a.text)
	for _, m := range listRow.FindAllStringSubmatch(a.text, -1) {
		out = append(out, textOf(strings.Join(m[1:], " ")))
	}
	return out
}

func TestList_ShowsEverySource(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.addSource("visit", "")
	b.consume("booking/9", 1, `{"price":12.5,"guest":"ann"}`, saga.OutcomeSucceeded)
	b.consume("visit/9", 2, `{}`, saga.OutcomeSucceeded)
	b.consume("booking/10", 1, `{"price":3,"guest":"bob"}`, saga.OutcomeSucceeded)
	b.consume("booking/9", 2, `{}`, saga.OutcomeParked)
	const (
		bob   = "booking/10 Completed bob 3.00 CHF"
		visit = "visit/9 Completed"
		ann   = "booking/9 Needs action ann 12.50 CHF"
	)
	for query, want := range map[string][]string{
		"": {bob, visit, ann}, "source=booking": {bob, ann}, "state=COMPLETED": {bob, visit},
		"status=needs-action": {"booking/9 ann 12.50 CHF"}, "source=visit&state=RUNNING": nil, "customer=ann": {ann},
	} {
		require.Equal(t, want, b.rows("/aggregates?"+query), query)
	}
	for query, status := range map[string]int{"state=late": 400, "after=1": 400, "sorce=visit": 400, "source=hotel": 404} {
		require.Equal(t, status, b.get("/aggregates?"+query).status, query)
	}

	for i := range 25 {
		b.consume(fmt.Sprint("booking/x", i), 1, `{}`, saga.OutcomeSucceeded)
	}
	next := regexp.MustCompile(`id="next" href="([^"]+)"`).FindStringSubmatch(b.get("/aggregates?source=booking").text)
	require.Equal(t, []string{bob, ann}, b.rows(html.UnescapeString(next[1])))
}

func TestConsole_ServesSeveralSources(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.addSource("order", guestFacts+"operators_cancel: false\n")
	odd := b.consume("booking/a/b ?#"+evil, 1, `{"price":7,"guest":"ann","code":"XK-42"}`, saga.OutcomeParked)
	booking := b.consume("booking/1", 1, `{"price":12.5,"guest":"bob"}`, saga.OutcomeSucceeded)
	order := b.consume("order/1", 1, `{"guest":"bob"}`, saga.OutcomeSucceeded)

	for path, want := range map[string]string{
		"/": `href="/aggregates?source=booking"`, odd: "7.00 CHF", "/destinations": "to-booking", "/deadletters": "Dead letters",
		"/find?id=1": `href="` + order + `"`, "/find?id=XK-42": "1 booking matches", order: "operators_cancel: false",
		"/operations/new?action=cancel&source=booking&since=1h": "2 bookings worth 19.50 CHF",
	} {
		a := b.get(path)
		require.Equal(t, 200, a.status, "%s: %s", path, a.text)
		require.Contains(t, a.text, want, path)
		require.NotContains(t, a.text, "<script>alert", path)
	}
	for _, path := range []string{"/aggregates/booking/2", "/aggregates/booking/2/cancel"} {
		require.Equal(t, 404, b.get(path).status, path)
	}
	require.Equal(t, booking, b.get("/find?id=booking%2F1").header.Get("Location"))
	require.Contains(t, b.get("/find?id=bob").text, `href="/aggregates?customer=bob"`)
	require.Equal(t, odd, b.act(actionFields(t, b.get(odd).text, "retry")).header.Get("Location"))

	require.NotContains(t, b.get(order).text, "Undo completed steps")
	compensate := url.Values{"action": {"compensate"}, "reason": {"guest called"}}
	sagas, err := b.sagas.Views.SagasOf(t.Context(), sagastore.Key{Type: "order", ID: "1"})
	require.NoError(t, err)
	compensate.Set("sagaId", sagas[0].ID.String())
	for _, a := range []response{b.get(order + "/cancel"), b.act(compensate)} {
		require.Equal(t, 409, a.status)
		require.Contains(t, a.text, "operators_cancel: false")
	}
	require.Contains(t, b.get(booking).text, "Cancel booking…")
	require.Contains(t, b.get(booking+"/cancel").text, `action="/api`+booking+`/cancel"`)
	require.Equal(t, booking, b.post("/api"+booking+"/cancel", b.cancelForm(booking, "guest called")).header.Get("Location"))
	require.Contains(t, b.poll(booking).text, "guest called")
	require.Equal(t, []string{"order/1 Completed bob Unknown"}, b.rows("/aggregates?state=COMPLETED"))
}

func TestAggregatePage_CompensatesHeldSaga(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	healthy := b.consume("booking/1", 1, `{}`, saga.OutcomeSucceeded)
	require.NotContains(t, b.get(healthy).text, "Undo completed steps")
	b.exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('to-booking', true, 'too many failures')")
	held := b.consume("booking/2", 1, `{}`, saga.OutcomeRejected)

	page := b.get(held).text
	require.Contains(t, page, "Cancel booking…")
	require.Equal(t, held, b.act(actionFields(t, page, "compensate")).header.Get("Location"))
	require.Contains(t, b.get("/api"+held).text, `"rejectedBy":"to-booking"`)
}

func TestList_MasksConfidentialCustomers(t *testing.T) {
	t.Parallel()
	keys, err := keyring.Parse(encryptKey)
	require.NoError(t, err)
	b := withoutSources(t, keys)
	b.registerSource("booking", guestFacts)
	b.registerFile(payFile + payRedact)
	b.ingestBooking("pay", `{"price":1,"guest":"ann-7"}`)
	b.addSource("visit", guestFacts)
	b.consume("visit/1", 1, `{"guest":"bob-8"}`, saga.OutcomeSucceeded)

	require.Contains(t, b.get("/aggregates?customer=ann-7").text, "/aggregates/booking/1", "an admin may filter")
	for _, path := range []string{"/aggregates", "/aggregates.csv", "/aggregates/booking/1"} {
		require.NotRegexp(t, "ann-7|hmac", b.get(path).text, path)
	}
	require.Contains(t, b.get("/aggregates.csv").text, "bob-8", "the other source redacts nothing")
	for path, status := range map[string]int{
		"/aggregates?customer=ann-7": 403, "/aggregates?source=booking&customer=bob": 403, "/find?id=ann-7": 404,
		"/aggregates?source=visit&customer=bob-8": 200, "/api/why/bob-8": 200,
	} {
		require.Equal(t, status, b.getAs(signin.Operator, path).status, path)
	}
}

func TestCancel_ErasedStepIsUndoneManually(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	page := b.consume("booking/1", 1, `{"guest":"ann"}`, saga.OutcomeSucceeded)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET undo_mode = 'pinned'")
	require.NoError(t, err)
	eraser := retention.Eraser{Env: testkit.Env(b.pool)}
	plan, err := eraser.Plan(t.Context(), retention.Selection{Customer: "ann"})
	require.NoError(t, err)
	require.NoError(t, eraser.Erase(t.Context(), plan, sagastore.Action{Who: "ops", Reason: "request 114"}))
	require.Equal(t, []string{"booking/1 Completed Erased Unknown"}, b.rows("/aggregates"))
	require.Contains(t, b.get(page).text, "were erased")

	require.Contains(t, b.get(page+"/cancel").text, "at to-booking.")
	require.Equal(t, 303, b.post("/api"+page+"/cancel", b.cancelForm(page, "guest called")).status)
	_, err = b.sagas.Compensations.Sweep(t.Context(), 0, 10)
	require.NoError(t, err)
	manual := actionFields(t, b.get(page).text, "manual")
	manual.Set("reference", "refund 7")
	done := b.act(manual)
	require.Equal(t, 303, done.status, done.text)
	require.Equal(t, []string{"booking/1 Undone Erased Unknown"}, b.rows("/aggregates"))
}

func TestSourcesPage(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	require.Contains(t, b.get("/sources").text, "No sources yet")

	// The connection string of a source never appears, even if it does not work.
	dsn := filepath.Join(t.TempDir(), "dsn")
	require.NoError(t, os.WriteFile(dsn, []byte("postgres://u:hunter2@/db?host="+t.TempDir()), 0o600))
	spec, err := sources.Parse("trip.yaml", []byte("aggregate: trip\noutbox: {table: public.trips, database: '${file:"+dsn+"}'}"))
	require.NoError(t, err)
	_, err = b.sagas.Definitions.RegisterSource(t.Context(), spec)
	require.NoError(t, err)
	b.addSource("booking", guestFacts)
	for _, source := range []string{"booking", "removed"} {
		err := cdc.RecordGap(t.Context(), b.pool, cdc.Gap{Source: source, Cause: cdc.RecordsExpired, Reason: "offsets 3 to 9 expired"})
		require.NoError(t, err)
	}

	page := b.get("/sources").text
	require.NotContains(t, page, "hunter2")
	unlisted, rest, _ := strings.Cut(page, `id="source-booking"`)
	booking, trip, _ := strings.Cut(rest, `id="source-trip"`)
	require.Contains(t, unlisted, "ebb recover --source removed")
	for _, want := range []string{
		"booking.events", "Events may be missing", "offsets 3 to 9 expired", "ebb recover --source booking",
		`href="/destinations/to-booking"`, "customer: $.guest",
	} {
		require.Contains(t, booking, want)
	}
	for _, want := range []string{"public.trips", "Source unreachable", "Not audited yet"} {
		require.Contains(t, trip, want)
	}
	require.NotContains(t, trip, "to-booking")
}
