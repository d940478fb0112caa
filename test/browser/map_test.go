//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const (
	employeeSource = `aggregate: employee
outbox: { table: public.employee_outbox }
fields: { key: ref, type: type, time: created_at }
created_by: hired
unique_by: { hired: once, started: once }
`
	// %[1]s is the destination, and %[2]s holds its other keys.
	employeeDestination = `destination: %[1]s
aggregate: employee
base_url: "${env:API}/%[1]s"
idempotent: true
request: { url: /accounts, body: { ref: "{{ meta.aggregateId }}" } }
result: [{ succeeded: status == 200 }]
undo: none
%[2]s
`
	// failingSystem is the last destination, both by name and by its dependencies.
	failingSystem = "workstation"
)

// system returns the name of the healthy destination with an index.
func system(i int) string {
	names := []string{
		"directory", "email", "calendar", "chat", "payroll", "benefits", "badge", "vpn",
		"background-check-provider", "wiki", "expenses", "training",
	}
	if i < len(names) {
		return names[i]
	}
	return fmt.Sprintf("%s-%d", names[i%len(names)], i/len(names)+1)
}

// mapShape is a number of destinations that form parallel chains. Those from the index later on receive a second event.
type mapShape struct{ destinations, chains, later int }

func (s mapShape) events() []string {
	if s.later < s.destinations {
		return []string{"hired", "started"}
	}
	return []string{"hired"}
}

// keys returns the event and the dependency of the destination with an index.
func (s mapShape) keys(i int) string {
	keys := "on: hired"
	if i >= s.later {
		keys = "on: started\non_rejected: park"
	}
	if i >= s.chains {
		keys += "\nafter: " + system(i-s.chains)
	}
	return keys
}

// startOnboarding starts an installation without amounts, and hires three employees. It returns once the last
// destination has rejected Ebb's credentials.
func startOnboarding(t *testing.T, shape mapShape) hotel {
	t.Helper()
	api := &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response {
		if r.Path == "/"+failingSystem+"/accounts" {
			return fakeapi.JSON(http.StatusUnauthorized, "{}")
		}
		return fakeapi.JSON(http.StatusOK, "{}")
	}}
	keys := map[string]string{failingSystem: shape.keys(shape.destinations - 1)}
	for i := range shape.destinations - 1 {
		keys[system(i)] = shape.keys(i)
	}
	h := startEmployer(t, api, keys)
	h.hireThree(shape.events()...)
	h.await("ebb.steps WHERE failure_status = 401")
	return h
}

// startEmployer starts an installation for employees. keys holds the keys that each destination adds to employeeDestination.
func startEmployer(t *testing.T, api *fakeapi.API, keys map[string]string) hotel {
	t.Helper()
	h := hotel{t: t, sources: t.TempDir()}
	h.write(h.sources, "employee.yaml", employeeSource)
	destinations := t.TempDir()
	for name, own := range keys {
		h.write(destinations, name+".yaml", fmt.Sprintf(employeeDestination, name, own))
	}
	dsn := testkit.DB(t, sagastore.Migrate)
	_, err := testkit.Pool(t, dsn).Exec(t.Context(), fmt.Sprintf(incidentTable, "employee"))
	require.NoError(t, err)
	h.Ebb = harness.Start(t, harness.Options{
		DSN: dsn, Destinations: destinations, Env: []string{"API=" + api.Start(t)},
		Slot: testkit.Name(t, "slot"), Args: []string{"--sources", h.sources},
	})
	return h
}

// hireThree writes the events for each of the employees E-101 to E-103.
func (h hotel) hireThree(events ...string) {
	_, err := h.DB().Exec(h.t.Context(), `INSERT INTO public.employee_outbox (ref, type, payload)
		SELECT 'E-10' || n, type, '{}' FROM generate_series(1, 3) n, unnest($1::text[]) type ORDER BY type`, events)
	require.NoError(h.t, err)
}

func TestMap_ShowsTheFailingDestination(t *testing.T) {
	t.Parallel()
	for name, shape := range map[string]mapShape{
		"13-chained":  {13, 1, 13},
		"30-parallel": {30, 30, 30},
		"30-events":   {30, 3, 15},
	} {
		t.Run(name, func(t *testing.T) {
			h := startOnboarding(t, shape)
			b := openTab(t, h.API())
			b.resize(1280, 720)
			b.open("/")
			b.waitText("#node-"+failingSystem, "Down")
			b.waitText("h1", "3 employees need action")
			b.screenshot("map-" + name + "-1280")
			require.Len(t, b.texts(".node"), shape.destinations)
			b.until(`[...document.querySelectorAll(".flow, html")].every(e => e.scrollWidth === e.clientWidth)`, "nothing scrolls sideways")
			b.until(`document.querySelector(".node.bad").getBoundingClientRect().bottom < innerHeight`, "the failing destination is in view")
			require.NotRegexp(t, `(?i)\borders?\b|total`, b.texts("body")[0])
			b.checkPage("map-" + name)

			b.click(".problem a[data-item]")
			b.until(`document.getElementById("pick-all").checked || document.getElementById("pick-all").click()`, "all rows are selected")
			b.waitText("#picked", "3 selected")
			require.NotRegexp(t, `(?i)\borders?\b|total|unknown`, b.texts("body")[0])
			b.screenshot("employees-" + name)
		})
	}
}
