package console_test

import (
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/test/testkit/openapi"
)

// document is the OpenAPI document that every call in these tests is validated against.
var document = openapi.At("openapi.yaml")

// TestOpenAPI_MatchesRoutes checks that the document and the route table list the same routes.
func TestOpenAPI_MatchesRoutes(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("openapi.yaml")
	require.NoError(t, err)
	var parsed struct {
		Paths map[string]map[string]any
	}
	require.NoError(t, yaml.Unmarshal(text, &parsed))
	documented := map[string]string{}
	for path, methods := range parsed.Paths {
		for method, operation := range methods {
			fields, ok := operation.(map[string]any)
			if !ok {
				continue // the path's parameters
			}
			role, _ := fields["x-role"].(string)
			documented[strings.ToUpper(method)+" "+path] = role
		}
	}
	require.Equal(t, console.APIRoutes(), documented)
}

func TestOpenAPI_ListsEveryFilter(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("openapi.yaml")
	require.NoError(t, err)
	var parsed struct {
		Paths struct {
			Plan struct {
				Get struct {
					Parameters []struct {
						Name   string
						Schema struct{ Enum []string }
					}
				}
			} `yaml:"/api/plan"`
		}
	}
	require.NoError(t, yaml.Unmarshal(text, &parsed))
	enums := map[string][]string{}
	for _, parameter := range parsed.Paths.Plan.Get.Parameters {
		enums[parameter.Name] = parameter.Schema.Enum
	}
	for _, term := range (inspect.Filter{}).Terms() {
		if term.Name == "exceptIds" { // only the CLI has it
			continue
		}
		require.Contains(t, enums, term.Name, "add the parameter to /api/plan in openapi.yaml")
		if enums[term.Name] != nil {
			require.ElementsMatch(t, term.Choices, enums[term.Name], term.Name)
		}
	}
}

func TestAPI_AcceptsJSON(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 2 {
		b.parked("Gateway timeout")
	}
	plan := planIn(t, b.get("/api/plan?action=retry&destination=inventory").text)
	b.parked("parked after the preview")
	cancel := planIn(t, b.get("/api/plan?action=cancel&id=booking/3").text)
	for _, c := range []struct {
		path, body, want string
		status           int
	}{
		{"/api/destinations/inventory/pause", `{"reason":"maintenance","for":"2h"}`, `"action":"pause"`, 200},
		{"/api/destinations/inventory/pause", `{"reason":"maintenance"}`, `"action":"pause"`, 200},
		{"/api/destinations/inventory/resume", `{"reason":"maintenance finished"}`, `"action":"resume"`, 200},
		{"/api/destinations/inventory/resume", `{"why":"maintenance finished"}`, `unknown field`, 400},
		{"/api/operations", `{"plan":"` + plan + `","reason":"the gateway is back"}`, `"items":2`, 200},
		{"/api/operations/1/pause", `{"reason":"too fast"}`, `"state":"PAUSED"`, 200},
		{"/api/operations", `{"action":"retry","reason":"everything"}`, `unknown field`, 400},
		{"/api/aggregates/booking/3/cancel", `{"plan":"` + cancel + `","reason":"the guest called"}`, `"aggregateId":"3"`, 200},
		{"/api/deadletters/retry", `{"reason":"the header is right now"}`, `preview`, 400},
	} {
		r := httptest.NewRequestWithContext(signin.WithUser(t.Context(), signin.User{Name: "kim", Role: signin.Admin}),
			"POST", c.path, strings.NewReader(c.body))
		r.Header.Set("Content-Type", "application/json")
		w := httptest.NewRecorder()
		b.console.ServeHTTP(w, r)
		require.Equal(t, c.status, w.Code, "%s %s", c.path, w.Body)
		require.Contains(t, w.Body.String(), c.want, c.path)
		document.Check(t, r, c.body, w)
	}
	for _, path := range []string{
		"/api/status", "/api/why/1", "/api/operations", "/api/operations/1", "/api/destinations",
		"/api/destinations/inventory", "/api/deadletters",
		"/api/plan?action=cancel&since=1h", "/api/openapi.yaml",
	} {
		require.Equal(t, 200, b.get(path).status, path)
	}
}

func TestAPI_ReportsMissingBodyAsProblem(t *testing.T) {
	t.Parallel()
	a := withOutcomes(t).post("/api/destinations/to-booking/pause", nil)
	require.Equal(t, 400, a.status)
	require.Equal(t, "application/problem+json", a.header.Get("Content-Type"))
}
