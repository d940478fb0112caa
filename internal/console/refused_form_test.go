package console_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
)

// inDoubt returns the page of a booking whose call may have been processed.
func (b fixture) inDoubt() (page string) {
	b.Helper()
	page = b.parked("timeout")
	b.exec("UPDATE ebb.steps SET doubt = 'attempt', sent_until = now() WHERE state = 'PARKED' AND destination = 'inventory'")
	return page
}

// pagesWithForms loads each page of the console, in a state in which it shows its forms.
func pagesWithForms(t *testing.T) (b fixture, pages map[string]response) {
	b = afterChangedCondition(t)
	order := b.inDoubt()
	b.exec("INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('inventory', true, 'test')")
	require.Equal(t, 303, b.post("/api/destinations/pay/pause", url.Values{"reason": {"maintenance"}}).status)
	const skip = "/operations/new?action=resolve&resolution=skip&destination=inventory"
	require.Equal(t, 303, b.submit(b.get(skip).formWith(t, "reason").with("reason", "obsolete")).status)
	b.hold("placed", "changed")

	b.addDeadLetters(1)
	dismissal := url.Values{"plan": {planIn(t, b.get("/deadletters/retry?topic=other").text)}, "reason": {"a test"}}
	result := b.post("/api/deadletters/dismiss", dismissal).header.Get("Location")

	pages = map[string]response{}
	for _, path := range []string{
		"/", "/find?id=nothing", "/aggregates", order, "/aggregates/booking/1/cancel", "/operations", "/operations/new", skip, "/operations/1",
		"/operations/1/items/PENDING", "/operations/sheet", "/deadletters", "/deadletters/1", "/deadletters/retry?id=1&id=2",
		"/destinations", "/destinations/inventory", "/destinations/pay", "/destinations/inventory/compensate",
		"/destinations/pay/conditions/2", "/sources", "/audit", result,
	} {
		pages[path] = b.get(path)
	}
	pages["/api/actions/preview"] = b.submit(pages[order].formWith(t, "response").with("action", "not-happened"))
	return b, pages
}

// withValidValues fills in what a form requires. It chooses the answers that use the most fields.
func withValidValues(f htmlForm) htmlForm {
	valid := map[string]string{"reason": "checked", "reference": "T-1", "resolution": "manual", "use": "old", "since": "2h", "sheet": "x"}
	if f.action == "/operations/new" {
		valid["action"] = "resolve"
	}
	if f.action == "/api/actions/preview" {
		valid["action"] = "happened"
	}
	if f.action == "/deadletters/retry" {
		f.values = url.Values{"id": {"1", "2"}}
	}
	for _, n := range f.fields {
		if value, known := valid[attrOf(n, "name")]; known {
			f = f.with(attrOf(n, "name"), value)
		}
	}
	return f
}

func TestForms_KeepInputAndMarkEveryField(t *testing.T) {
	t.Parallel()
	b, pages := pagesWithForms(t)
	var submitted []string
	for path, page := range pages {
		for _, f := range page.forms(t) {
			submitted = append(submitted, f.method+" "+f.action)
			for _, n := range f.fields {
				if name := attrOf(n, "name"); name != "ids" { // the list's rows are selected, and nothing is typed
					t.Logf("field %s of %s on %s", name, f.action, path)
					b.checkRefusals(withValidValues(f), name, attrOf(n, "type"))
				}
			}
		}
	}

	// A new page or action must join pagesWithForms, unless it has no form.
	reached := http.NewServeMux()
	var missing []string
	for _, route := range console.Routes() {
		isPage := route[0] == "GET" && !strings.HasPrefix(route[1], "/api/")
		if isPage || route[0] == "POST" {
			missing = append(missing, route[0]+" "+route[1])
			reached.Handle(route[0]+" "+route[1], http.NotFoundHandler())
		}
	}
	for path := range pages {
		submitted = append(submitted, "GET "+path)
	}
	for _, request := range submitted {
		method, path, _ := strings.Cut(request, " ")
		_, pattern := reached.Handler(httptest.NewRequestWithContext(t.Context(), method, path, nil))
		missing = slices.DeleteFunc(missing, func(route string) bool { return route == pattern })
	}
	require.ElementsMatch(t, []string{"POST /api/results", "GET /assets/{name}"}, missing)
}

