//go:build compose

package compose

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

const (
	programPage = "docs/guides/one-process.md"
	tokenPage   = "docs/guides/security.md"

	// programDir is the name of the project's directory. Compose could not derive a project's name from it.
	programDir = "магазин"
)

// ledgerClient takes the place of the guide's stand-in. It reports each call to the test's API, which does not
// deduplicate, so that a repeated call shows.
const ledgerClient = `package main

import (
	"context"
	"net/http"
	"os"

	"handlers/charge"
)

type payments struct{}

func (payments) Create(_ context.Context, _ string, input charge.Input) (string, error) {
	return input.Order, post("/" + input.Order + "/charge")
}

func (payments) Cancel(_ context.Context, _, order string) error { return post("/" + order + "/refund") }

func post(path string) error {
	response, err := http.Post(os.Getenv("PAYMENTS_URL")+path, "", nil)
	if err != nil {
		return err
	}
	return response.Body.Close()
}
`

// TestOneProcess_Guide follows the guide from an empty directory. The binary must be in its clone, as after `make build`.
func TestOneProcess_Guide(t *testing.T) {
	p := &program{hotel: &hotel{stack: newShell(t)}}
	p.dir = filepath.Join(t.TempDir(), programDir)
	require.NoError(t, os.Mkdir(p.dir, 0o755))
	p.start(t)
	p.connectService(t)
	p.addHandler(t)
	require.LessOrEqual(t, p.commands, 8, "the guide has too many commands")
	require.Equal(t, "all kafka postgres\n", p.run(t, "docker compose ps --all --services | sort | xargs"))
	p.placeFirstOrder(t)
	p.requireSignIn(t)
	p.requireNoLeaks(t)
	jobFunction := p.take(t, "Run under systemd")[0]
	t.Run("systemd", func(t *testing.T) { p.testSystemd(t, jobFunction) })
	p.testLostToken(t)
	p.testNamesake(t)

	p.testChange(t)
	p.testRestore(t)
	p.testLossOfKafka(t)
	p.testNewHost(t)
	for _, order := range []string{"changed", "lost", "meanwhile", "without-kafka", "new-host"} {
		p.awaitLedger(t, order, "charge")
	}
	p.awaitLedger(t, "canceled", "charge", "refund")
	require.Equal(t, p.blocks, strings.Count(readFile(t, programPage), "```sh\n"), "the guide has commands that no test runs")
}

// program is a project that runs as one program. Of the hotel, it uses only the ledger and the helpers that wait.
type program struct {
	*hotel
	// blocks counts the guide's shell blocks that take has returned, and commands the commands in them.
	blocks, commands int
	// serviceDSN is the connection string that the guide has printed, as it works inside the stack.
	serviceDSN string
}

// take returns the shell blocks of a section of the guide. Each section is taken once.
func (p *program) take(t *testing.T, heading string) []string {
	t.Helper()
	blocks := documentedBlocks(t, programPage, heading)
	for _, block := range blocks {
		command, _, _ := strings.Cut(block, "SELECT") // the rest is the input of psql
		p.commands += strings.Count(command, "\n") - strings.Count(command, "\\\n")
		p.blocks++
	}
	return blocks
}

func (p *program) start(t *testing.T) {
	t.Helper()
	create, deploy, _ := strings.Cut(p.take(t, "Start Ebb")[0], "\n")
	p.run(t, "umask 077; "+create)
	p.useGeneratedName(t)
	p.useProgram(t)
	p.run(t, deploy)
	p.container(t, "postgres") // starts the reaper
}

// useGeneratedName lets .env name the Compose project, as it does for a user.
func (p *program) useGeneratedName(t *testing.T) {
	t.Helper()
	p.env = slices.DeleteFunc(p.env, func(setting string) bool { return strings.HasPrefix(setting, "COMPOSE_PROJECT_NAME=") })
	p.project = p.run(t, `. ./.env; printf %s "${COMPOSE_PROJECT_NAME:?}"`)
}

// useProgram is like useFiles for a project that runs as one program. It also removes the project's images.
func (s *stack) useProgram(t *testing.T) {
	t.Helper()
	t.Cleanup(func() { s.run(t, fmt.Sprintf("docker rmi --force %s-ebb:next %[1]s-ebb:deployed", s.project)) })
	s.useFiles(t, "docker-compose.yml")
}

func (p *program) connectService(t *testing.T) {
	t.Helper()
	steps := p.take(t, "Connect your service")
	printed := strings.TrimSpace(p.run(t, steps[0]))
	address := strings.TrimPrefix(p.url(t, "postgres", "5432/tcp"), "http://")
	require.Contains(t, printed, "@"+address+"/shop")
	p.serviceDSN = strings.Replace(printed, address, "postgres", 1)
	require.Equal(t, "0", p.exec(t, "postgres", "psql", p.serviceDSN, "-Atc", "SELECT count(*) FROM outbox"))
	require.Contains(t, p.run(t, steps[1]), "source order added")
}

