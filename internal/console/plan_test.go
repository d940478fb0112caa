package console_test

import (
	"html"
	"maps"
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// planIn returns the first plan ID in a page or JSON response.
func planIn(t *testing.T, text string) string {
	t.Helper()
	found := regexp.MustCompile(`"plan"(?: value=|:)"([^"]+)"`).FindStringSubmatch(text)
	require.NotNil(t, found, "no plan in %s", text)
	return found[1]
}

// act previews the action in a page's form and confirms it. If the preview fails, it returns that
// response.
func (b fixture) act(fields url.Values) response {
	b.Helper()
	previewed := maps.Clone(fields)
	previewed.Del("reason")
	preview := b.post("/api/actions/preview", previewed)
	if preview.status != 200 {
		return preview
	}
	confirmed := url.Values{"reason": fields["reason"]}
	for _, field := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(preview.text, -1) {
		confirmed.Set(field[1], html.UnescapeString(field[2]))
	}
	return b.post("/api/actions", confirmed)
}

// cancelForm previews the cancel of the aggregate on a page, and returns the form that confirms it.
func (b fixture) cancelForm(page, reason string) url.Values {
	b.Helper()
	return url.Values{"plan": {planIn(b.T, b.get(page+"/cancel").text)}, "reason": {reason}}
}

func TestActions_RequireCurrentPreview(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	page := b.consume("booking/1", 1, `{}`, saga.OutcomeParked)
	skip := actionFields(t, b.get(page).text, "skip")
	require.Equal(t, 400, b.post("/api/actions", skip).status, "no plan")
	require.Equal(t, 400, b.post("/api"+page+"/cancel", url.Values{"reason": {"guest called"}}).status, "no plan")

	cancel := b.cancelForm(page, "guest called")
	manual := actionFields(t, b.get(page).text, "manual")
	manual.Set("reference", "WHERE")
	require.Contains(t, b.act(manual).text, "still the placeholder")
	manual.Set("reference", "ticket 7")
	manual.Set("reason", "TEXT")
	require.Contains(t, b.act(manual).text, "still the placeholder")
	manual.Set("reason", "booked by phone")
	require.Equal(t, 303, b.act(manual).status)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.steps SET undo_mode = 'pinned'")
	require.NoError(t, err)

	stale := b.post("/api"+page+"/cancel", cancel)
	require.Equal(t, 409, stale.status)
	require.Contains(t, stale.text, "changed since the preview")
	require.Len(t, b.rows("/aggregates?state=COMPLETED"), 1)
}

func TestOperationForm_ResolvesSteps(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	b.parked("timeout")
	b.parked("no address")
	require.NotContains(t, b.get("/operations/new?action=resolve&error=timeout").text, `class="notice bad"`, "nothing has been entered yet")
	require.Equal(t, 400, b.get("/operations/new?action=resolve&resolution=&error=timeout").status)
	page := b.get("/operations/new?action=resolve&resolution=skip&withoutResponse=false&error=timeout").text
	require.Contains(t, page, "The call is given up")
	require.Contains(t, page, ">Skip 2 steps for 2 bookings worth 199.80 CHF</button>")
	require.Contains(t, page, "If you skip a refund, the customer stays charged.")
	require.NotContains(t, page, "continue as usual")
	refused := b.get("/operations/new?action=resolve&resolution=not-happened&error=timeout").text
	require.Contains(t, refused, "Unchanged: step is not in doubt")
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {planIn(t, page)}, "reason": {"obsolete"}}).status)
	require.NotContains(t, page, "Resolve", "no command has that name")
	for _, path := range []string{"/aggregates?status=needs-action", "/operations", "/operations/1"} {
		require.NotContains(t, b.get(path).text, "Resolve", path)
	}
	require.Equal(t, 400, b.get("/api/plan?action=retry&resolution=skip&error=timeout").status)
}

