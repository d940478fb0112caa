package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// TestSSRFAndRedirects checks that Ebb connects only to the address in base_url, and never to an
// address that cannot host a destination. A redirect is treated as a misconfiguration, so only the
// destination sees the credentials.
func TestSSRFAndRedirects(t *testing.T) {
	t.Parallel()
	other := startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(200, `{"transaction":{"id":"stolen"}}`) })
	var w *fakeAPI
	w = startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		switch c.Destination {
		case "found", "moved", "permanent":
			status := map[string]int{"found": 302, "moved": 307, "permanent": 308}[c.Destination]
			return fakeapi.Response{Status: status, Header: http.Header{"Location": {other.url + "/charges"}}}
		case "itself":
			return fakeapi.Response{Status: 302, Header: http.Header{"Location": {w.url + "/elsewhere"}}}
		}
		return respondWith(200, `{}`)
	})
	port := w.url[strings.LastIndexByte(w.url, ':'):]
	addresses := map[string]string{ // by destination
		"metadata": "http://169.254.169.254/latest", "mapped": "http://[::ffff:169.254.169.254]", "unspecified": "http://0.0.0.0" + port,
		"decimal": "http://2130706433" + port,
	}
	files := map[string]string{}
	env := []string{}
	file := func(name, on string) {
		files[name] = strings.Replace(maxElapsed("1s", destinationFile(name, on, "request: { url: /charges }\nundo: none\n")),
			"WORLD_URL", strings.ToUpper(name)+"_URL", 1)
	}
	for name, url := range addresses {
		file(name, "On"+name)
		files[name] = strings.Replace(files[name], "auth: { bearer: \"${env:FIELD_TOKEN}\" }\n", "", 1) // credentials would require TLS
		env = append(env, strings.ToUpper(name)+"_URL="+url)
	}
	for _, name := range []string{"found", "moved", "permanent", "itself"} {
		file(name, "On"+name)
		env = append(env, strings.ToUpper(name)+"_URL="+w.url)
	}
	s := w.pipeline(t, files, env...)

	ids := map[string]string{}
	for name := range files {
		ids[name] = s.event(name, "On"+name, `{"callbackUrl":"http://169.254.169.254"}`)
	}
	for name, id := range ids {
		s.awaitSagaState(id, "RUNNING", name+" do needs action: ")
		first := s.text(`SELECT outcome || ' ' || sent || ' ' || status FROM ebb.calls WHERE saga_id = $1::uuid ORDER BY epoch LIMIT 1`, id)
		switch {
		case addresses[name] == "":
			require.Regexp(t, `^MISCONFIGURED true 30[278]$`, first, name)
			require.Subset(t, []string{"POST /charges"}, w.targets(name, name), "not followed")
		case name == "decimal": // some resolvers treat it as an unknown hostname
			require.Regexp(t, `^(NOT_SENT|MISCONFIGURED) false 0$`, first)
		default:
			require.Equal(t, "MISCONFIGURED false 0", first, "%s: %s", name, s.describeSteps(id))
		}
		require.NotContains(t, s.describeSteps(id), canary)
	}
	require.Empty(t, other.Calls("", ""), "the redirect target must not receive the credential")
	for name := range addresses {
		require.Empty(t, w.Calls("", name), name)
	}
	require.Equal(t, "0", s.text(`SELECT count(*)::text FROM ebb.sagas WHERE state <> 'RUNNING'`), "none of these counts as a rejection (G10)")
	harness.RequireNoLeak(t, s.ebb, canary)

	// A URL taken from the event is rejected during config validation.
	dir := harness.WriteDestinations(t,
		map[string]string{"callback": destinationFile("callback", "OrderCreated", "request: { url: \"{{ event.callbackUrl }}\" }\nundo: none\n")})
	out, code := harness.NewInstallation(t).CLI("check", dir)
	require.NotZero(t, code)
	require.Contains(t, out, fmt.Sprintf("%s/callback.yaml:9:17: request.url must start with a single slash", dir))
}
