package apply_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// project is an installation with empty directories of source and destination files. Its database
// has the outbox tables booking and trip.
type project struct {
	t   *testing.T
	cfg apply.Config
}

func newProject(t *testing.T) *project {
	t.Helper()
	env := testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), testkit.Kafka(t, nil)...)
	env.Slot = testkit.Name(t, "slot")
	store, err := service.OpenStore(env, schemas.NewCodec(nil), keyring.Keyring{})
	require.NoError(t, err)
	_, err = env.Pool.Exec(t.Context(),
		"CREATE TABLE public.booking (id int, aggregateid text, type text, payload json); CREATE TABLE public.trip (LIKE booking)")
	require.NoError(t, err)
	return &project{t, apply.Config{
		Config:       provision.Config{Env: env, Store: store, Partitions: 1},
		Sources:      apply.Dir{Path: t.TempDir()},
		Destinations: apply.Dir{Path: t.TempDir()},
	}}
}

// tableSource returns the file of a source whose table has its name, with the rule that its destinations need.
func tableSource(name string) string { return sourceWithoutRules(name) + "unique_by: {placed: id}\n" }

func sourceWithoutRules(name string) string {
	return "aggregate: " + name + "\noutbox: {table: public." + name + "}\n"
}

// destination returns the file of a destination that posts a source's events to a path.
func destination(name, source, path string) string {
	return "destination: " + name + "\naggregate: " + source + "\non: placed\nbase_url: http://api\nidempotent: true\n" +
		"request: { url: " + path + " }\nresult: [ { succeeded: status == 200 } ]\nundo: none\n"
}

func save(t *testing.T, dir apply.Dir, name, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(dir.Path, name+".yaml"), []byte(text), 0o600))
}

func (p *project) saveSource(name, text string) { save(p.t, p.cfg.Sources, name, text) }

func (p *project) saveDestination(name, source, path string) {
	save(p.t, p.cfg.Destinations, name, destination(name, source, path))
}

func (p *project) delete(dir apply.Dir, name string) {
	p.t.Helper()
	require.NoError(p.t, os.Remove(filepath.Join(dir.Path, name+".yaml")))
}

// apply makes one pass, and returns "KIND NAME ACTION" for each result.
func (p *project) apply() []string {
	p.t.Helper()
	results, err := apply.Run(p.t.Context(), p.cfg)
	require.NoError(p.t, err)
	var lines []string
	for _, r := range results {
		if r.Err != nil {
			p.t.Logf("%s %s: %v", r.Kind, r.Name, r.Err)
		}
		lines = append(lines, fmt.Sprintf("%s %s %s", r.Kind, r.Name, r.Action))
	}
	return lines
}

// watch runs a watcher until the test ends.
func (p *project) watch() *apply.Watcher { return p.watchUntil(p.t.Context()) }

// watchUntil runs a watcher until ctx is canceled.
func (p *project) watchUntil(ctx context.Context) *apply.Watcher {
	watcher, err := apply.NewWatcher(p.cfg)
	require.NoError(p.t, err)
	var done sync.WaitGroup
	done.Go(func() { require.NoError(p.t, watcher.Run(ctx)) })
	p.t.Cleanup(func() { testkit.Wait(p.t, &done, "the watcher to stop") })
	return watcher
}

// withOtherFiles returns the same installation with an empty directory of destination files and no
// source files.
func (p *project) withOtherFiles() *project {
	other := &project{p.t, p.cfg}
	other.cfg.Sources = apply.Dir{}
	other.cfg.Destinations = apply.Dir{Path: p.t.TempDir()}
	return other
}

// fileFindings returns the problems of configuration that `ebb status` shows.
func (p *project) fileFindings() []inspect.Finding {
	p.t.Helper()
	checker := health.NewChecker(health.Config{StatusConfig: inspect.StatusConfig{Env: p.cfg.Env, Store: p.cfg.Store}})
	status, err := checker.Status(p.t.Context())
	require.NoError(p.t, err)
	return slices.DeleteFunc(status.Findings, func(f inspect.Finding) bool { return !strings.HasPrefix(string(f.Code), "file.") })
}

// status returns one line for each of the fileFindings, with its fix.
func (p *project) status() string {
	p.t.Helper()
	var lines []string
	for _, f := range p.fileFindings() {
		lines = append(lines, f.Message+" | "+f.Fix.String())
	}
	return strings.Join(lines, "\n")
}

// active returns NAME:VERSION for each active source, and then for each active destination.
func (p *project) active() string {
	p.t.Helper()
	set, err := p.cfg.Store.Definitions.Sources(p.t.Context())
	require.NoError(p.t, err)
	var parts []string
	for _, v := range set.Active() {
		parts = append(parts, fmt.Sprintf("%s:%d", v.Aggregate, v.Number))
	}
	versions, err := p.cfg.Store.Definitions.Versions(p.t.Context())
	require.NoError(p.t, err)
	for _, spec := range destinations.ActiveSpecs(versions) {
		parts = append(parts, fmt.Sprintf("%s:%d", spec.Name, sagastore.Latest(versions)[spec.Name].Version))
	}
	return strings.Join(parts, " ")
}

func (p *project) awaitActive(want string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) {
		got := p.active()
		return got == want, got
	})
}

// problems returns one line for each stored problem, with its fix.
func (p *project) problems() string {
	p.t.Helper()
	problems, err := apply.Problems(p.t.Context(), p.cfg.Pool)
	require.NoError(p.t, err)
	var lines []string
	for _, problem := range problems {
		if problem.Waiting {
			lines = append(lines, apply.DescribeWaiting([]apply.Problem{problem}))
		} else {
			lines = append(lines, problem.String()+" | "+problem.Fix)
		}
	}
	return strings.Join(lines, "\n")
}

// awaitProblems waits until the stored problems match a regular expression.
func (p *project) awaitProblems(pattern string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) {
		got := p.problems()
		return regexp.MustCompile(pattern).MatchString(got), got
	})
}

// blockSource makes the setup of a source wait until release is called.
func (p *project) blockSource(name string) (release func()) {
	p.t.Helper()
	conn, err := pgx.Connect(p.t.Context(), p.cfg.DSN)
	require.NoError(p.t, err)
	require.NoError(p.t, sources.Lock(p.t.Context(), conn, name))
	release = func() { _ = conn.Close(context.Background()) }
	p.t.Cleanup(release)
	return release
}

// awaitLockWaiters waits until n sessions are waiting for an advisory lock.
func (p *project) awaitLockWaiters(n int) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) {
		var got int
		require.NoError(p.t, p.cfg.Pool.QueryRow(p.t.Context(),
			"SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'").Scan(&got))
		return got == n, fmt.Sprint(got, " sessions are waiting")
	})
}
