package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// sourceSuite runs Ebb's features against one source. The aggregates have the IDs 1, 2, 3 and so on.
type sourceSuite struct {
	*stack
	sourceCase
	server *databaseServer // Ebb's database
	api    *fakeAPI        // the destinations and the service's webhook

	declined, undoFails atomic.Int64 // IDs for which the API misbehaves
}

// TestSources_SupportEveryFeature judges each feature by the calls that the API receives. The
// subtests of a source share a pipeline and run in order.
func TestSources_SupportEveryFeature(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*sourceSuite) sourceCase{
		"sample": sampleSource, "table in Ebb's database": localSource, "table on another server": remoteSource, "topic": topicSource,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startSourceSuite(t, start)
			for _, feature := range []struct {
				name string
				run  func()
			}{
				{"outcomes", s.testOutcomes}, {"compensation", s.testCompensation}, {"cancel", s.testCancel}, {"retry", s.testRetry},
				{"search and console", s.testSearch}, {"replay", s.testReplay}, {"health", s.testHealth}, {"recover", s.testRecover},
				{"erase", s.testErase}, {"retention", s.testRetention},
			} {
				t.Log("feature:", feature.name)
				feature.run()
			}
			require.Equal(t, name == "sample", s.ebb.OrdersDSN() != "", "only the sample needs the orders database")
		})
	}
}

func startSourceSuite(t *testing.T, start func(*sourceSuite) sourceCase) *sourceSuite {
	t.Helper()
	s := &sourceSuite{stack: &stack{t: t}, server: startEmptyServer(t)}
	s.api = startFakeAPI(t, s.respond)
	s.sourceCase = start(s)
	s.dir = harness.WriteDestinations(t, map[string]string{
		"reserve": s.destination("reserve", undoAt("POST", "/release")),
		"charge":  s.destination("charge", "after: reserve\n"+undoAt("POST", "/refund")),
	})
	sources := harness.WriteDestinations(t, map[string]string{
		s.aggregate: s.file + fmt.Sprintf("outcomes: { base_url: %q, url: /outcomes }\n", s.api.url),
	})
	s.ebb = harness.Start(t, harness.Options{
		DSN: s.server.DSN(), Destinations: s.dir, Partitions: 1, Args: []string{"--sources", sources}, NoWait: true,
		Env: append(s.env, "WORLD_URL="+s.api.url, "FIELD_TOKEN="+canary, "EBB_SOURCES="+sources, "EBB_DESTINATIONS="+s.dir),
	})
	s.started()
	s.ebb.AwaitReady()
	// The source may wait for a topic that started has just created. Its destinations are applied after it.
	s.awaitText("2", "SELECT count(DISTINCT name)::text FROM ebb.destinations WHERE name IN ('reserve', 'charge')")
	s.confirm("source", "backfill", s.aggregate, "--none") // one table has a row from before its source
	return s
}

func (s *sourceSuite) destination(name, more string) string {
	return destinationFile(name, s.createdBy, fmt.Sprintf("aggregate: %s\nrequest: { url: /%s }\n%s\n", s.aggregate, name, more))
}

func (s *sourceSuite) respond(r fakeapi.Request) fakeapi.Response {
	id, _ := strconv.ParseInt(r.Aggregate, 10, 64)
	if r.Target == "/charge" && id == s.declined.Load() || r.Target == "/refund" && id == s.undoFails.Load() {
		return respondWith(http.StatusUnprocessableEntity, `{"error":"declined"}`)
	}
	return respondWith(http.StatusOK, fmt.Sprintf(`{"id":"%s_%d"}`, r.Target[1:], id))
}

func (s *sourceSuite) ref(id string) string { return s.aggregate + "/" + id }

// next creates an aggregate of EUR 12.50 for the customer guest-ID, and returns its ID.
func (s *sourceSuite) next() string {
	s.n++
	return s.place(strconv.Itoa(s.n), "guest-"+strconv.Itoa(s.n))
}

