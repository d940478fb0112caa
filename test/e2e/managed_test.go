package e2e

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/test/doctest"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

const (
	rolesFile = "deploy/postgres/roles.psql"
	// rolePassword needs quoting in a shell, in SQL and in a URL.
	rolePassword = `it's a "$ecret" \ 100%`
)

// deniedFunctions are those that Aurora is reported to deny.
var deniedFunctions = []string{
	"pg_walfile_name", "pg_walfile_name_offset", "pg_last_wal_receive_lsn", "pg_last_wal_replay_lsn", "pg_last_xact_replay_timestamp",
	"pg_stat_get_wal", "pg_stat_get_wal_receiver",
}

// managedServer imitates a managed service. Only the provider, which is the embedded Cluster, is a
// superuser. The customer has the role admin.
type managedServer struct {
	*testkit.Cluster
	t *testing.T
}

func startManagedServer(t *testing.T) managedServer {
	t.Helper()
	s := managedServer{testkit.StartCluster(t, nil), t}
	for _, database := range []string{"postgres", "template1"} {
		s.Exec(database, "REVOKE EXECUTE ON FUNCTION "+strings.Join(deniedFunctions, ", ")+" FROM PUBLIC")
	}
	s.Exec("postgres", "CREATE ROLE admin LOGIN CREATEROLE CREATEDB PASSWORD $p$"+rolePassword+"$p$")
	return s
}

// addRDSRole lets the administrator grant rds_replication. See honorRDSRole.
func (s managedServer) addRDSRole() {
	s.Exec("postgres", "CREATE ROLE rds_replication", "GRANT rds_replication TO admin WITH ADMIN OPTION")
}

// honorRDSRole lets the members of rds_replication replicate, which Amazon's build of PostgreSQL does by itself.
func (s managedServer) honorRDSRole() {
	s.Exec("postgres", `DO $$ DECLARE name text; BEGIN
		FOR name IN SELECT member::regrole FROM pg_auth_members WHERE roleid = 'rds_replication'::regrole LOOP
			EXECUTE 'ALTER ROLE ' || name || ' REPLICATION';
		END LOOP; END $$`)
}

func (s managedServer) dsnOf(role, database string) string {
	dsn, err := url.Parse(s.DSN(database))
	require.NoError(s.t, err)
	dsn.User = url.UserPassword(role, rolePassword)
	return dsn.String()
}

// execAs runs statements as one of the customer's roles.
func (s managedServer) execAs(role string, statements ...string) {
	s.t.Helper()
	pool := testkit.Pool(s.t, s.dsnOf(role, "postgres"))
	defer pool.Close()
	for _, sql := range statements {
		_, err := pool.Exec(s.t.Context(), sql)
		require.NoError(s.t, err, sql)
	}
}

// newAdministrator returns a shell in a new project, with the variables that the guide asks for.
func (s managedServer) newAdministrator() *doctest.Shell {
	sh := newReader(s.t)
	sh.Env = append(sh.Env, "ADMIN_DSN="+s.dsnOf("admin", "postgres"))
	for _, role := range []string{"EBB", "PIPELINE", "CONSOLE", "CDC"} {
		sh.Env = append(sh.Env, role+"_DB_PASSWORD="+rolePassword)
	}
	sh.Run("ebb init shop && cd shop")
	return sh
}

// freeOwnerName renames the superuser, which is called ebb like the owner in the roles file. The
// cluster cannot be administered afterward.
func (s managedServer) freeOwnerName() {
	s.Exec("postgres", "CREATE ROLE renamer LOGIN SUPERUSER PASSWORD $p$"+rolePassword+"$p$")
	s.execAs("renamer", "ALTER ROLE ebb RENAME TO provider")
}

// followManagedGuide runs the commands of the guide's section about PostgreSQL.
func followManagedGuide(t *testing.T, sh *doctest.Shell) {
	t.Helper()
	guide, err := os.ReadFile("../../docs/guides/managed-services.md")
	require.NoError(t, err)
	section, _, _ := strings.Cut(string(guide), "\n## Set up Kafka\n")
	page := filepath.Join(t.TempDir(), "managed-services.md")
	require.NoError(t, os.WriteFile(page, []byte(section), 0o600))
	sh.Follow(page)
}

