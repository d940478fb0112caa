//go:build kubernetes

package kubernetes

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	// missingImage is handlerImage with a wrong tag.
	missingImage = "ebb-handler:typo"
	// handlerSection is the heading of the guide's remedies for missingImage.
	handlerSection = "If a new Go handler does not start"
)

// deployMissingImage runs a release that adds a destination whose handler has missingImage.
func (p *project) deployMissingImage(t *testing.T, destination string) {
	t.Helper()
	// Helm would wait for the pod until its timeout.
	p.requireFailure(t, strings.Replace(helmCommand(t), "--timeout 15m", "--timeout 90s", 1), "UPGRADE FAILED")
	p.await(t, "kubectl -n ebb get pods | grep -E 'ebb-handler-.*(ImagePullBackOff|ErrImagePull)'")
	p.await(t, cli+"destination list | grep "+destination)
}

// awaitCount waits until a query on Ebb's database returns the given number.
func (p *project) awaitCount(t *testing.T, want int, query string) {
	t.Helper()
	p.await(t, fmt.Sprintf("%s%q | tee /dev/stderr | grep -qx %d", ebbSQL, query, want))
}

// abandonHandler leaves the project as it was.
func (p *project) abandonHandler(t *testing.T) {
	const (
		destination = "rental-label"
		file        = "consumers/" + destination + ".yaml"
		otherFile   = "consumers/rental-charge.yaml"
		waiting     = 40
	)
	remedy := guide(t, handlerSection, 4)
	values := read(t, filepath.Join(p.dir, valuesFile))
	working := p.currentRevision(t)
	rollback := p.rollbackCommand(t)

	// The release also changes another file of the source, which the rollback must revert.
	p.write(t, file, read(t, "testdata/handler.yaml", "purchase-pack", destination, "purchase", "rental"))
	p.edit(t, otherFile, "consistency_delay: 2s", "consistency_delay: 3s")
	p.addValues(t, "handlers: { labels: { image: '"+missingImage+"', destinations: ["+destination+"] } }\n")
	p.deployMissingImage(t, destination)
	failed := p.currentRevision(t)
	for range waiting {
		p.placeOrders(t)
	}
	p.awaitCount(t, 2*waiting, "SELECT count(*) FROM ebb.steps WHERE destination = '"+destination+"'")
	p.awaitCount(t, waiting, "SELECT count(*) FROM ebb.sagas WHERE state NOT IN ('COMPLETED', 'COMPENSATED')")

	p.requireFailure(t, rollback, "correct the image and upgrade")
	p.requireFailure(t, helmCommand(t), "another operation (install/upgrade/rollback) is in progress")
	p.run(t, "REVISION="+failed+"\n"+remedy[0])
	p.run(t, "helm status ebb -n ebb | grep 'STATUS: deployed'")

	p.run(t, "REVISION="+working+"\n"+remedy[1])
	require.NotContains(t, p.run(t, "kubectl -n ebb get deployments -o name"), "ebb-handler-labels")
	p.run(t, guide(t, "Change a file or a secret", 2)[0])
	status := p.await(t, "("+cli+"status || true) | tee /dev/stderr | grep -c 'Handler unavailable'")
	require.Contains(t, status, "ebb saga skip --destination "+destination+" --direction do")
	require.Contains(t, status, "ebb saga record not-needed --destination "+destination+" --direction do")

	// The test has no terminal on which to confirm.
	confirmed := func(command string) string {
		return "DESTINATION=" + destination + "\n" + strings.TrimSpace(command) + " --yes"
	}
	const partlyCompleted = "SELECT count(*) FROM ebb.sagas WHERE state = 'COMPLETED' AND lacks_call"
	p.awaitCount(t, 0, "SELECT count(*) FROM ebb.steps WHERE state = 'EXPECTED'")
	t.Log(p.run(t, confirmed(remedy[2])))
	p.awaitCount(t, waiting, partlyCompleted)
	t.Log(p.run(t, confirmed(remedy[3])))
	p.awaitCount(t, 0, partlyCompleted)

	p.run(t, "rm "+file)
	p.edit(t, otherFile, "consistency_delay: 3s", "consistency_delay: 2s")
	p.write(t, valuesFile, values)
	p.run(t, helmCommand(t))
	p.placeOrders(t)
	p.requireExactLedger(t)
	p.awaitGreenStatus(t)
}

func (p *project) replaceDestinationWithHandler(t *testing.T) {
	change := guide(t, "Change a file or a secret", 2)
	p.run(t, "rm consumers/purchase-ship.yaml")
	p.run(t, helmCommand(t))
	p.await(t, "("+cli+"status || true) | grep 'File missing'")
	p.run(t, change[0])
	rollback := p.rollbackCommand(t)

	p.write(t, "consumers/purchase-pack.yaml", read(t, "testdata/handler.yaml"))
	p.run(t, "kubectl -n ebb create secret generic packing --from-literal PACKING_URL=http://api.infrastructure.svc.cluster.local:9000")
	p.run(t, "kubectl -n ebb create secret generic packing-files --from-file ../production/api-key")
	p.addValues(t, "handlers: { packing: { image: '"+missingImage+"', destinations: [purchase-pack], "+
		"secrets: { env: packing, files: packing-files } } }\n")
	p.deployMissingImage(t, "purchase-pack")
	failed := p.currentRevision(t)
	p.run(t, shopSQL+strconv.Quote(insertEvent("purchase", "packed", "placed", "")))
	p.awaitCount(t, 1, "SELECT count(*) FROM ebb.steps WHERE destination = 'purchase-pack' AND state = 'EXPECTED'")

	// The order that has waited completes once the image is corrected, even after a failed rollback.
	p.requireFailure(t, rollback, "correct the image and upgrade")
	p.run(t, "REVISION="+failed+"\n"+guide(t, handlerSection, 4)[0])
	p.edit(t, valuesFile, missingImage, handlerImage)
	p.run(t, helmCommand(t))
	p.want["packed"] = []string{"charge", "pack"}
	p.requireExactLedger(t)

	// The revision that is deployed now has the handler, so a rollback to it passes the checks.
	clearFailedRollback := p.rollbackCommand(t)
	p.requireFailure(t, rollback, "destination purchase-pack: no program serves its Go handler")
	p.run(t, clearFailedRollback)
	p.awaitGreenStatus(t)

	require.Contains(t, p.run(t, change[1]), "ebb-handler-packing restarted")
}
