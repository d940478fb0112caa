//go:build compose

package compose

import (
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	oneProcessPage = "docs/guides/one-process.md"
	oneProcessFile = "deploy/compose/all.yml"

	listRunning = "docker compose ps --services --status running | sort | xargs"
	// faultyDestination has a misspelled key.
	faultyDestination = "destination: faulty\nidempotnet: true\n"
)

// TestOneProcess_Guide deploys the travel agency by the guide, changes it and restores its database.
// TestOneProcess_Compose runs the guide's last section.
func TestOneProcess_Guide(t *testing.T) {
	g := newGuideReader(t)
	g.createProject(t)
	for _, heading := range []string{"Start the servers", "Write the settings", "Build the images"} {
		g.runBlocks(t, g.take(t, heading)...)
	}
	g.container(t, "postgres") // starts the reaper
	deploy := g.take(t, "Deploy")
	g.function = deploy[0]
	jobs := deploy[1]
	start := deploy[2:]
	g.runBlocks(t, jobs)
	g.runBlocks(t, start...)
	book := g.take(t, "Book a trip")
	g.bookTrip(t, book, "t-1")
	g.requireSignIn(t)

	g.writeFile(t, "consumers/faulty.yaml", faultyDestination)
	build := g.take(t, "Build the images")
	g.runBlocks(t, build...)
	out, err := g.try(t, g.script(t, jobs))
	require.Error(t, err, out)
	require.Contains(t, out, "faulty.yaml")

	g.run(t, "rm consumers/faulty.yaml; sed -i.bak 's/30m/45m/' consumers/payment.yaml; rm consumers/payment.yaml.bak")
	g.runBlocks(t, build...)
	g.runBlocks(t, jobs)
	g.runBlocks(t, g.take(t, "Deploy a change")...)
	g.runBlocks(t, start...)
	require.Contains(t, g.run(t, g.script(t, "ebb destination show payment")), "pending_timeout: 45m")

	g.setenv("BACKUP", t.TempDir())
	g.run(t, documented(t, backupPage, "Create a logical backup"))
	g.bookTrip(t, book, "lost")
	restore := g.take(t, "Restore the database")
	g.runBlocks(t, restore[0])
	g.run(t, documented(t, recoveryPage, "Restore a logical backup"))
	g.runBlocks(t, restore[1])
	// The agency's providers have restarted too, so a repeated call would change the new trip's payment ID.
	g.bookTrip(t, book, "t-3")
	g.awaitSuccess(t, g.script(t, "ebb saga list | grep 'trip/lost.*Completed'"))

	t.Run("systemd", g.testSystemd)
	g.take(t, "Move to the separate services")
	require.Len(t, g.taken, strings.Count(readFile(t, oneProcessPage), "```sh\n"), "the guide has commands that no test runs")
}

// guideReader follows the guide, with names and ports that no other test uses.
type guideReader struct {
	*stack
	// function is the guide's definition of the shell function ebb, once the reader has reached it.
	function string
	// taken holds the blocks that take has returned.
	taken map[blockID]bool
}

type blockID struct {
	heading string
	index   int
}

func newGuideReader(t *testing.T) *guideReader {
	t.Helper()
	g := &guideReader{stack: newShell(t), taken: map[blockID]bool{}}
	g.buildImage(t)
	return g
}

// take returns the shell blocks of a section, and counts them as tested.
func (g *guideReader) take(t *testing.T, heading string) []string {
	t.Helper()
	blocks := documentedBlocks(t, oneProcessPage, heading)
	for i := range blocks {
		g.taken[blockID{heading, i}] = true
	}
	return blocks
}

// script adapts commands of the guide to this test's names and ports.
func (g *guideReader) script(t *testing.T, commands string) string {
	t.Helper()
	for container, port := range map[string]string{"ebb": "8080", "agency": "9000"} {
		if strings.Contains(commands, "http://127.0.0.1:"+port) {
			address, err := g.output(t, "docker port "+g.project+"-"+container+" "+port)
			require.NoError(t, err)
			commands = strings.ReplaceAll(commands, "http://127.0.0.1:"+port, "http://"+address)
		}
	}
	return strings.NewReplacer(
		"travel_default", g.project+"_default",
		"travel-", g.project+"-",
		"127.0.0.1:8080:", "127.0.0.1:0:",
		"127.0.0.1:9000:", "127.0.0.1:0:",
		"docker build --tag travel-", "docker build --build-arg EBB_IMAGE="+g.image+" --tag "+g.project+"-",
	).Replace(g.function + commands)
}

