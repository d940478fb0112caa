//go:build kubernetes

package kubernetes

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	agencyImage = "ebb-agency:test"
	agencyURL   = "http://ebb-handler-agency.ebb:9000"
	tripsDSN    = "postgres://postgres:shop@shop.infrastructure/postgres?sslmode=disable"
	// agencyValues are added to those in the guide. Kafka Connect's pod stands in for the agency's clients.
	agencyValues = `
resources: { default: { requests: { cpu: 50m } } }
networkPolicy:
  enabled: true
  handlersFrom:
    - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: infrastructure } }
      podSelector: { matchLabels: { app: connect } }
`
)

// deployTravelAgency books and cancels a trip, in an installation of its own.
func deployTravelAgency(t *testing.T) {
	p := newAgencyProject(t)
	require.Contains(t, p.run(t, helmCommand(t)), strings.TrimPrefix(agencyURL, "http://"))
	p.awaitGreenStatus(t)

	const curl = infra + "exec deployment/connect -- curl -fsS --max-time 10 "
	p.await(t, curl+"-X PUT "+agencyURL+`/trips/t-1 \
		-d '{"flight": "LH400", "hotel": "Plaza", "card": "needs-approval", "cents": 89900, "email": "ada@example.com"}'`)
	p.await(t, curl+agencyURL+"/sandbox/records | grep 'payment-3 *waiting'")
	// This succeeds only if the console accepts the bank's webhook from the agency.
	p.await(t, curl+"-X POST "+agencyURL+"/sandbox/approve/payment-3")
	// Only an outcome from Ebb changes the trip's status.
	p.await(t, curl+agencyURL+"/trips/t-1 | grep -x booked")
	p.run(t, curl+"-X DELETE "+agencyURL+"/trips/t-1")
	p.await(t, curl+agencyURL+"/trips/t-1 | grep -x closed")
	records := p.run(t, curl+agencyURL+"/sandbox/records | sort")
	require.Regexp(t, `^email-4 +confirmed .*\npayment-3 +canceled .*\nroom-\d +canceled .*\nseat-\d +canceled .*\n$`, records)

	out, err := p.try(infra + "exec registry -- curl -fsS --max-time 10 " + agencyURL + "/trips/t-1")
	require.Error(t, err, "a pod that handlersFrom does not list has reached the agency")
	require.Regexp(t, `curl: \((7|28)\)`, out) // refused or timed out
}

// newAgencyProject follows the guide up to its Helm command.
func newAgencyProject(t *testing.T) *project {
	t.Helper()
	example, err := filepath.Abs(root + "/examples/travel")
	require.NoError(t, err)
	// The test has no module proxy and no registry, so it builds in the repository and loads the image.
	adapt := strings.NewReplacer(
		"go build -o bin/agency .", "go build -C '"+example+`' -buildvcs=false -o "$PWD/bin/agency" .`,
		"docker push", "$EBB_TEST_LOAD_IMAGE",
		"registry.example.com/agency:1.0.0", agencyImage,
		"registry.example.com/ebb:0.4.0", ebbImage(),
		"postgres://app:s3cret@trips.example.com/trips?sslmode=verify-full", tripsDSN,
	).Replace

	p := &project{shell: newShell(t)}
	p.run(t, "cp -r '"+example+"' travel")
	p.dir = filepath.Join(p.dir, "travel")
	p.run(t, "ebb init . --chart")
	p.run(t, shopSQL+`"$(cat sources/dev.sql)"`)
	p.run(t, ebbSQL+`"CREATE DATABASE travel OWNER ebb"`)
	p.write(t, "../production/database.env", strings.ReplaceAll(inCluster(guide(t, "Create the Secrets", 3)[0]), "/ebb?", "/travel?"))
	p.write(t, "../production/sources.env", "TRIPS_DSN="+tripsDSN+"\n")
	createSecrets, _, _ := strings.Cut(guide(t, "Create the Secrets", 3)[1], "kubectl -n ebb create secret generic ebb-destinations")
	p.run(t, createSecrets)
	t.Cleanup(func() { p.dropSlots(t) })
	deleteNamespaceAfter(t, p.shell, "ebb")
	p.run(t, "kubectl label namespace ebb pod-security.kubernetes.io/enforce=restricted")
	p.write(t, valuesFile, inCluster(guide(t, "Set the values", 1)[0]))
	p.edit(t, valuesFile, "EBB_CONNECT_URL: http://connect.infrastructure:8083", "EBB_NAMESPACE: travel")
	p.edit(t, valuesFile, "  destinations: { env: ebb-destinations, files: ebb-destination-files }\n", "")

	steps := guide(t, "Add your Go program", 5)
	p.write(t, "sources/trip.yaml", steps[0])
	p.run(t, adapt(steps[1]))
	p.run(t, adapt(steps[2]))
	p.addValues(t, adapt(steps[3])+agencyValues)
	return p
}

// dropSlots waits until the installation's pods are gone, and then drops every replication slot.
func (p *project) dropSlots(t *testing.T) {
	t.Helper()
	p.run(t, "kubectl delete namespace ebb --ignore-not-found")
	for _, server := range []string{shopSQL, ebbSQL} {
		p.await(t, server+`"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"`)
	}
}
