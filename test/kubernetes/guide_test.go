//go:build kubernetes

package kubernetes

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGuide(t *testing.T) {
	startInfrastructure(t)
	t.Run("GoProgram", deployTravelAgency) // it removes its installation, even if it fails
	p := newProject(t)
	p.addSource(t, "purchase", "aggregate_id") // Debezium streams this source
	p.addSource(t, "rental", "$.order")        // a key that is a path needs the relay
	p.addValues(t, read(t, "testdata/values.yaml"))
	p.createSecrets(t)
	connections := watchConnections(t, p.shell)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"Install", p.install},
		{"ReleaseRecord", p.checkReleaseRecord},
		{"InvalidFile", p.rejectInvalidFile},
		{"ChangeFile", p.changeFile},
		{"MissingTable", p.rejectMissingTable},
		{"NewVariable", p.addDestinationWithNewVariable},
		{"Console", p.openConsole},
		{"NetworkPolicies", p.checkNetworkPolicies},
		{"UpgradeAndRollBack", p.upgradeAndRollBack},
		{"Restore", p.restore},
		{"AbandonHandler", p.abandonHandler},
		{"Handler", p.replaceDestinationWithHandler},
		{"Uninstall", p.uninstall},
		{"WithoutHooks", p.reinstallWithoutHooks},
	} {
		passed := t.Run(step.name, func(t *testing.T) {
			step.run(t)
			connections.requireWithinNotes(t)
		})
		if !passed {
			return // the cluster is in an unknown state
		}
	}
}

func (p *project) createSecrets(t *testing.T) {
	t.Helper()
	secrets := guide(t, "Create the Secrets", 3)
	p.run(t, secrets[1])
	deleteNamespaceAfter(t, p.shell, "ebb")
	p.run(t, secrets[2])
	// Some database operators generate only a username and a password.
	p.run(t, "kubectl -n ebb create secret generic generated --from-literal username=console --from-literal password=s3cret")
	p.edit(t, valuesFile, "secrets:\n",
		"secrets:\n  roles: { console: { name: generated, dsn: host=postgres.infrastructure dbname=ebb } }\n")
	p.run(t, "kubectl label namespace ebb pod-security.kubernetes.io/enforce=restricted")
}

func helmCommand(t *testing.T) string {
	t.Helper()
	return guide(t, "Install", 1)[0]
}

// awaitGreenStatus waits until `ebb status` finds no problem.
func (p *project) awaitGreenStatus(t *testing.T) {
	t.Helper()
	p.await(t, guide(t, "Run the CLI", 1)[0])
}

func (p *project) install(t *testing.T) {
	notes := p.run(t, helmCommand(t))
	require.Contains(t, notes, guide(t, "Run the CLI", 1)[0])
	require.Contains(t, notes, guide(t, "Open the console", 3)[0])
	p.awaitGreenStatus(t)
	p.placeOrders(t)
	p.requireExactLedger(t)
	// After the restore, Ebb trusts a lookup of an undo only if it finds one that is known to have succeeded.
	p.cancelOrders(t, "1")
	p.requireExactLedger(t)
	require.Contains(t, p.run(t, infra+"exec deployment/connect -- curl -fsS localhost:8083/connectors"), "purchase")
	p.awaitAutoscaler(t)
}

// awaitAutoscaler waits for the second consumer. The Deployment alone would have one.
func (p *project) awaitAutoscaler(t *testing.T) {
	t.Helper()
	p.run(t, "kubectl -n ebb wait deployment/ebb-consumers --for=jsonpath={.status.readyReplicas}=2 --timeout=5m")
}