// checkRefusals submits bad values in one field of a form.
func (b fixture) checkRefusals(f htmlForm, name, kind string) {
	b.Helper()
	if kind == "radio" { // a browser submits one of the choices, or none
		f.values = f.values.Clone()
		f.values.Del(name)
		refused := b.submit(f)
		require.Equal(b, 400, refused.status)
		if !f.values.Has("plan") { // the page of a plan is not shown again, because that would make another
			require.Equal(b, f.values, refused.requireMarked(b.T, name).values)
		}
		return
	}

	refused := b.submit(f.with(name, "<a\x00"))
	require.Equal(b, 400, refused.status, "no field takes a NUL")
	shown := refused.requireMarked(b.T, name)
	require.Equal(b, kind != "checkbox", shown.values.Get(name) == "<a\uFFFD")
	for other := range f.values {
		if other != name {
			require.Equal(b, f.values[other], shown.values[other], other)
		}
	}

	nonsense := strings.Repeat("?", 501)
	refused = b.submit(f.with(name, nonsense))
	if refused.status == 200 { // the field takes any text
		return
	}
	require.Less(b, refused.status, 500)
	refused.problem(b.T)
	if kind != "checkbox" {
		require.Equal(b, nonsense, refused.formWith(b.T, name).values.Get(name))
	}
}

func TestRefusedFilter_NamesItsField(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	require.Equal(t, 303, b.post("/api/destinations/inventory/pause", url.Values{"reason": {"maintenance"}}).status)
	for path, field := range map[string]string{
		"/aggregates?since=soon":                                           "since",
		"/aggregates?step=soon":                                            "step",
		"/aggregates?destination=inventry":                                 "destination",
		"/aggregates?since=1h&until=2h":                                    "until",
		"/operations/new?action=replay&since=1h":                           "destination",
		"/operations/new?action=cancel&destination=inventory":              "step",
		"/operations/new?action=resolve&id=1&resolution=":                  "resolution",
		"/operations/new?action=resolve&id=1&resolution=manual&reference=": "reference",
		"/audit?until=soon":                                                "until",
		"/api/sheet?destination=inventry":                                  "destination",
		"/operations/new?action=retry&id=1&rate=-1":                        "rate",
		"/operations/new?action=retry&id=1&rate=1.5":                       "rate",
		"/operations/new?action=retry&id=99":                               "id",
	} {
		t.Log(path)
		call(t, b.console, "GET", path, nil, "Accept", browserAccepts).requireMarked(t, field)
	}

	refused := b.get("/aggregates?status=needs-action&code=rejected&since=soon&error=timeout&after=x")
	require.Contains(t, refused.text, "Correct “Created since (UTC)”")
	kept := refused.requireMarked(t, "since").values
	require.Equal(t, []string{"needs-action", "rejected", "timeout", ""},
		[]string{kept.Get("status"), kept.Get("code"), kept.Get("error"), kept.Get("after")})

	require.Contains(t, b.get("/api/plan?action=retry&id=1&rate=x").text, `"rate: must be a whole number"`)
	require.Contains(t, b.get("/deadletters?id=x").problem(t), "ID: this must be a whole number")
	require.Contains(t, b.get("/find?id=a%00").text, "value=\"a\uFFFD\" aria-invalid=\"true\"")
}

func TestForms_AcceptWhatIsPlainlyMeant(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	for _, query := range []string{"since=1w", "since=+2h+", "rate=+5%C2%A0&id=1", "id=+1+"} {
		require.NotEmpty(t, planIn(t, b.get("/operations/new?action=retry&"+query).text), query)
	}
	require.Contains(t, b.get("/aggregates?since=1w").text, "1w ago")
	require.Equal(t, 400, b.get("/api/plan?action=retry&id=1&since=+").status, "a blank value must not widen a selection")

	require.Equal(t, 200, b.sendAs(signin.Admin, "POST", "/api/destinations/inventory/pause", `{"reason":"ticket\u00a042"}`).status)
	require.Contains(t, b.get("/audit").text, "ticket 42")
}

func TestRefusedConfirmation_KeepsItsPlan(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	confirm := b.get("/operations/new?action=retry&error=timeout").formWith(t, "reason")
	b.parked("timeout") // it matches, but the user has not seen it

	refused := b.submit(confirm.with("reason", "fixed\u200b"))
	require.Equal(t, 400, refused.status)
	require.Contains(t, refused.text, "Retry 1 ")
	again := refused.requireMarked(t, "reason")
	require.Equal(t, confirm.values.Get("plan"), again.values.Get("plan"))
	require.Equal(t, 303, b.submit(again.with("reason", "fixed")).status)
	require.Contains(t, b.get("/api/operations/1").text, `"items":1`)
}

