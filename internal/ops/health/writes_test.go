package health_test

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/test/testkit"
)

// connect opens a session that lasts until the test ends.
func (f *healthFixture) connect(dsn, app string) *pgx.Conn {
	f.Helper()
	cfg, err := pgx.ParseConfig(dsn)
	require.NoError(f, err)
	cfg.RuntimeParams["application_name"] = app
	conn, err := pgx.ConnectConfig(f.Context(), cfg)
	require.NoError(f, err)
	f.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// addSilentServices adds two processes that are connected, but whose heartbeats have stopped.
func (f *healthFixture) addSilentServices(dsn string) {
	f.Helper()
	for _, service := range []string{"consumer", "compensator"} {
		f.connect(dsn, "ebb-health "+service)
		f.exec("INSERT INTO ebb.services (id, service, host, pid, seen_at) VALUES ($1, $1, 'a', 1, now() - interval '1 min')", service)
	}
}

// addRole creates a role that can only read, and returns its name and connection string.
func (f *healthFixture) addRole() (name, dsn string) {
	f.Helper()
	name = testkit.Name(f.T, "role")
	f.exec("CREATE ROLE " + name + " LOGIN PASSWORD 'secret' IN ROLE pg_read_all_data")
	owner := f.Pool
	f.Cleanup(func() { _, _ = owner.Exec(context.Background(), "DROP ROLE "+name) })
	address, err := url.Parse(f.dsn)
	require.NoError(f, err)
	address.User = url.UserPassword(name, "secret")
	return name, address.String()
}

// requireCause checks that a problem of the database leads the status, and that no service is blamed.
func (f *healthFixture) requireCause(title, message string) {
	f.Helper()
	s := f.status()
	require.Equal(f, title, s.Summary().Title, text(s.Findings))
	require.Contains(f, s.Findings[0].Message, message)
	require.NotContains(f, s.Indicators, health.Indicator{Text: "Database reachable", Tone: health.Good})
	require.Empty(f, withCode(s.Findings, health.ServiceDead))
}

func TestStatus_ShowsWhyAWriteFails(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.addSilentServices(f.dsn)
	for condition, title := range map[string]string{"disk_full": "Database disk full", "io_error": "Database rejects writes"} {
		f.exec(`CREATE OR REPLACE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ` + condition + `; END';
			CREATE OR REPLACE TRIGGER refuse BEFORE INSERT ON ebb.services FOR EACH ROW EXECUTE FUNCTION refuse()`)
		f.requireCause(title, condition)
	}
	f.exec("DROP FUNCTION refuse CASCADE")
	require.Equal(t, "Heartbeats stopped", f.requireFinding(health.ServiceDead).Headline.Title)

	f.exec("ALTER DATABASE " + pgx.Identifier{f.Pool.Config().ConnConfig.Database}.Sanitize() + " SET default_transaction_read_only = on")
	f.Pool.Reset()
	f.requireCause("Database rejects writes", "read-only transaction")
}

func TestStatus_ReportsRestrictedRoleOnlyIfServicesUseIt(t *testing.T) {
	t.Parallel()
	for readOnly, title := range map[string]string{"off": "Permission missing", "on": "Database rejects writes"} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			f := newHealthFixture(t)
			role, dsn := f.addRole()
			f.exec("ALTER ROLE " + role + " SET default_transaction_read_only = " + readOnly)
			f.addSilentServices(f.dsn)
			f.Pool = testkit.Pool(t, dsn)
			require.Empty(t, f.problems(health.DatabaseUnwritable), "only the operator is restricted")

			f.connect(dsn, "ebb-health consumer")
			f.requireCause(title, "SQLSTATE")
		})
	}
}

func TestStatus_NamesConnectionLimit(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	role, dsn := f.addRole()
	f.exec("ALTER ROLE " + role + " CONNECTION LIMIT 0")
	_, err := pgsession.Connect(t.Context(), dsn, "ebb")
	require.Equal(t, "Too many connections", health.DatabaseFinding(err).Headline.Title)
}

func TestDatabaseFinding_DoesNotSayToStartAServerThatAnswers(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"28P01", "3D000", "42501", "53200"} {
		require.NotContains(t, health.DatabaseFinding(&pgconn.PgError{Code: code}).Fix.Note, "start PostgreSQL", code)
	}
}

func TestDatabaseFinding_RecognizesAFullDiskAtLogin(t *testing.T) {
	t.Parallel()
	refusal := &pgconn.PgError{Code: "XX000", Message: "could not write init file", Routine: "write_item"}
	require.Equal(t, "Database disk full", health.DatabaseFinding(refusal).Headline.Title)
}

func TestStatus_NamesTheHolderOfALock(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct{ holder, waiter string }{
		"against reads":  {holder: "LOCK ebb.steps"},
		"against writes": {holder: "LOCK ebb.services IN SHARE MODE"},
		"on a row":       {holder: "SELECT FROM ebb.services FOR UPDATE", waiter: "UPDATE ebb.services SET pid = 2"},
		"behind another": {holder: "SELECT FROM ebb.steps", waiter: "BEGIN; LOCK ebb.steps; COMMIT"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newHealthFixture(t)
			f.addSilentServices(f.dsn)
			holder := f.connect(f.dsn, "psql")
			_, err := holder.Exec(t.Context(), "BEGIN; "+tt.holder)
			require.NoError(t, err)
			waiter := f.connect(f.dsn, "other").PgConn().Exec(t.Context(), tt.waiter) // it does not wait for the result
			testkit.Eventually(t, func() (bool, string) { return pgsession.CheckLocks(t.Context(), f.Pool) != nil, "nothing is blocked" })

			found := f.requireFinding(health.DatabaseLocked)
			require.Contains(t, found.Message, fmt.Sprintf("session %d ", holder.PgConn().PID()))
			f.exec(found.Fix.SQL)
			f.exec(regexp.MustCompile(`SELECT pg_terminate_backend\(\d+\)`).FindString(found.Fix.Note))
			require.NoError(t, waiter.Close())
			require.Empty(t, f.problems(health.DatabaseLocked))
		})
	}
}

func TestStatus_NamesALockThatHasExhaustedThePool(t *testing.T) {
	t.Parallel()
	f := newHealthFixture(t)
	f.DSN = f.dsn
	_, err := f.connect(f.dsn, "psql").Exec(t.Context(), "BEGIN; LOCK ebb.steps")
	require.NoError(t, err)
	for range f.Pool.Config().MaxConns {
		conn, err := f.Pool.Acquire(t.Context())
		require.NoError(t, err)
		t.Cleanup(conn.Release)
	}
	f.requireCause("Database locked", `application "psql"`)
}