func (p *project) checkReleaseRecord(t *testing.T) {
	const record = "kubectl -n ebb get secret sh.helm.release.v1.ebb.v1 -o jsonpath={.data.release} | base64 -d | base64 -d | gunzip"
	text := p.run(t, record)
	require.NotContains(t, text, localSecret)
	require.NotContains(t, text, "s3cret")

	var release struct {
		Chart struct {
			Files []struct{ Name string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(text), &release))
	require.NotEmpty(t, release.Chart.Files)
	for _, file := range release.Chart.Files { // their contents are encoded
		require.Regexp(t, `^(sources|consumers)/[-a-z]+\.yaml$|^deploy/prometheus/alerts\.yml$`, file.Name)
	}
}

func (p *project) rejectInvalidFile(t *testing.T) {
	const listFiles = "kubectl -n ebb get configmap ebb-files-consumers -o yaml"
	before := p.run(t, listFiles)
	p.edit(t, "consumers/purchase-ship.yaml", "idempotent:", "idempotnet:")
	p.requireFailure(t, helmCommand(t), "consumers/purchase-ship.yaml:")
	require.Equal(t, before, p.run(t, listFiles))
	p.edit(t, "consumers/purchase-ship.yaml", "idempotnet:", "idempotent:")
}

func (p *project) changeFile(t *testing.T) {
	const listConsumers = "kubectl -n ebb get pods -l app.kubernetes.io/component=consumers -o name"
	before := p.run(t, listConsumers)
	for _, source := range p.sources {
		p.edit(t, "consumers/"+source+"-ship.yaml", "/actions/ship", "/actions/express")
	}
	p.shipEffect = "express"
	p.run(t, helmCommand(t))
	p.awaitGreenStatus(t)
	p.placeOrders(t)
	p.requireExactLedger(t)
	require.Equal(t, before, p.run(t, listConsumers))
}

func (p *project) openConsole(t *testing.T) {
	console := guide(t, "Open the console", 3)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	// Without a local port, kubectl chooses a free one.
	script := strings.Replace(strings.TrimSpace(console[0]), " 8080", " :8080", 1)
	forward := p.command(ctx, "exec "+script+" >../forward.log")
	require.NoError(t, forward.Start())
	page := p.await(t, `curl -fsSL "http://$(grep -om1 '127.0.0.1:[0-9]*' ../forward.log)/"`)
	require.Contains(t, page, "<html")
	cancel()
	_ = forward.Wait() // it was killed

	users := fmt.Sprintf("users: [{ name: test, role: viewer, token_sha256: '%x' }]\n", sha256.Sum256([]byte(consoleToken)))
	p.write(t, "../production/users.yaml", users)
	p.run(t, console[1])
	p.run(t, `cd ../production
		openssl req -x509 -newkey rsa:2048 -nodes -keyout tls.key -out tls.crt -subj /CN=ebb -addext subjectAltName=DNS:ebb.example.com
		kubectl -n ebb create secret tls ebb-tls --key tls.key --cert tls.crt`)
	p.addValues(t, console[2])
	require.Contains(t, p.run(t, helmCommand(t)), "https://ebb.example.com")
	p.await(t, infra+"exec deployment/connect -- "+curlWithToken+"http://ebb-console.ebb:8080/")
	t.Run("Ingress", p.openIngress)
}

const (
	consoleToken  = "0123456789abcdef0123456789abcdef"
	curlWithToken = "curl -fsSL --max-time 10 -H 'Authorization: Bearer " + consoleToken + "' "
)

func (p *project) openIngress(t *testing.T) {
	address := os.Getenv("EBB_TEST_INGRESS")
	if address == "" {
		t.Skip("EBB_TEST_INGRESS is not set")
	}
	request := "--cacert ../production/tls.crt --connect-to ebb.example.com:443:" + address + " https://ebb.example.com/"
	require.Contains(t, p.await(t, curlWithToken+request), "<html")
	require.Equal(t, "401", p.run(t, "curl -s -o /dev/null -w '%{http_code}' "+request))
}

// checkNetworkPolicies makes the connections that must fail. The other steps make those that must work.
func (p *project) checkNetworkPolicies(t *testing.T) {
	out, err := p.try(infra + "exec registry -- " + curlWithToken + "http://ebb-console.ebb:8080/")
	require.Error(t, err, "a pod that consoleFrom does not list has reached the console")
	require.Regexp(t, `curl: \((7|28)\)`, out) // refused or timed out

	// The image has no other HTTP client.
	const callAPI = " -- ebb admin ready --ops api.infrastructure:9000"
	out, _ = p.try("kubectl -n ebb exec deployment/ebb-consumers" + callAPI)
	require.Contains(t, out, "not an Ebb service")
	out, _ = p.try("kubectl -n ebb exec deployment/ebb-console" + callAPI)
	require.Contains(t, out, "unreachable")
}

func (p *project) upgradeAndRollBack(t *testing.T) {
	upgrade := guide(t, "Upgrade and roll back", 2)
	rollback := p.rollbackCommand(t)
	p.run(t, upgrade[0])
	p.edit(t, valuesFile, ebbImage(), nextImage)
	p.underLoad(t, helmCommand(t)+awaitOnlyImage(nextImage))
	p.underLoad(t, rollback+awaitOnlyImage(ebbImage()))
	p.requireExactLedger(t)
	p.awaitGreenStatus(t)
}

// awaitOnlyImage returns a script that waits until the pods with any other image have stopped.
func awaitOnlyImage(image string) string {
	return fmt.Sprintf(`until [ "$(kubectl -n ebb get pods -l '!ebb/hook' -o jsonpath='{.items[*].spec.containers[*].image}' |
		xargs -n 1 | sort -u)" = %q ]; do sleep 1; done`, image)
}

// restore loses the sagas of orders that the API has already charged.
func (p *project) restore(t *testing.T) {
	p.run(t, infra+"exec postgres -- pg_dump -U postgres --format=custom --file /tmp/ebb.dump ebb")
	forgotten := fmt.Sprint(p.orders + 1)
	p.placeOrders(t)
	p.requireExactLedger(t)
	p.placeOrders(t) // these are interrupted

	recovery := guide(t, "Recover after a restore", 3)
	require.Contains(t, p.run(t, recovery[0]), recovery[1], "the notes must name the next command")
	p.placeOrders(t) // and these wait
	p.await(t, `[ "$(kubectl -n ebb get pods -l '!ebb/hook' -o name | wc -l)" = 1 ]`)
	p.run(t, infra+"exec postgres -- pg_restore -U postgres --dbname=postgres --create --clean --if-exists --exit-on-error /tmp/ebb.dump")
	require.Equal(t, "0\n", p.run(t, ebbSQL+`"SELECT count(*) FROM ebb.sagas WHERE aggregate_id = 'purchase-`+forgotten+`'"`))
	require.Equal(t, "0\n", p.run(t, ebbSQL+`"SELECT count(*) FROM pg_replication_slots"`))
	t.Log(p.run(t, recovery[1]))
	p.run(t, recovery[2])
	p.requireExactLedger(t)

	// An undo needs the recovered steps, and new orders need the whole pipeline.
	p.cancelOrders(t, forgotten)
	p.placeOrders(t)
	p.requireExactLedger(t)
	p.awaitGreenStatus(t)
	p.awaitAutoscaler(t)
}

// reinstallWithoutHooks deploys another installation, whose database is empty, so
// that its services start before the migrations. It uses the relay instead of Debezium.
func (p *project) reinstallWithoutHooks(t *testing.T) {
	p.run(t, ebbSQL+`"CREATE DATABASE second OWNER ebb"`)
	p.run(t, `sed -i 's|/ebb?|/second?|' ../production/database.env
		kubectl -n ebb delete secret ebb-database
		kubectl -n ebb create secret generic ebb-database --from-env-file ../production/database.env
		rm sources/*.yaml consumers/*.yaml`)
	p.database = "second"
	p.sources = nil
	p.earlierOrders = len(p.want)
	p.shipEffect = "ship"
	p.write(t, valuesFile, inCluster(guide(t, "Set the values", 1)[0]))
	p.edit(t, valuesFile, "EBB_CONNECT_URL: http://connect.infrastructure:8083", "EBB_NAMESPACE: second")
	p.addSource(t, "booking", "aggregate_id")

	apply := guide(t, "Deploy with Argo CD or Flux", 1)[0]
	p.run(t, apply)
	p.awaitGreenStatus(t)
	// The Jobs of the first version still exist, and cannot be changed.
	p.edit(t, valuesFile, ebbImage(), nextImage)
	p.underLoad(t, apply+awaitOnlyImage(nextImage))
	p.requireExactLedger(t)
	p.awaitGreenStatus(t)
}