// ledger returns the aggregate's calls in order, without repeats of an idempotency key.
func (s *sourceSuite) ledger(id string) string {
	var targets []string
	seen := map[string]bool{}
	for _, call := range s.api.Calls(id, "") {
		if !seen[call.Key] && call.Target != "/outcomes" {
			seen[call.Key] = true
			targets = append(targets, call.Target[1:])
		}
	}
	return strings.Join(targets, " ")
}

type outcome struct {
	Source, AggregateID, State string
	Canceled                   bool
	RequiresAction             bool
	RejectedBy                 string
	Results                    map[string]struct{ Response struct{ ID string } }
}

// awaitOutcome waits until the service is told that an aggregate's saga has the state. It then
// requires the ledger.
func (s *sourceSuite) awaitOutcome(id, state, ledger string) (got outcome) {
	s.t.Helper()
	s.until(func() (bool, string) {
		return slices.ContainsFunc(s.api.Calls("", ""), func(r fakeapi.Request) bool {
			got = outcome{}
			return r.Target == "/outcomes" && json.Unmarshal([]byte(r.Body), &got) == nil && got.AggregateID == id && got.State == state
		}), fmt.Sprintf("no outcome %s for %s; its ledger is %q", state, s.ref(id), s.ledger(id))
	})
	require.Equal(s.t, s.aggregate, got.Source)
	require.Equal(s.t, ledger, s.ledger(id))
	return got
}

func (s *sourceSuite) completed() string {
	s.t.Helper()
	id := s.next()
	s.awaitOutcome(id, "COMPLETED", "reserve charge")
	return id
}

func (s *sourceSuite) get(path string) (status int, body string) {
	s.t.Helper()
	return harness.Request(s.t, http.MethodGet, s.ebb.API()+path, "")
}

// awaitExit repeats a command until it exits with the code, and returns its output.
func (s *sourceSuite) awaitExit(code int, args ...string) string {
	s.t.Helper()
	return s.ebb.AwaitCLI(func(_ string, got int) bool { return got == code }, args...)
}

const undone = "reserve charge refund release"

func (s *sourceSuite) testOutcomes() {
	id := s.next()
	require.Equal(s.t, "charge_1", s.awaitOutcome(id, "COMPLETED", "reserve charge").Results["charge"].Response.ID)
	status, body := s.get("/api/aggregates/" + s.ref(id))
	require.Equal(s.t, http.StatusOK, status, body)
	require.Contains(s.t, body, "charge_1")
}

func (s *sourceSuite) testCompensation() {
	s.declined.Store(int64(s.n + 1))
	require.Equal(s.t, "charge", s.awaitOutcome(s.next(), "COMPENSATED", "reserve charge release").RejectedBy)
}

func (s *sourceSuite) testCancel() {
	byEvent := s.completed()
	byOperator := s.completed()
	s.cancelByEvent(byEvent)
	s.exits(0, "saga", "cancel", s.ref(byOperator), "--reason", "duplicate", "--yes")
	for _, id := range []string{byEvent, byOperator} {
		require.True(s.t, s.awaitOutcome(id, "COMPENSATED", undone).Canceled)
	}
}

func (s *sourceSuite) testRetry() {
	id := s.completed()
	s.undoFails.Store(int64(s.n))
	s.cancelByEvent(id)
	s.awaitStatus(harness.ExitFailed, `\nNeeds action\n.* charge .*\n.* total 12\.50 EUR`)
	s.undoFails.Store(0)
	s.exits(0, "saga", "retry", s.ref(id), "--reason", "fixed", "--yes")
	s.until(func() (bool, string) { return strings.HasSuffix(s.ledger(id), "refund release"), s.ledger(id) })
}