func (g *guideReader) runBlocks(t *testing.T, blocks ...string) {
	t.Helper()
	for _, block := range blocks {
		g.run(t, g.script(t, block))
	}
}

func (g *guideReader) createProject(t *testing.T) {
	t.Helper()
	clone, err := filepath.Abs(root)
	require.NoError(t, err)
	g.dir = t.TempDir()
	require.NoError(t, os.Symlink(clone, filepath.Join(g.dir, "ebb")))
	steps := g.take(t, "Create the project")
	g.runBlocks(t, steps[0])
	g.dir = filepath.Join(g.dir, "travel")
	g.runBlocks(t, steps[1:]...)
	g.writeFile(t, "sources/trip.yaml", documentedFile(t, oneProcessPage, "sources/trip.yaml"))
	g.writeFile(t, "ebb.Dockerfile", strings.ReplaceAll(documentedFile(t, oneProcessPage, "ebb.Dockerfile"), "ebb:local", g.image))

	g.useFiles(t, "docker-compose.yml", oneProcessFile)
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := g.try(t, g.script(t, "docker logs --tail 30 travel-ebb; docker logs --tail 30 travel-agency"))
			t.Log(logs)
		}
		g.runBlocks(t, "docker rm --force travel-ebb travel-agency; docker rmi --force travel-ebb travel-agency")
	})
}

// bookTrip runs the blocks of "Book a trip" for a trip. It must be the first since the agency has started.
func (g *guideReader) bookTrip(t *testing.T, blocks []string, id string) {
	t.Helper()
	require.Len(t, blocks, 4)
	await := func(block, want string) {
		eventually(t, func() (bool, string) {
			out, err := g.try(t, g.script(t, strings.ReplaceAll(block, "t-1", id)))
			return err == nil && strings.Contains(out, want), out
		})
	}
	await(blocks[0], "Nothing needs action")
	await(blocks[1], "")
	// An approval takes effect even if Ebb does not accept its webhook, so wait until Ebb knows the payment.
	await("ebb saga show trip/t-1", "payment-3")
	g.runBlocks(t, blocks[2])
	await(blocks[3], "booked")
}

func (g *guideReader) requireSignIn(t *testing.T) {
	t.Helper()
	for request, want := range map[string]string{
		"http://127.0.0.1:8080/healthz":                                    "200",
		"http://127.0.0.1:8080/":                                           "401",
		`http://127.0.0.1:8080/ --user "admin:$(cat secrets/admin-token)"`: "200",
	} {
		require.Equal(t, want, g.run(t, g.script(t, "curl -sSL -o /dev/null -w '%{http_code}' "+request)), request)
	}
}

// testSystemd checks the unit and the function for one-off jobs without starting them, which would take a
// machine that systemd has booted. The unit's command is the container's.
func (g *guideReader) testSystemd(t *testing.T) {
	function := g.take(t, "Run under systemd")[0]
	unit := documentedFile(t, oneProcessPage, "/etc/systemd/system/ebb.service")
	command := g.run(t, g.script(t, `docker inspect --format '{{.Path}} {{join .Args " "}}' travel-ebb`))
	require.Contains(t, unit, "\nExecStart="+command)
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd is not installed")
	}

	binary := strings.TrimSpace(g.run(t, "command -v ebb"))
	g.writeFile(t, "ebb.service", strings.ReplaceAll(unit, "/usr/local/bin/ebb", binary))
	require.NotContains(t, g.run(t, "systemd-analyze verify ./ebb.service"), "ebb.service") // a misspelled key is only a warning
	// systemd-run rejects an unknown option before it reaches --version.
	g.run(t, strings.NewReplacer("sudo ", "", "/usr/local/bin/ebb", "--version").Replace(function)+"ebb status")
}

// TestOneProcess_Compose runs a project with all.yml, through a faulty file, a restore and a move to the
// separate services and back. The API's ledger must have each call once.
func TestOneProcess_Compose(t *testing.T) {
	require.Contains(t, readFile(t, oneProcessPage), "\nCOMPOSE_FILE=docker-compose.yml:"+oneProcessFile+"\n")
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
	h.run(t, documented(t, backupPage, "Create a logical backup"))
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
	down, replace, _ := strings.Cut(documented(t, oneProcessPage, "Move to the separate services"), "\n")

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