func TestOperationForm_StartsPreviewedPlanOnce(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	b.parked("timeout")
	b.parked("no address")
	page := b.get("/operations/new?action=cancel&destination=inventory&error=timeout").text
	require.Contains(t, page, ">Cancel 2 bookings worth 199.80 CHF</button>")
	b.parked("timeout")

	form := url.Values{"plan": {planIn(t, page)}, "reason": {"out of stock"}, "error": {"address"}}
	require.Equal(t, 400, b.post("/api/operations", form).status, "a filter edited after the preview")
	form.Del("error")
	require.Equal(t, 400, b.post("/api/operations?error=address", form).status)
	for range 2 {
		require.Equal(t, "/operations/1", b.post("/api/operations", form).header.Get("Location"))
	}
	require.Contains(t, b.get("/api/operations/1").text, `"items":2,`)
}

func TestOperationForm_AppliesToSelectedOrders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 3 {
		b.parked("timeout")
	}
	page := b.get("/operations/new?action=retry&source=booking&ids=booking/1&ids=booking/3").text
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {planIn(t, page)}, "reason": {"fixed"}}).status)
	items := b.get("/operations/1/items/PENDING").text
	require.Contains(t, items, `href="/aggregates/booking/1"`)
	require.NotContains(t, items, `href="/aggregates/booking/2"`)
	require.Contains(t, items, `href="/aggregates/booking/3"`)
	for _, ids := range []string{"ids=", "ids=booking/1&ids=", "ids=booking/1&ids=booking/4", "ids[0]=booking/1"} {
		require.Equal(t, 400, b.get("/api/plan?action=cancel&source=booking&"+ids).status, ids)
	}
}

func TestConsole_RejectsFieldsItWouldIgnore(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked("timeout")
	for _, path := range []string{
		"/api/plan?action=cancel&since=1h&custmer=c", "/operations/new?action=cancel&since=1h&since=5m",
		"/api/plan?action=cancel&since=1h&customer=&customer=c", "/api/plan?action=cancel&since=1h&customer=a;b",
		"/api/plan?action=cancel&since=1h&customer[0]=c", "/api/plan?action=resend&destination=inventory&since=1h&error=x",
		"/api/deadletters/dismiss?customer=c", "/deadletters/retry?destination=inventory", "/api/destinations/inventory/compensate?id=1",
	} {
		require.Equal(t, 400, b.get(path).status, path)
	}
	require.Equal(t, 400, b.post("/api/destinations/inventory/pause", url.Values{"reason": {"r"}, "until": {"2h"}}).status)
	for action, field := range map[string]string{"skip": "response", "retry": "reference", "compensate": "destination"} {
		sagaID := actionFields(t, b.get(page).text, "skip").Get("sagaId")
		body := `{"sagaId":"` + sagaID + `","action":"` + action + `","` + field + `":"inventory"}`
		require.Equal(t, 400, b.sendAs(signin.Admin, "POST", "/api/actions/preview", body).status, action)
	}
}

func TestHoldRelease_ListsReleasedOrders(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.consume("booking/1", 1, `{}`, saga.OutcomeSucceeded)
	b.exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('to-booking', true, 'too many failures')")
	b.consume("booking/2", 1, `{}`, saga.OutcomeRejected)

	const path = "/destinations/to-booking/compensate"
	released := b.post("/api"+path, url.Values{"plan": {planIn(t, b.get(path).text)}, "reason": {"the rejections are valid"}})
	rows := b.rows(released.header.Get("Location"))
	require.Len(t, rows, 1)
	require.Regexp(t, "^booking/2 (In progress|Undone)", rows[0])
}

func TestHoldRelease_RequiresPreview(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	_, err := b.pool.Exec(t.Context(), "INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('inventory', true, 'test')")
	require.NoError(t, err)
	const path = "/destinations/inventory/compensate"
	require.Contains(t, b.get("/").text, `href="`+path+`"`)
	form := url.Values{"reason": {"the rejections are valid"}}
	require.Equal(t, 400, b.post("/api"+path, form).status)
	form.Set("plan", planIn(t, b.get(path).text))
	require.Equal(t, 303, b.post("/api"+path, form).status)
	require.Contains(t, b.get("/api/destinations/inventory").text, `"onHold":false`)
	require.NotContains(t, b.get("/api"+path).text, `"plan"`)
}