func (s *sourceSuite) testSearch() {
	for _, term := range []string{"guest-2", "reserve_2"} {
		require.Regexp(s.t, `ebb saga show (`+s.aggregate+`/)?2\n`, s.exits(0, "why", term))
	}
	for _, path := range []string{"/aggregates", "/aggregates/" + s.ref("2")} {
		status, body := s.get(path)
		require.Equal(s.t, http.StatusOK, status, path)
		require.Contains(s.t, body, "12.50", path)
		require.Contains(s.t, body, "guest-2", path)
	}
}

func (s *sourceSuite) testReplay() {
	save(s.t, s.dir, "crm", s.destination("crm", "undo: none"))
	s.awaitExit(0, "replay", "crm", "--since", "1h", "--reason", "backfill", "--yes")
	s.until(func() (bool, string) { return s.ledger("1") == "reserve charge crm", s.ledger("1") })
	s.awaitRows(0, "ebb.operations WHERE finished_at IS NULL")
	require.Len(s.t, s.api.Calls("", "crm"), 1, "compensated sagas are not replayed")
	require.NoError(s.t, os.Remove(filepath.Join(s.dir, "crm.yaml")))
	s.awaitFinding(health.FileMissing, "crm")
	s.prune()
}

func (s *sourceSuite) testHealth() {
	require.Regexp(s.t, s.reconciled, s.awaitExit(s.reconcileExit, "recover", "--dry-run"))
	s.awaitExit(0, "status", "--all")
	s.awaitStatus(0, "No problems found")
	require.Contains(s.t, s.exits(0, "source", "list"), s.aggregate)
	s.until(func() (bool, string) { return strings.Contains(s.metrics(), s.metric), "no metric " + s.metric })
}

// testRecover restores Ebb's database to a time before one aggregate was created and another was
// canceled.
func (s *sourceSuite) testRecover() {
	canceled := s.completed()
	backup := s.server.Snapshot()
	s.awaitReady()
	created := s.completed()
	s.cancelByEvent(canceled)
	s.awaitOutcome(canceled, "COMPENSATED", undone)

	s.server.Restore(backup)
	s.awaitDatabaseRejected()
	args := []string{"recover", "--reason", "restored", "--in-flight", "1ms"}
	if s.restoredWithEbb {
		require.Contains(s.t, s.exits(harness.ExitFailed, args...), "12.50 EUR", "the service has lost a row that was charged")
		args = []string{"recover", "--source", s.aggregate, "--accept-loss", "--reason", "reconciled"}
	}
	s.exits(0, args...)
	s.ebb.Restart()
	s.completed()
	require.Equal(s.t, undone, s.ledger(canceled))
	s.exits(0, "saga", "cancel", s.ref(created), "--reason", "the undo requests were restored", "--yes")
	s.awaitOutcome(created, "COMPENSATED", undone)
}

func (s *sourceSuite) testErase() {
	require.Regexp(s.t, s.remains, s.awaitExit(0, "admin", "erase", "--customer", "guest-2", "--reason", "request 114", "--yes"))
	require.Equal(s.t, "0", s.text("SELECT count(*)::text FROM ebb.events WHERE customer = 'guest-2' OR position('guest-2' in body) > 0"))
	_, page := s.get("/aggregates/" + s.ref("2"))
	require.NotContains(s.t, page, "guest-2")
}

func (s *sourceSuite) testRetention() {
	const oldest = "SELECT string_agg(DISTINCT aggregate_id, ' ') FROM ebb.sagas WHERE aggregate_id IN ('3', '4')"
	require.Equal(s.t, "3 4", s.text(oldest))
	s.server.exec(`UPDATE ebb.sagas SET updated_at = updated_at - interval '100 days' WHERE aggregate_id = '3';
		UPDATE ebb.events SET created_at = created_at - interval '100 days' WHERE aggregate_id = '3'`)
	s.ebb.AwaitCLI(func(string, int) bool { return s.text(oldest) == "4" }, "admin", "retention")
}