func (p *program) addHandler(t *testing.T) {
	t.Helper()
	steps := p.take(t, "Add a handler")
	p.run(t, steps[0])

	code := strings.Split(readFile(t, programPage), "```go\n")
	require.Len(t, code, 4)
	input, _, _ := strings.Cut(code[1], "```")
	standIn, _, _ := strings.Cut(code[2], "```")
	registration, _, _ := strings.Cut(code[3], "```")
	p.replace(t, "consumers/charge.yaml", "handler: go\n", "handler: go\n"+documentedFile(t, programPage, "consumers/charge.yaml"))
	p.replace(t, "handlers/charge/handler.go", "type Input struct{}\n", input)
	p.replace(t, "flows/charge-handler.yaml", "payload: {}", "payload: { cents: 100 }")
	p.writeFile(t, "handlers/payments.go", standIn)
	p.replace(t, "handlers/main.go", "\tconsumers.Add(client, \"charge\", charge.Handler{})\n", registration)
	p.run(t, "go -C handlers test -vet=off ./...")
	p.run(t, steps[1])
}

func (p *program) replace(t *testing.T, file, old, replacement string) {
	t.Helper()
	text := p.run(t, "cat "+file)
	require.Contains(t, text, old)
	p.writeFile(t, file, strings.Replace(text, old, replacement, 1))
}

func (p *program) placeFirstOrder(t *testing.T) {
	t.Helper()
	steps := p.take(t, "Place an order")
	p.run(t, steps[0])
	p.awaitOutput(t, steps[1], "order 1", "Completed")
	p.awaitOutput(t, steps[1], "Nothing needs action", "")
	require.Equal(t, 1, strings.Count(p.run(t, steps[1]), " charged 4999 cents "))
}

// write inserts an event into the service's outbox.
func (p *program) write(t *testing.T, order, event string) {
	t.Helper()
	const insert = `INSERT INTO outbox (aggregate_id, event_type, payload) VALUES ('%s', '%s', '{"cents": 100}')`
	p.exec(t, "postgres", "psql", p.serviceDSN, "-c", fmt.Sprintf(insert, order, event))
}

// complete places an order, and waits until it is completed.
func (p *program) complete(t *testing.T, order string) {
	t.Helper()
	p.write(t, order, "order.placed")
	p.awaitOutput(t, "ebb saga list", "order/"+order, "Completed")
}

func (p *program) requireSignIn(t *testing.T) {
	t.Helper()
	request := "curl -sSL -o /dev/null -w '%{http_code}' " + p.url(t, "all", "8080/tcp")
	require.Equal(t, "401", p.run(t, request))
	require.Equal(t, "200", p.run(t, request+` --user "admin:$(cat secrets/admin-token)"`))
}

// testLostToken replaces the generated token.
func (p *program) testLostToken(t *testing.T) {
	t.Helper()
	const users = "secrets/users/users.yaml"
	output := strings.Fields(p.run(t, documented(t, tokenPage, "Create a token")))
	token := output[1]
	hash := output[len(output)-1]
	lostHash := regexp.MustCompile(`[0-9a-f]{64}`).FindString(p.run(t, "cat "+users))
	p.replace(t, users, lostHash, hash)
	p.awaitSuccess(t, "curl --fail -sSL -o /dev/null --user admin:"+token+" "+p.url(t, "all", "8080/tcp"))
}

// testNamesake removes the stack of another project, whose directory has the same name.
func (p *program) testNamesake(t *testing.T) {
	t.Helper()
	containers := p.run(t, listContainers)
	p.setenv("NAMESAKE", filepath.Join(t.TempDir(), programDir))
	p.run(t, `ebb init "$NAMESAKE"; cd "$NAMESAKE"; docker compose down --volumes`)
	require.Equal(t, containers, p.run(t, listContainers))
	require.Equal(t, p.project+"\n", p.run(t, "docker compose config | sed -n 's/^ *EBB_DEPLOYMENT: //p' | sort -u"))
}

// requireNoLeaks checks that no secret is in Git or in the image, and that every port is on the loopback address.
func (p *program) requireNoLeaks(t *testing.T) {
	t.Helper()
	const secrets = `(?m)(^|/)(\.env|admin-token|users\.yaml|sources\.env)$`
	tracked := p.run(t, "git init --quiet && git add . && git ls-files")
	require.Contains(t, tracked, "handlers/go.sum")
	require.NotRegexp(t, secrets, tracked)
	image := p.run(t, "id=$(docker create "+p.project+"-ebb:deployed); docker export $id | tar -t; docker rm $id")
	require.Contains(t, image, "etc/ebb/consumers/charge.yaml")
	require.NotRegexp(t, secrets, image)
	require.NotRegexp(t, `0\.0\.0\.0|::`, p.run(t, "docker compose ps --format '{{.Ports}}'"))
}

