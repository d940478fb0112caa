package console_test

import (
	"maps"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/test/testkit"
)

// hostile maps values to whether every parameter must reject them. The others must not cause a 5xx.
var hostile = map[string]bool{
	"ab\x00c": true, "ab\xffc": true,
	"-1": false, "2147483648": false, "9223372036854775807": false, "9223372036854775808": false, "1e999999999": false,
	"2562047h": false, "0000-01-01T00:00:00+23:00": false,
}

const (
	selectionParameters = "action=retry&destination=inventory&id=&ids=&source=&status=&code=&error=&customer=&since=&until=&rate="
	letterParameters    = "id=&topic=&cause=&since="
)

// parameters maps routes to their query or body parameters with valid values. An empty value marks
// an optional parameter.
var parameters = map[string]string{
	"GET /find":                    "id=1",
	"GET /aggregates":              "source=&state=&status=&customer=&after=",
	"GET /operations/new":          selectionParameters,
	"GET /api/plan":                selectionParameters,
	"GET /audit":                   "who=&action=&target=&since=&until=&after=",
	"GET /operations":              "after=",
	"GET /deadletters":             letterParameters + "&after=",
	"GET /deadletters/retry":       letterParameters,
	"GET /api/deadletters/retry":   letterParameters,
	"GET /api/deadletters/dismiss": letterParameters,

	"GET /api/aggregates/{source}/{aggregateId}": "eventId=1&wait=1ms",

	"POST /api/actions/preview": "action=manual&sagaId={sagaId}&destination=inventory&" +
		"direction=do&reference=w&response={}&status=",
	"POST /api/actions": "reason=r&plan=&action=manual&sagaId={sagaId}&destination=inventory&" +
		"direction=do&reference=w&response={}&status=",
	"POST /api/aggregates/{source}/{aggregateId}/cancel": "reason=r&plan=",
	"POST /api/results":                                  "destination=inventory&direction=do&key={sagaId}&id=&payload=p",
	"GET /api/sheet":                                     "destination=inventory&direction=do&since=1h",
	"POST /api/plan/sheet":                               "sheet=a&responseStatus=&withoutResponse=",
	"POST /api/operations":                               "reason=r&plan=",
	"POST /api/operations/{id}/{action}":                 "reason=r",
	"POST /api/deadletters/retry":                        "reason=r&plan=",
	"POST /api/deadletters/dismiss":                      "reason=r&plan=",
	"POST /api/destinations/{name}/compensate":           "reason=r&plan=",
	"POST /api/destinations/{name}/conditions/{version}": "reason=r&use=old",
	"POST /api/destinations/{name}/{action}":             "reason=r&for=&for[=&for]=",
}

// jsonOf encodes values without replacing invalid UTF-8. The value of the field raw is not quoted.
func jsonOf(values url.Values, raw string) string {
	var fields []string
	for name := range values {
		value := strings.ReplaceAll(values.Get(name), "\x00", `\u0000`)
		if name != raw {
			value = `"` + value + `"`
		}
		fields = append(fields, `"`+name+`":`+value)
	}
	return "{" + strings.Join(fields, ",") + "}"
}

// prober sends hostile values to the console.
type prober struct {
	fixture
	saga string // has a parked step
}

func (p *prober) park() {
	p.parked("timeout")
	require.NoError(p, p.pool.QueryRow(p.Context(), "SELECT saga_id::text FROM ebb.steps WHERE state = 'PARKED' LIMIT 1").Scan(&p.saga))
}

func (p *prober) send(method, pattern, kind, body string, reject bool) {
	fill := strings.NewReplacer("{$}", "", "{id}", "1", "{source}", "booking", "{aggregateId}", "1",
		"{name}", "inventory", "{version}", "1", "{action}", "pause", "{sagaId}", p.saga, "%7BsagaId%7D", p.saga)
	by := signin.WithUser(p.Context(), signin.User{Name: "kim", Role: signin.Admin})
	r := httptest.NewRequestWithContext(by, method, fill.Replace(pattern), strings.NewReader(fill.Replace(body)))
	r.Header.Set("Content-Type", kind)
	w := httptest.NewRecorder()
	p.console.ServeHTTP(w, r)
	assert.True(p, w.Code < 500 && (!reject || w.Code == 400 || w.Code == 422), "status %d for %s %s %q", w.Code, method, r.URL, body)

	// Restore the state, so that a conflict does not hide what the next value would do.
	switch {
	case w.Code >= 400:
	case r.URL.Path == "/api/destinations/inventory/pause":
		p.post("/api/destinations/inventory/resume", url.Values{"reason": {"r"}})
	}
}

// probe substitutes value for each of the route's parameters in turn.
func (p *prober) probe(route, value string, reject bool) {
	method, pattern, _ := strings.Cut(route, " ")
	all, err := url.ParseQuery(parameters[route])
	require.NoError(p, err)
	send := func(pattern, name string) {
		values := maps.Clone(all)
		maps.DeleteFunc(values, func(_ string, v []string) bool { return v[0] == "" })
		if name != "" {
			values.Set(name, value)
		}
		if method == "GET" {
			p.send(method, pattern+"?"+values.Encode(), "", "", reject)
			return
		}
		p.send(method, pattern, "application/json", jsonOf(values, ""), reject)
		p.send(method, pattern, "application/json", jsonOf(values, name), reject)
		p.send(method, pattern, "application/x-www-form-urlencoded", values.Encode(), reject)
	}
	for segment := range strings.SplitSeq(pattern, "/") {
		if strings.HasPrefix(segment, "{") && segment != "{$}" {
			send(strings.Replace(pattern, segment, url.PathEscape(value), 1), "")
		}
	}
	for name := range all {
		send(pattern, name)
	}
}

func TestRoutes_HandleHostileValues(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := &prober{fixture: setup(t)}
	p.park()

	routes := maps.Clone(parameters)
	for _, r := range console.Routes() {
		route := r[0] + " " + r[1]
		require.True(t, r[0] == "GET" || parameters[route] != "", "list the parameters of %s", route)
		routes[route] = parameters[route]
	}
	for _, route := range slices.Sorted(maps.Keys(routes)) {
		for value, reject := range hostile {
			p.probe(route, value, reject)
		}
	}
}