func TestManaged_GuideCreatesRoles(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	for name, c := range map[string]struct {
		prepare    func(managedServer)
		replicates string // a condition on pg_roles
	}{
		"RDS and Aurora": {managedServer.addRDSRole, "pg_has_role(oid, 'rds_replication', 'MEMBER')"},
		"Cloud SQL and Azure": {
			func(s managedServer) {
				var version int
				const query = "SELECT current_setting('server_version_num')::int"
				require.NoError(s.t, s.Connect("postgres").QueryRow(s.t.Context(), query).Scan(&version))
				if version < 160000 {
					s.t.Skip("before PostgreSQL 16, only the vendors' builds let an administrator grant REPLICATION")
				}
				s.Exec("postgres", "ALTER ROLE admin REPLICATION")
			},
			"rolreplication",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := startManagedServer(t)
			c.prepare(server)
			server.Exec("postgres", "ALTER ROLE admin SET log_statement = 'all'")
			server.freeOwnerName()
			sh := server.newAdministrator()
			sh.Env = append(sh.Env, "EBB_DSN="+server.dsnOf("ebb", "ebb"), "STRANGER_DSN="+server.dsnOf("stranger", "postgres"))
			const run = `psql "$ADMIN_DSN" --file ` + rolesFile
			const mustFail = " 2>&1 && exit 1 || true"
			listRoles := func(condition string) string {
				return sh.Output(`psql "$ADMIN_DSN" -Atc "SELECT rolname FROM pg_roles
					WHERE rolname IN ('ebb', 'pipeline', 'console', 'cdc') AND ` + condition + ` ORDER BY 1"`)
			}

			// The administrator receives everything that the server logs about its sessions.
			server.execAs("admin", "CREATE ROLE cdc")
			refused := sh.Output("PGOPTIONS=-cclient_min_messages=log " + run + mustFail)
			require.Contains(t, refused, "may belong to another application")
			require.NotContains(t, refused, "$ecret")
			require.Contains(t, sh.Output("EBB_DB_PASSWORD= "+run+mustFail), "set the environment variable EBB_DB_PASSWORD")
			require.Equal(t, "cdc\n", listRoles("true"))

			server.execAs("admin", "CREATE ROLE stranger LOGIN PASSWORD $p$"+rolePassword+"$p$")
			denied := sh.Output(`psql "$STRANGER_DSN" --file ` + rolesFile + mustFail)
			require.Contains(t, denied, "permission denied")
			require.NotContains(t, denied, "$ecret", "the server logs the same error")

			require.Contains(t, sh.Output("CONSOLE_DB_PASSWORD= CDC_DB_PASSWORD= "+run+" 2>&1"), "skipped the role console")
			require.Equal(t, "cdc\nebb\npipeline\n", listRoles("true"))
			require.Equal(t, "ebb\n", listRoles(c.replicates), "cdc is another application's")
			server.execAs("admin", "DROP ROLE cdc")

			followManagedGuide(t, sh)
			sh.Run("EBB_DB_PASSWORD=other CDC_DB_PASSWORD= " + run)

			require.Equal(t, "cdc\nebb\n", listRoles(c.replicates))
			for _, role := range []string{"ebb", "pipeline", "console", "cdc"} {
				require.NoError(t, testkit.Pool(t, server.dsnOf(role, "ebb")).Ping(t.Context()), role)
			}
			require.ErrorContains(t, testkit.Pool(t, server.dsnOf("stranger", "ebb")).Ping(t.Context()), "42501") // insufficient_privilege
		})
	}
}

// managedInstallation is the sample on two managed servers. Each service has its own role.
type managedInstallation struct {
	*harness.Installation // runs commands as the owner of Ebb's tables

	t                 *testing.T
	own, source       managedServer
	database          string // the name of Ebb's database, and of its owner
	sim               *harness.Sim
	orders            *harness.Orders
	services          harness.Processes
	consumer, monitor *harness.Process
	// ledger holds the effects that billing must have, in order.
	ledger []string
}

// createOwnDatabase runs the roles file, and returns the name of the database and its owner. That is
// not ebb, because the cluster needs its superuser of that name for a failover. env overrides the passwords.
func createOwnDatabase(t *testing.T, server managedServer, env ...string) (name string) {
	name = "sagas"
	sh := server.newAdministrator()
	path := filepath.Join(sh.Dir, rolesFile)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, regexp.MustCompile(`\bebb\b`).ReplaceAll(text, []byte(name)), 0o600))
	sh.Run(strings.Join(env, " ") + ` psql "$ADMIN_DSN" --file ` + rolesFile)
	return name
}

