//go:build compose

package compose

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	oneProcessFile = "deploy/compose/all.yml"

	listRunning = "docker compose ps --services --status running | sort | xargs"
	// faultyDestination has a misspelled key.
	faultyDestination = "destination: faulty\nidempotnet: true\n"
)

// TestOneProcess_Compose runs a project with all.yml, through a faulty file, a restore and a move to the
// separate services and back. The API's ledger must have each call once.
func TestOneProcess_Compose(t *testing.T) {
	require.Contains(t, readFile(t, deployPage), "\nCOMPOSE_FILE=docker-compose.yml:"+oneProcessFile+"\n")
	h := deployHotel(t, oneProcessFile)
	require.Equal(t, "all kafka postgres registry\n", h.run(t, listRunning))
	h.book(t, "full")
	h.awaitLedger(t, "full", "/charge", "/undo-charge")
	h.addGuests(t)
	h.addHandler(t)
	h.awaitSuccess(t, "ebb status")

	h.testFaultyDeployments(t)
	h.requireSignIn(t)
	h.testMetricsOfOneProcess(t)
	h.testRestoreOfOneProcess(t)
	h.testRecoveryBesideFaultyFile(t)
	h.testMove(t)

	h.awaitLedger(t, "full", "/charge", "/undo-charge")
	for _, booking := range []string{"beside-faulty", "lost", "meanwhile", "separate", "back"} {
		h.awaitOutput(t, "ebb saga list", "booking/"+booking, "Completed")
		h.awaitLedger(t, booking, "/charge", "/reserve")
	}
	h.awaitSuccess(t, "ebb status")
}

// requireSignIn adds users.yml, and checks it at the address that a project's services use for the console.
func (h *hotel) requireSignIn(t *testing.T) {
	t.Helper()
	require.Equal(t, "200", h.consoleStatus(t))
	h.run(t, `mkdir secrets/users
		hash=$(openssl rand -hex 32)
		echo "users: [{ name: ada, role: admin, token_sha256: '$hash' }]" >secrets/users/users.yaml`)
	h.addFiles(t, "deploy/compose/users.yml")
	h.run(t, deployScript)
	require.Equal(t, "401", h.consoleStatus(t))
}

func (h *hotel) consoleStatus(t *testing.T) string {
	t.Helper()
	return h.exec(t, "registry", "curl", "-sSL", "-o", "/dev/null", "-w", "%{http_code}", "http://console:8080/")
}

// testMetricsOfOneProcess checks that Prometheus scrapes the process once, with the labels that the alerts expect.
func (h *hotel) testMetricsOfOneProcess(t *testing.T) {
	t.Helper()
	h.run(t, "docker compose --profile observability up --detach --wait prometheus")
	isDown := regexp.MustCompile(`absent\(.*\)`).FindString(readFile(t, "deploy/prometheus/alerts.yml"))
	require.NotEmpty(t, isDown)
	query := url.QueryEscape(`count(up{job="ebb"}) == 1 unless on () ` + isDown)
	eventually(t, func() (bool, string) {
		body := h.get(t, "prometheus", "9090/tcp", "/api/v1/query?query="+query)
		return strings.Contains(body, `"value"`), body
	})
	h.run(t, "docker compose --profile observability rm --force --stop prometheus")
}

func (h *hotel) testRestoreOfOneProcess(t *testing.T) {
	t.Helper()
	h.setenv("BACKUP", t.TempDir())
	h.run(t, documented(t, recoveryPage, "Create a logical backup"))
	h.book(t, "lost")
	h.awaitOutput(t, "ebb saga list", "booking/lost", "Completed")

	h.run(t, "docker compose stop handler-visas")
	h.run(t, documented(t, recoveryPage, "Restore a logical backup"))
	h.book(t, "meanwhile")
	// The script must find the stack's files by itself.
	require.Contains(t, h.run(t, "unset COMPOSE_FILE; "+documented(t, recoveryPage, "Recover")), "Recovery complete")
	require.Equal(t, "all handler-visas kafka postgres registry\n", h.run(t, listRunning))
	require.Equal(t, "401", h.consoleStatus(t))
	h.awaitLedger(t, "meanwhile", "/charge", "/reserve")
	h.registerGuest(t, "grace")
}

// testRecoveryBesideFaultyFile checks that the recovery script starts Ebb again, although its deployment fails.
func (h *hotel) testRecoveryBesideFaultyFile(t *testing.T) {
	t.Helper()
	h.writeFile(t, "consumers/faulty.yaml", faultyDestination)
	out, err := h.try(t, "deploy/compose/recover")
	require.Error(t, err, out)
	require.Equal(t, "all handler-visas kafka postgres registry\n", h.run(t, listRunning))
	h.book(t, "recovered")
	h.awaitLedger(t, "recovered", "/charge", "/reserve")

	h.run(t, "rm consumers/faulty.yaml")
	h.up(t)
}

// testMove moves to the separate services and back. Each finds a booking that was written before it started.
func (h *hotel) testMove(t *testing.T) {
	t.Helper()
	h.run(t, `echo "COMPOSE_FILE=$COMPOSE_FILE" >>.env`)
	const useSettings = "unset COMPOSE_FILE\n"
	down, replace, _ := strings.Cut(documented(t, deployPage, "Run the services in one container"), "\n")

	h.run(t, useSettings+down)
	h.book(t, "separate")
	h.run(t, useSettings+replace)
	require.Equal(t, "compensator console consumers handler-visas kafka monitor postgres registry relay\n",
		h.run(t, useSettings+listRunning))
	h.awaitLedger(t, "separate", "/charge", "/reserve")

	h.run(t, useSettings+down)
	h.book(t, "back")
	h.run(t, useSettings+strings.NewReplacer("all.yml", "relay.yml", "relay.yml", "all.yml").Replace(replace))
	require.Equal(t, "all handler-visas kafka postgres registry\n", h.run(t, listRunning))
}

// TestOneProcess_Sample verifies the outcomes of the sample's orders with all.yml.
func TestOneProcess_Sample(t *testing.T) {
	s := startStack(t, oneProcessFile)
	require.Equal(t, "all inventory kafka postgres producer registry simulator\n", s.run(t, listRunning))
	s.run(t, "make compose-demo ORDERS=20")
}
