package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// extra returns the file for an additional destination that receives notifications.
func extra(name, path string) string {
	return "destination: " + name + "\non: OrderCreated\nafter: billing\nbase_url: ${env:NOTIFICATIONS_URL}\nidempotent: true\n" +
		"request: { method: POST, url: " + path + `, body: { orderId: "{{ event.orderId }}", oldStatus: none, newStatus: told } }` +
		"\nundo: none\n" + okResult + "\n"
}

func save(t *testing.T, dir, name, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(dir, name+".yaml"), []byte(text), 0o600))
}

// registered returns the request path of each registered version of a destination, in version
// order.
func (s *stack) registered(name string) string {
	return s.text(`SELECT coalesce(string_agg(CASE WHEN removed THEN 'ended'
		ELSE substring(convert_from(spec, 'UTF8') FROM 'url: (/[^,]*)') END, ' ' ORDER BY version), '')
		FROM ebb.destinations WHERE name = $1`, name)
}

// During a rolling deploy, processes with the old and the new file may coexist indefinitely. Orders
// use the new file as soon as its process starts.
func TestDestinationFiles_NewVersionWinsDuringRollout(t *testing.T) {
	t.Parallel()
	const before, after = "/api/notifications/status-update", "/api/notifications/review-request"
	a := startSplit(t, chain(), 1)
	dirs := map[string]string{}
	for which, path := range map[string]string{"old": before, "new": after} {
		files := chain().texts()
		files["crm.yaml"] = extra("crm", path)
		dirs[which] = harness.WriteDestinations(t, files)
	}
	registered := func(want string) {
		t.Helper()
		a.until(func() (bool, string) { got := a.registered("crm"); return got == want, "crm is registered as " + got })
	}
	old := a.service("consumer", "--destinations", dirs["old"])
	registered(before)
	a.service("consumer", "--destinations", dirs["new"]).AwaitReady()
	registered(before + " " + after)

	// Restart the old process after both kill -9 and a graceful stop. Each time it logs that its
	// file is outdated.
	old.Kill()
	old.Restart()
	old.WaitLine("ignoring outdated destination file")
	require.Zero(t, old.Stop())
	old.Restart()
	old.WaitLine("ignoring outdated destination file")

	id := a.create()
	a.await(id, "CONFIRMED")
	a.until(func() (bool, string) { return a.states(id)["crm do"] == "SUCCEEDED", "crm: " + a.states(id)["crm do"] })
	require.Equal(t, before+" "+after, a.registered("crm"))
	require.Equal(t, after, a.text(`SELECT substring(convert_from(spec, 'UTF8') FROM 'url: (/[^,]*)') FROM ebb.destinations d JOIN ebb.steps s
		ON s.destination = d.name AND s.spec_version = d.version WHERE d.name = 'crm' AND s.saga_id = $1::uuid`, a.sagaID(id)))
}

// Saving a file adds a destination, starting with the next order. Deleting the file removes the
// destination for new orders only.
func TestDestinationFiles_AddAndRemove(t *testing.T) {
	t.Parallel()
	s := start(t, chain(), "")
	first := s.create()
	s.awaitCompleted(first, 1)
	save(t, s.dir, "crm", extra("crm", "/api/notifications/status-update"))
	s.until(func() (bool, string) { return s.registered("crm") != "", "crm is not registered" })
	second := s.create()
	s.until(func() (bool, string) {
		return s.states(second)["crm do"] == "SUCCEEDED", "crm: " + s.states(second)["crm do"]
	})
	require.Empty(t, s.states(first)["crm do"])

	require.NoError(t, os.Remove(filepath.Join(s.dir, "crm.yaml")))
	s.until(func() (bool, string) { got := s.registered("crm"); return strings.HasSuffix(got, "ended"), got })
	third := s.create()
	s.awaitCompleted(third, 1)
	require.Empty(t, s.states(third)["crm do"])
}