// prepareManagedServers installs the sample, but starts no service. roleEnv is passed to createOwnDatabase.
func prepareManagedServers(t *testing.T, roleEnv ...string) *managedInstallation {
	m := &managedInstallation{t: t, own: startManagedServer(t), source: startManagedServer(t)}
	m.own.addRDSRole()
	m.database = createOwnDatabase(t, m.own, roleEnv...)
	m.own.honorRDSRole()
	m.source.addRDSRole()
	m.source.execAs("admin", "CREATE ROLE shop LOGIN PASSWORD $p$"+rolePassword+"$p$", "GRANT rds_replication TO shop",
		"GRANT shop TO admin", "CREATE DATABASE orders OWNER shop")
	m.source.honorRDSRole()

	env := append(harness.StartKafka(t), "EBB_DSN="+m.own.dsnOf(m.database, m.database), "SAMPLE_DSN="+m.source.dsnOf("shop", "orders"))
	sample := harness.InstallSample(t, env...)
	m.Installation = sample.Installation
	m.sim = sample.Sim
	return m
}

func installOnManagedServers(t *testing.T) *managedInstallation {
	m := prepareManagedServers(t)
	m.launchSeparateServices()
	m.startSample()
	return m
}

func (m *managedInstallation) as(role string) *harness.Installation {
	return m.With("EBB_DSN=" + m.own.dsnOf(role, m.database))
}

func (m *managedInstallation) launchSeparateServices() {
	m.services = slices.Concat(m.services, m.as("pipeline").LaunchServices("consumer", "compensator"),
		m.as(m.database).LaunchServices("monitor"), m.as("cdc").LaunchServices("relay"))
	m.consumer = m.services.Named("consumer")[0]
	m.monitor = m.services.Named("monitor")[0]
}

// startSample starts the sample's order service and its Go handler.
func (m *managedInstallation) startSample() {
	producer := m.as("pipeline").LaunchServices("producer")[0]
	m.services = append(m.services, producer, m.as("pipeline").LaunchSampleHandler())
	producer.AwaitReady()
	m.orders = producer.Orders()
}

// placeAndCancel completes one order and then cancels it.
func (m *managedInstallation) placeAndCancel(key string) {
	id := m.orders.Create(key, harness.Order{})
	m.orders.AwaitOrder(id, "CONFIRMED")
	m.orders.Cancel("cancel-"+key, id)
	m.orders.AwaitOrder(id, "CANCELED")
	m.ledger = append(m.ledger, "do "+id, "undo "+id)
}

// requireHealthy waits until status has no error. The ledger must be exact, and no service may have lacked a privilege.
func (m *managedInstallation) requireHealthy() {
	m.t.Helper()
	m.AwaitCLI(func(out string, code int) bool { return code == 0 && strings.HasPrefix(out, "Nothing needs action") }, "status")
	var got []string
	for _, e := range m.sim.Effects(simulator.Filter{Destination: simulator.Billing}) {
		got = append(got, string(e.Direction)+" "+e.Aggregate)
	}
	require.Equal(m.t, m.ledger, got)
	for _, s := range m.services {
		require.False(m.t, s.HasLine("permission denied"), s.Name())
	}
}

// The logins that are added later must work without another migration.
func TestManaged_OneProcessNeedsOnlyTwoRoles(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	m := prepareManagedServers(t, "CONSOLE_DB_PASSWORD=", "CDC_DB_PASSWORD=")
	require.Error(t, testkit.Pool(t, m.own.dsnOf("cdc", m.database)).Ping(t.Context()))
	all := m.LaunchServices("all")
	m.services = all
	m.startSample()
	m.placeAndCancel("first")
	m.requireHealthy()

	createOwnDatabase(t, m.own)
	m.own.honorRDSRole()
	m.launchSeparateServices()
	m.services = append(m.services, m.as("console").LaunchServices("console")...)
	all.Stop()
	m.services[1:].AwaitReady()
	m.placeAndCancel("after-move")
	m.requireHealthy()
}

func TestManaged_RecoversFromFailoversWithoutSuperuser(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	m := installOnManagedServers(t)
	m.placeAndCancel("first")
	m.requireHealthy()

	standby := m.own.StartStandby(testkit.Asynchronous)
	standby.Disconnect()
	m.placeAndCancel("lost")
	standby.Promote()
	m.consumer.WaitLine("resuming after the recovery")
	m.placeAndCancel("after-own-failover")
	m.requireHealthy()

	standby = m.source.StartStandby(testkit.Synchronous)
	m.source.Stop()
	standby.Promote()
	m.monitor.WaitLine("recovering a source after a failover")
	m.placeAndCancel("after-source-failover")
	m.requireHealthy()
}

// A service that restores its storage may keep the timeline.
func TestManaged_DetectsRestoreOnTheSameTimeline(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	m := installOnManagedServers(t)
	m.placeAndCancel("first")
	backup := m.own.BaseBackup()
	m.placeAndCancel("lost")

	m.own.Restore(backup)

	m.consumer.AwaitRejection()
	m.Run(0, "recover", "--in-flight", "1ms")
	m.placeAndCancel("after-restore")
	m.requireHealthy()
}