// testChange deploys a new input key, first without its code.
func (p *program) testChange(t *testing.T) {
	t.Helper()
	containers := p.run(t, listContainers)
	registered := p.run(t, "ebb destination show charge")
	p.replace(t, "consumers/charge.yaml", "input: { ", `input: { order: "{{ meta.aggregateId }}", `)
	out, err := p.try(t, deployScript)
	require.Error(t, err, out)
	require.Contains(t, out, "input.order is not a field of charge.Input")
	require.NotContains(t, out, "Migrating")
	require.Contains(t, out, "then run: "+deployScript+"\n")
	p.run(t, "docker compose up --detach --wait") // must not start the refused image
	require.Equal(t, containers, p.run(t, listContainers))
	require.Equal(t, registered, p.run(t, "ebb destination show charge"))

	p.replace(t, "handlers/charge/handler.go", "type Input struct {\n", "type Input struct {\n\tOrder string `json:\"order,omitzero\"`\n")
	p.writeFile(t, "handlers/payments.go", ledgerClient)
	port := serveOnHost(t, &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response {
		order, effect, _ := strings.Cut(strings.TrimPrefix(r.Path, "/"), "/")
		p.ledger.Add(order, effect)
		return fakeapi.Response{Status: http.StatusCreated}
	}})
	p.run(t, "echo PAYMENTS_URL=http://host.docker.internal:"+port+" >secrets/destinations.env")
	p.requireFailedDeployment(t, "consumers/faulty.yaml", faultyDestination, "idempotnet")
	require.Equal(t, containers, p.run(t, listContainers))

	require.Contains(t, p.run(t, deployScript), "destination charge changed")
	p.complete(t, "changed")
	p.complete(t, "canceled")
	p.write(t, "canceled", "order.canceled")
	p.awaitOutput(t, "ebb saga list", "order/canceled", "Undone")

	containers = p.run(t, listContainers)
	p.run(t, deployScript)
	require.Equal(t, containers, p.run(t, listContainers), "a deployment without a change must restart nothing")
}

// testRestore restores a dump that lacks an order. As on a new host, there is neither a container nor an image.
func (p *program) testRestore(t *testing.T) {
	t.Helper()
	steps := p.take(t, "Back up and restore")
	p.setenv("BACKUP", t.TempDir())
	p.run(t, steps[0])
	p.complete(t, "lost")

	p.run(t, "docker compose down; docker rmi "+p.project+"-ebb:deployed")
	p.run(t, steps[1])
	p.write(t, "meanwhile", "order.placed")
	out, err := p.try(t, steps[2])
	require.Error(t, err, "the service's database must not be replaced")
	require.Contains(t, out, `database "shop" already exists`)
	p.run(t, steps[3])
	p.awaitOutput(t, "ebb saga list", "order/lost", "Completed")
	p.awaitOutput(t, "ebb saga list", "order/meanwhile", "Completed")
	p.awaitSuccess(t, "ebb status")
}

func (p *program) testLossOfKafka(t *testing.T) {
	t.Helper()
	p.run(t, "docker compose rm --stop --force kafka; docker volume rm "+p.project+"_kafka; docker compose up --detach --wait kafka")
	p.run(t, documentedBlocks(t, programPage, "Back up and restore")[3])
	p.complete(t, "without-kafka")
	p.awaitSuccess(t, "ebb status")
}

// testNewHost restores everything from the backup, in a directory of another name.
func (p *program) testNewHost(t *testing.T) {
	t.Helper()
	steps := documentedBlocks(t, programPage, "Back up and restore")
	p.setenv("BACKUP", t.TempDir())
	p.run(t, steps[0])
	p.run(t, "docker compose down --volumes; docker rmi "+p.project+"-ebb:deployed")
	moved := filepath.Join(filepath.Dir(p.dir), "restored")
	require.NoError(t, os.Rename(p.dir, moved))
	p.dir = moved

	p.run(t, "ebb init .")
	p.run(t, steps[1])
	p.run(t, steps[2])
	out, err := p.try(t, steps[3])
	require.Error(t, err, out)
	require.Contains(t, out, "--accept-loss")
	p.run(t, "ebb recover --accept-loss")
	p.run(t, steps[3])
	p.awaitOutput(t, "ebb saga list", "order/without-kafka", "Completed")
	p.complete(t, "new-host")
	p.awaitSuccess(t, "ebb status")
}

// testSystemd checks the unit and the function for one-off jobs without starting them, which would take a
// machine that systemd has booted.
func (p *program) testSystemd(t *testing.T, function string) {
	t.Helper()
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd is not installed")
	}
	unit := documentedFile(t, programPage, "/etc/systemd/system/ebb.service")
	binary := strings.TrimSpace(p.run(t, "command -v ebb"))
	p.writeFile(t, "ebb.service", strings.ReplaceAll(unit, "/usr/local/bin/program", binary))
	require.NotContains(t, p.run(t, "systemd-analyze verify ./ebb.service"), "ebb.service") // a misspelled key is only a warning
	// systemd-run rejects an unknown option before it reaches --version.
	p.run(t, strings.NewReplacer("sudo ", "", "/usr/local/bin/ebb", "--version").Replace(function)+"ebb status")
}