func TestForms_IgnoreFieldsThatTheAnswerDoesNotUse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.inDoubt()
	require.NotContains(t, b.get(page).text, `http-equiv="refresh"`, "without JavaScript, it would discard the answer")
	require.Contains(t, b.get("/destinations").text, `http-equiv="refresh"`)
	question := b.get(page).formWith(t, "response")

	refused := b.submit(question.with("action", "happened"))
	require.Equal(t, 400, refused.status)
	question = refused.requireMarked(t, "response")
	tooLong := strings.Repeat("x", 70_000)
	require.Equal(t, tooLong, b.submit(question.with("response", tooLong)).requireMarked(t, "response").values.Get("response"))
	for _, response := range []string{`{"id":"r-1"}`, "\x00", tooLong} {
		preview := b.submit(question.with("action", "not-happened", "response", response, "withoutResponse", "on"))
		require.Equal(t, 200, preview.status)
		require.False(t, preview.formWith(t, "reason").values.Has("response"))
	}

	selection := b.get("/operations/new").formWith(t, "action").with("resolution", "skip", "reference", "T-1", "withoutResponse", "true")
	for _, f := range []htmlForm{
		selection.with("action", "resolve", "id", "1"),
		selection.with("action", "retry", "id", "1"),
		selection.with("action", "replay", "id", "1", "destination", "inventory", "step", "PARKED", "error", "timeout"),
	} {
		require.Equal(t, 200, b.submit(f).status, f.values)
	}
}

func TestConflict_KeepsResponseAndLeadsToOrder(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.inDoubt()
	const pasted = `{"id":"r-1"}`
	yes := b.get(page).formWith(t, "response").with("action", "happened", "response", pasted, "withoutResponse", "on")
	confirm := b.submit(yes).formWith(t, "reason").with("reason", "seen in the dashboard")
	colleague := b.submit(yes.with("response", `{"id":"r-2"}`)).formWith(t, "reason")
	require.Equal(t, 303, b.submit(colleague.with("reason", "asked the warehouse")).status)

	for _, stale := range []htmlForm{yes, confirm} {
		refused := b.submit(stale)
		require.Equal(t, 409, refused.status)
		require.NotContains(t, refused.problem(t), ":", "the message has a prefix")
		require.Contains(t, refused.text, `id="back" href="`+page+`"`)
		require.Contains(t, innerText(refused.content(t)), pasted)
		require.Regexp(t, `Latest action: <strong>operator-1</strong> chose “record inventory call as happened”, <time.*asked the warehouse`,
			refused.text)
	}
}

func TestRefusedSheet_ComesBackWithItsForm(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.inDoubt()
	const mistaken = "question,answer\nq1,perhaps\n"
	upload := b.get("/operations/sheet").formWith(t, "sheet")
	refused := b.submit(upload.with("sheet", mistaken))
	require.Equal(t, mistaken, refused.requireMarked(t, "sheet").values.Get("sheet"))
	require.Regexp(t, "[Ll]ine 2", refused.problem(t))
	b.submit(upload.with("sheet", "question,answer\nq1,rejected\n", "responseStatus", "999")).requireMarked(t, "responseStatus")

	uploaded := b.uploadSheet(mistaken, "")
	require.Regexp(t, `name="file"[^>]* aria-invalid="true"`, uploaded.text)
	require.Contains(t, uploaded.text, "choose it again")
}

func TestRefusedForm_HasAnAddressThatLoads(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for path, page := range map[string]string{
		"/api/actions/preview":               "/aggregates",
		"/api/aggregates/booking/1/cancel":   "/aggregates/booking/1",
		"/api/operations":                    "/operations",
		"/api/operations/1/stop":             "/operations/1",
		"/api/plan/sheet":                    "/operations/sheet",
		"/api/deadletters/dismiss":           "/deadletters",
		"/api/destinations/pay/pause":        "/destinations/pay",
		"/api/destinations/pay/conditions/2": "/destinations/pay/conditions/2",
	} {
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(signin.WithUser(t.Context(), signin.User{Role: signin.Admin}), "GET", path, nil)
		r.Header.Set("Accept", browserAccepts)
		b.console.ServeHTTP(w, r)
		require.Equal(t, page, w.Header().Get("Location"), path)
	}
}
