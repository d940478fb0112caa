package dbidentity_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/test/testkit"
)

func inDeployment(name string) func(*dbidentity.Config) {
	return func(c *dbidentity.Config) { c.Deployment = name }
}

func readOnly(c *dbidentity.Config) { c.ReadOnly = true }

// startService returns the result of a service's first check.
func (b *bundle) startService(change ...func(*dbidentity.Config)) error {
	b.t.Helper()
	g := b.guard(change...)
	defer g.Close()
	if err := g.Start(b.t.Context()); err != nil {
		return err
	}
	return g.Verified()
}

// restart makes the server look like a new instance, as a restart, a snapshot or a promotion does.
func (b *bundle) restart() { b.exec("UPDATE ebb.verified_topics SET instance = 'earlier'") }

// openRecovery returns a recovery in a deployment, and what it finds.
func (b *bundle) openRecovery(deployment string) (*dbidentity.Recovery, dbidentity.State) {
	b.t.Helper()
	cfg := b.cfg
	cfg.Deployment = deployment
	r, err := dbidentity.OpenRecovery(b.t.Context(), cfg)
	require.NoError(b.t, err)
	b.t.Cleanup(r.Close)
	state, err := r.Inspect(b.t.Context())
	require.NoError(b.t, err)
	return r, state
}

// recoverIn runs a whole recovery in a deployment.
func (b *bundle) recoverIn(deployment string, plan dbidentity.Plan) {
	b.t.Helper()
	r, state := b.openRecovery(deployment)
	id, err := r.Begin(b.t.Context(), state, plan)
	require.NoError(b.t, err)
	require.NoError(b.t, r.Finish(b.t.Context(), *id, nil))
}

func TestAddress_OnlyAStoredOneAdmitsANewInstance(t *testing.T) {
	t.Parallel()
	b := setup(t)
	_, pooled := testkit.ProxyDSN(t, b.cfg.DSN)
	throughPooler := func(c *dbidentity.Config) { c.DSN = pooled }
	require.NoError(t, b.startService())
	b.restart()

	rejectedWith(t, b.startService(throughPooler), dbidentity.OtherAddress)
	rejectedWith(t, b.startService(inDeployment("staging")), dbidentity.OtherAddress)
	rejectedWith(t, b.startService(inDeployment("staging"), readOnly), dbidentity.OtherAddress)
	require.NoError(t, b.startService())
	require.NoError(t, b.startService(throughPooler), "a service at a stored address has admitted the instance")

	b.restart()
	require.NoError(t, b.startService(throughPooler), "its address is stored now")
}

func TestAddress_IsStoredByServicesOnly(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.startService())
	require.NoError(t, b.startService(inDeployment("monitor"), readOnly))
	require.NoError(t, b.guard(inDeployment("laptop")).Verify(t.Context()))
	b.restart()

	require.NoError(t, b.startService(inDeployment("monitor"), readOnly))
	rejectedWith(t, b.guard(inDeployment("laptop")).Verify(t.Context()), dbidentity.OtherAddress)
}

func TestAddress_EmbeddedServerIsExempt(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.startService(inDeployment("another port")))
	b.restart()
	require.NoError(t, b.startService(func(c *dbidentity.Config) { c.EmbeddedPostgres = true }))
}

func TestAddress_PromotionElsewhereIsNoFailover(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.startService(inDeployment("production")))
	b.restart()
	b.exec("UPDATE ebb.database_identities SET timeline = timeline - 1")

	_, state := b.openRecovery("staging")
	require.Equal(t, dbidentity.OtherAddress, state.Rejected.Code)
	require.False(t, state.FailedOver())
	_, state = b.openRecovery("production")
	require.True(t, state.FailedOver())
}

func TestAddress_SurvivesARecoveryButNotATakeover(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.NoError(t, b.startService(inDeployment("first")))
	require.NoError(t, b.startService(inDeployment("second")))
	b.recoverIn("first", dbidentity.Plan{})
	b.restart()
	require.NoError(t, b.startService(inDeployment("second")))

	b.restart()
	b.recoverIn("moved", dbidentity.Plan{Takeover: true})
	b.restart()
	rejectedWith(t, b.startService(inDeployment("first")), dbidentity.OtherAddress)
	require.NoError(t, b.startService(inDeployment("moved")))
}

func TestForeignIdentities_LastUntilARecoveryFinishes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	b := setup(t)
	require.NoError(t, b.startService(inDeployment("production")))
	b.recoverIn("staging", dbidentity.Plan{Takeover: true})
	interrupted, state := b.openRecovery("production")
	_, err := interrupted.Begin(ctx, state, dbidentity.Plan{})
	require.NoError(t, err)
	b.recoverIn("production", dbidentity.Plan{Automatic: true})
	b.exec("DELETE FROM ebb.database_identities WHERE number > 1") // production never had them

	r, state := b.openRecovery("production")
	foreign, used, err := r.ForeignIdentities(ctx)
	require.NoError(t, err)
	require.True(t, used)
	require.Len(t, foreign, 2)
	require.Contains(t, foreign[0].Address, "in deployment staging")
	require.False(t, foreign[0].KnownAddress)
	require.True(t, foreign[1].KnownAddress)
	require.True(t, foreign[1].Automatic)
	require.False(t, state.ImportsForeign())

	id, err := r.Begin(ctx, state, dbidentity.Plan{From: time.Now(), ImportsForeign: true})
	require.NoError(t, err)
	rerun, state := b.openRecovery("production")
	require.True(t, state.ImportsForeign())
	again, _, err := rerun.ForeignIdentities(ctx)
	require.NoError(t, err)
	require.Equal(t, foreign, again)

	require.NoError(t, r.Finish(ctx, *id, nil))
	foreign, _, err = r.ForeignIdentities(ctx)
	require.NoError(t, err)
	require.Empty(t, foreign)
}

func TestCheckTakeover_RequiresTheDisplacedAddress(t *testing.T) {
	t.Parallel()
	b := setup(t)
	check := func(deployment, address string) error {
		r, state := b.openRecovery(deployment)
		return r.CheckTakeover(t.Context(), state, address)
	}
	require.NoError(t, check("production", "none"))
	require.ErrorContains(t, check("production", "db:5432/ebb"), "no database owns")

	require.NoError(t, b.startService(inDeployment("production")))
	_, state := b.openRecovery("production")
	production := state.Identity.Addresses[0]
	moved := strings.Replace(production, "deployment production", "deployment moved", 1)
	require.ErrorContains(t, check("production", "none"), "belongs to the database at "+production)
	require.ErrorContains(t, check("moved", moved), "belongs to the database at "+production)
	require.NoError(t, check("moved", production))

	b.recoverIn("moved", dbidentity.Plan{Takeover: true})
	require.NoError(t, check("moved", production), "the command can be repeated")
	require.ErrorContains(t, check("staging", production), "belongs to the database at "+moved)
}
