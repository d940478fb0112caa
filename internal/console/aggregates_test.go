package console_test

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console"
	"github.com/ebbline/ebb/internal/console/signin"
)

func TestAggregateAPI_ReturnsMaskedOutcomes(t *testing.T) {
	t.Parallel()
	b, _ := withSecrets(t, secrets{pan: "4111111111111111", pin: "7391", guest: "ada", token: "tok_alpha"}, guestFacts, true)
	got := b.get("/api/aggregates/booking/1")
	require.Equal(t, http.StatusOK, got.status)
	require.Contains(t, got.text, `"pay":{"state":"SUCCEEDED","status":200,"response":{"id":"ch_1","token":"***","echo":"***"}}`)

	got = b.get("/api/aggregates/booking/9")
	require.Equal(t, http.StatusNotFound, got.status)
	require.Equal(t, "application/problem+json", got.header.Get("Content-Type"))
}

// sendScoped sends a request with a token that may read the outcomes of one source.
func (b fixture) sendScoped(source, method, path string) response {
	user := signin.User{Name: "service", Role: signin.Outcomes, Sources: []string{source}}
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, httptest.NewRequestWithContext(signin.WithUser(b.Context(), user), method, path, nil))
	return response{w.Code, w.Header(), w.Body.String()}
}

func TestRoutes_OutcomesRoleReadsOnlyItsOwnOutcomes(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("Gateway timeout")
	fill := strings.NewReplacer("{$}", "", "{source}", "booking")
	for _, route := range console.Routes() {
		path := regexp.MustCompile(`{\w+}`).ReplaceAllString(fill.Replace(route[1]), "1")
		want := http.StatusForbidden
		if route == [2]string{"GET", "/api/aggregates/{source}/{aggregateId}"} {
			want = http.StatusOK
		}
		require.Equal(t, want, b.sendScoped("booking", route[0], path).status, "own source: %s %s", route[0], path)

		other := b.sendScoped("guest", route[0], path+"?source=guest")
		require.Equal(t, http.StatusForbidden, other.status, "other source: %s %s", route[0], path)
		require.NotContains(t, other.text, `href="/destinations"`, "the navigation counts the problems of all sources")
	}

	existing := b.sendScoped("guest", "GET", "/api/aggregates/booking/1")
	require.Contains(t, existing.text, "service may read only the outcomes of these sources: guest")
	require.Equal(t, existing.text, b.sendScoped("guest", "GET", "/api/aggregates/booking/9").text, "reveals which IDs exist")
	require.Equal(t, http.StatusNotFound, b.sendScoped("guest", "GET", "/api/aggregates/guest/..%2Fbooking%2F1").status)
	require.Equal(t, http.StatusOK, b.getAs(signin.Viewer, "/api/aggregates/booking/1").status)
}
