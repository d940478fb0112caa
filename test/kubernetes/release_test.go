//go:build kubernetes

package kubernetes

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// rollbackCommand returns the script that rolls back to the current revision.
func (p *project) rollbackCommand(t *testing.T) string {
	t.Helper()
	return "REVISION=" + p.currentRevision(t) + "\n" + guide(t, "Upgrade and roll back", 2)[1]
}

// currentRevision returns the number of the latest revision, even if it has failed.
func (p *project) currentRevision(t *testing.T) string {
	t.Helper()
	return strings.TrimSpace(p.run(t, "helm status ebb -n ebb | sed -n 's/^REVISION: //p'"))
}

func (p *project) rejectMissingTable(t *testing.T) {
	rollback := p.rollbackCommand(t)
	p.write(t, "sources/missing.yaml", read(t, "testdata/source.yaml", "@SOURCE@", "missing", "@KEY@", "aggregate_id"))
	const listTemplates = "kubectl -n ebb get deployments -o jsonpath='{.items[*].spec.template}'"
	before := p.run(t, listTemplates)
	p.requireFailure(t, helmCommand(t), "public.missing_outbox")
	require.Equal(t, before, p.run(t, listTemplates))
	p.placeOrders(t)
	p.requireExactLedger(t)

	p.run(t, "rm sources/missing.yaml")
	p.run(t, rollback)
	p.awaitGreenStatus(t)
}

// addDestinationWithNewVariable ends with a rollback and a prune, which leave the project as it was.
func (p *project) addDestinationWithNewVariable(t *testing.T) {
	const file = "consumers/purchase-insure.yaml"
	rollback := p.rollbackCommand(t)
	p.addDestination(t, "purchase", "insure", "purchase-ship")
	p.edit(t, file, "API_URL", "INSURER_URL")
	p.requireFailure(t, helmCommand(t), "${env:INSURER_URL} is not set")
	p.placeOrders(t)
	p.requireExactLedger(t)

	p.run(t, `kubectl -n ebb patch secret ebb-destinations \
		--patch '{"stringData": {"INSURER_URL": "http://api.infrastructure.svc.cluster.local:9000"}}'`)
	p.run(t, helmCommand(t))
	p.insuredSource = "purchase"
	p.placeOrders(t)
	p.requireExactLedger(t)

	p.underLoad(t, rollback)
	p.placeOrders(t)
	p.requireExactLedger(t)

	p.run(t, "rm "+file)
	p.requireFailure(t, cli+"apply --prune", "add --by NAME")
	p.run(t, guide(t, "Change a file or a secret", 2)[0])
	p.insuredSource = ""
	audit := p.run(t, ebbSQL+`"SELECT action, who FROM ebb.operator_actions WHERE target = 'purchase-insure' ORDER BY id"`)
	require.Equal(t, "add destination|Helm release ebb\nremove destination|"+p.run(t, "whoami"), audit)
	p.awaitGreenStatus(t)
}

func (p *project) uninstall(t *testing.T) {
	steps := guide(t, "Uninstall", 3)
	p.run(t, "kubectl -n ebb rollout status deployment -l app.kubernetes.io/instance=ebb --timeout=10m")
	p.awaitGreenStatus(t)
	for _, source := range p.sources {
		p.run(t, "SOURCE="+source+"\n"+steps[0])
	}
	p.run(t, steps[1])
	require.Empty(t, p.run(t, "kubectl -n ebb get deployments -o name"))
	p.run(t, ebbSQL+strconv.Quote(strings.TrimSpace(steps[2])))

	for _, server := range []string{shopSQL, ebbSQL} {
		require.Empty(t, p.run(t, server+`"SELECT slot_name FROM pg_replication_slots"`))
	}
	require.Equal(t, "[]", p.run(t, infra+"exec deployment/connect -- curl -fsS localhost:8083/connectors"))
}
