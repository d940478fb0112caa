package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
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

// deploy saves a destination file and waits until the latest version has that text. An earlier one may have it too.
func (s *stack) deploy(name, text string) {
	s.t.Helper()
	save(s.t, s.dir, name, text)
	s.awaitText("true", `SELECT (count(*) > 0)::text FROM ebb.destinations d
		WHERE spec = $1 AND version = (SELECT max(version) FROM ebb.destinations WHERE name = d.name)`, []byte(text))
}

// registered returns the request path of each registered version of a destination, in version
// order.
func (s *stack) registered(name string) string {
	return s.text(`SELECT coalesce(string_agg(CASE WHEN removed THEN 'ended'
		ELSE substring(convert_from(spec, 'UTF8') FROM 'url: (/[^,]*)') END, ' ' ORDER BY version), '')
		FROM ebb.destinations WHERE name = $1`, name)
}

// Consumers follow the watcher's files without a restart, and restoring a file rolls back.
func TestDestinationFiles_ConsumersFollowWatcher(t *testing.T) {
	t.Parallel()
	const before, after = "/api/notifications/status-update", "/api/notifications/review-request"
	a := startSplit(t, chain(), 1)
	watcher := a.service("apply", "--destinations", a.dir)
	watcher.AwaitReady()
	a.service("consumer").AwaitReady()
	var versions []string
	for _, path := range []string{before, after, before} {
		save(t, a.dir, "crm", extra("crm", path))
		versions = append(versions, path)
		a.until(func() (bool, string) {
			got := a.registered("crm")
			return got == strings.Join(versions, " "), "crm is registered as " + got
		})
		id := a.create()
		a.until(func() (bool, string) { return a.states(id)["crm do"] == "SUCCEEDED", "crm: " + a.states(id)["crm do"] })
		require.Equal(t, strconv.Itoa(len(versions)),
			a.text(`SELECT spec_version::text FROM ebb.steps WHERE destination = 'crm' AND saga_id = $1::uuid`, a.sagaID(id)))
	}
	require.Zero(t, watcher.Stop())
}

// Saving a file adds a destination, starting with the next order. Without its file, the destination
// keeps running until it is pruned. If the file then returns, status reports the orders in between.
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
	s.awaitFinding(health.FileMissing, "crm")
	kept := s.create()
	s.until(func() (bool, string) {
		return s.states(kept)["crm do"] == "SUCCEEDED", "crm: " + s.states(kept)["crm do"]
	})
	s.exits(harness.ExitUsage, "apply", "--watch", "--prune")
	s.prune()
	third := s.create()
	s.awaitCompleted(third, 1)
	require.Empty(t, s.states(third)["crm do"])

	save(t, s.dir, "crm", extra("crm", "/api/notifications/status-update"))
	report := s.awaitStatus(harness.ExitFailed, "crm missed 1 event .* including those of "+third)
	replay := regexp.MustCompile(`ebb (replay crm .*) --dry-run`).FindStringSubmatch(report)
	require.NotNil(t, replay)
	s.exits(0, append(strings.Fields(replay[1]), "--reason", "the file was missing", "--yes", "--wait")...)
	s.until(func() (bool, string) {
		return s.states(third)["crm do"] == "SUCCEEDED", "crm: " + s.states(third)["crm do"]
	})
	require.NotContains(t, s.requireCleanStatus(), "missed")

	// An operator may also decide that the destination does not need the events.
	require.NoError(t, os.Remove(filepath.Join(s.dir, "crm.yaml")))
	s.awaitFinding(health.FileMissing, "crm")
	s.prune()
	fourth := s.create()
	s.awaitCompleted(fourth, 1)
	save(t, s.dir, "crm", extra("crm", "/api/notifications/status-update"))
	s.awaitStatus(harness.ExitFailed, "ebb replay crm --accept-loss")
	s.exits(harness.ExitUsage, "replay", "crm", "--accept-loss", "--since", "1h", "--reason", "not needed", "--yes")
	require.Contains(t, s.exits(0, "replay", "crm", "--accept-loss", "--reason", "not needed", "--yes"), "missed 1 event")
	s.awaitStatus(0, "No problems found")
	require.Empty(t, s.states(fourth)["crm do"])
}
