package faults

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// The limits of the destinations in TestRunAll_ReplicasShareWork.
const (
	voucherConcurrency = 4
	emailsPerSecond    = 10
	emailBurst         = 2
)

func limitDestinations(in *installation) {
	in.addFile("consumers/email.yaml")
	in.hotel.emails = true
	in.editFiles("consumers/voucher.yaml", "timeout: 5s", fmt.Sprintf("timeout: 5s\nconcurrency: %d", voucherConcurrency))
	in.editFiles("consumers/email.yaml", "timeout: 5s",
		fmt.Sprintf("timeout: 5s\nrate_limit: { per_second: %d, burst: %d }", emailsPerSecond, emailBurst))
}

func TestRunAll_ReplicasShareWork(t *testing.T) {
	o := startReplicas(t, 2, harmless, limitDestinations, lengthenTimeouts)
	o.awaitSharedLimits()
	var vouchers overlapMeter
	o.api.Inject("", "POST /vouchers", vouchers.measure)
	emails := rateMeter{t: t, began: time.Now()}
	o.api.Inject("", "POST /emails", emails.measure)

	var placed []*booking
	o.hotel.commit(func(tx pgx.Tx) {
		for i := range 40 {
			b := o.hotel.place(tx, i%5 == 0)
			if !b.blocked {
				placed = append(placed, b)
			}
		}
		o.api.InjectOnce("", "POST /outcomes", fakeapi.Respond(fakeapi.Response{Status: http.StatusServiceUnavailable}))
	})
	o.waitFor("the bookings were not delivered", o.wrongAccounts)
	require.LessOrEqual(t, vouchers.peak(), voucherConcurrency)
	require.Greater(t, vouchers.peak(), voucherConcurrency/2, "only one replica has issued vouchers")

	o.cancelInBulk(placed[:10])
	o.waitFor("the canceled bookings were not refunded", o.wrongAccounts)
	o.awaitCleanStatus()
}

// awaitSharedLimits waits until each replica has sent a heartbeat that counted the other. Until then,
// the first to start may exceed its share.
func (in *installation) awaitSharedLimits() {
	conn := in.own.cluster.Connect(in.own.database)
	awaitHeartbeats := func(since time.Time) {
		in.waitFor("the replicas do not both call the destinations", func() string {
			const query = "SELECT count(*) FROM ebb.workers WHERE worker_group IN ('do voucher', 'do email') AND seen_at > $1"
			var callers int
			require.NoError(in.t, conn.QueryRow(in.t.Context(), query, since).Scan(&callers))
			if callers < 2*in.replicas {
				return fmt.Sprint(callers, " callers")
			}
			return ""
		})
	}
	awaitHeartbeats(time.Time{})
	awaitHeartbeats(time.Now())
}

// cancelInBulk cancels bookings with one operation, and marks them as canceled in the service's database.
func (in *installation) cancelInBulk(bookings []*booking) {
	var references []string
	for _, b := range bookings {
		b.final = true
		references = append(references, b.reference)
	}
	list := filepath.Join(in.dir, "references.txt")
	require.NoError(in.t, os.WriteFile(list, []byte(strings.Join(references, "\n")), 0o600))
	in.ebb.Run(0, "saga", "cancel", "--ids", list, "--yes", "--wait", "--reason", "the hotel is overbooked")
	in.hotel.commit(func(tx pgx.Tx) {
		in.hotel.exec(tx, "UPDATE hotel.reservations SET canceled = true WHERE reference = ANY ($1)", references)
	})
}

// overlapMeter makes calls slow, and records how many were in flight at once.
type overlapMeter struct {
	mu             sync.Mutex
	inFlight, most int
}

func (m *overlapMeter) measure(r fakeapi.Request, handle fakeapi.Handler) fakeapi.Response {
	m.add(1)
	defer m.add(-1)
	<-time.After(300 * time.Millisecond)
	return handle(r)
}

func (m *overlapMeter) add(calls int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.inFlight += calls
	m.most = max(m.most, m.inFlight)
}

func (m *overlapMeter) peak() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.most
}

// rateMeter fails the test if more emails have arrived since began than their rate limit allows. A slow
// machine can only delay them.
type rateMeter struct {
	t     *testing.T
	began time.Time

	mu    sync.Mutex
	calls int
}

func (m *rateMeter) measure(r fakeapi.Request, handle fakeapi.Handler) fakeapi.Response {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls++
	// A worker's two claim loops may both spend its burst, which it makes up for with later calls.
	allowed := 2*emailBurst + emailsPerSecond*time.Since(m.began).Seconds()
	assert.LessOrEqual(m.t, float64(m.calls), allowed, "the replicas exceed the rate limit")
	return handle(r)
}

// maxConnections is what a replica with two sources may open by default, on all servers together.
const maxConnections = 30

// replicaRole is the role of the replica in TestRunAll_TwoSources, which tells its sessions from the test's.
const replicaRole = "replica"

func TestRunAll_TwoSources(t *testing.T) {
	skipUnlessEnabled(t)
	t.Parallel()
	in := newInstallation(t)
	in.harm = harmless
	lengthenTimeouts(in)
	spa := in.addSpa()
	in.install()
	for _, s := range []*stream{in.own, in.source} {
		s.cluster.Exec(s.database, "CREATE ROLE "+replicaRole+" SUPERUSER LOGIN PASSWORD '"+replicaRole+"'")
	}
	process := in.ebb.With(harness.DefaultPools, "EBB_DSN="+withRole(t, in.own.dsn, replicaRole),
		"HOTEL_DSN="+withRole(t, in.source.dsn, replicaRole),
		"SPA_DSN="+withRole(t, in.source.cluster.DSN("spa"), replicaRole)).NewService(replica)
	stopCounting := countConnections(t, in.own.cluster, in.source.cluster)
	process.Restart()

	stopBrowsing := browse(t, process.API())
	in.exhaustPool(process, spa)
	for range 3 {
		in.hotel.takeBookings()
		spa.hotel.takeBookings()
	}
	in.waitFor("the bookings were not delivered", func() string { return cmp.Or(in.wrongAccounts(), spa.wrongAccounts()) })
	stopBrowsing()
	in.waitFor("the audit has not covered the bookings", in.unaudited())

	in.record("one source breaks")
	in.source.cluster.Exec(in.source.database, "ALTER DATABASE spa ALLOW_CONNECTIONS false",
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'spa' AND usename = '"+replicaRole+"'")
	in.waitFor("the broken source does not fail /readyz", func() string {
		if strings.Contains(probe(process.API(), "/readyz"), "503") {
			return ""
		}
		return "it is ready"
	})
	in.bookUntilDelivered()
	for _, path := range []string{"/healthz", "/", "/sources", "/api/status"} {
		// A page may time out on a busy machine.
		in.waitFor("the broken source fails "+path, func() string { return probe(process.API(), path) })
	}
	require.Empty(t, probe(process.Ops(), "/healthz"))
	in.source.cluster.Exec(in.source.database, "ALTER DATABASE spa ALLOW_CONNECTIONS true")
	spa.bookUntilDelivered()
	process.AwaitReady()

	peak := stopCounting()
	t.Logf("at most %d connections: %v", len(peak), peak)
	require.LessOrEqual(t, len(peak), maxConnections, "%v", peak)
}

// addSpa adds a second source with its own database, destinations and API. The result takes its bookings
// and checks their ledger.
func (in *installation) addSpa() *installation {
	in.source.cluster.Exec(in.source.database, "CREATE DATABASE spa")
	dsn := in.source.cluster.DSN("spa")
	require.NoError(in.t, createHotelTables(in.t.Context(), dsn))
	spa := &installation{t: in.t, api: startAPI(in.t)}
	spa.hotel = &hotel{t: in.t, db: testkit.Pool(in.t, dsn), placedType: placedType, canceledType: canceledType}
	in.ebb.Setenv("SPA_DSN="+dsn, "SPA_URL="+spa.api.url)

	rename := strings.NewReplacer("aggregate: booking", "aggregate: visit", "HOTEL_DSN", "SPA_DSN", "API_URL", "SPA_URL",
		": payment", ": spaPayment", ": voucher", ": spaVoucher")
	for _, path := range []string{"sources/booking.yaml", "consumers/payment.yaml", "consumers/voucher.yaml"} {
		text, err := os.ReadFile(filepath.Join(in.dir, path))
		require.NoError(in.t, err)
		copied := filepath.Join(in.dir, filepath.Dir(path), "spa-"+filepath.Base(path))
		require.NoError(in.t, os.WriteFile(copied, []byte(rename.Replace(string(text))), 0o644))
	}
	return spa
}

// exhaustPool locks Ebb's sagas until the pages of a replica time out. All connections of its pool are then in use.
func (in *installation) exhaustPool(process *harness.Process, spa *installation) {
	tx, err := in.own.cluster.Connect(in.own.database).Begin(in.t.Context())
	require.NoError(in.t, err)
	_, err = tx.Exec(in.t.Context(), "LOCK TABLE ebb.sagas")
	require.NoError(in.t, err)
	in.hotel.takeBookings()
	spa.hotel.takeBookings()
	process.WaitLine("console: database unavailable")
	require.NoError(in.t, tx.Rollback(in.t.Context()))
}

// browse requests pages of a console from several clients, until the returned function is called.
func browse(t *testing.T, console string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	paths := []string{"/", "/aggregates", "/aggregates.csv", "/destinations", "/sources", "/api/status", "/api/why/unknown"}
	for _, path := range paths {
		for range 4 {
			clients.Go(func() {
				for ctx.Err() == nil {
					probe(console, path)
					<-time.After(500 * time.Millisecond)
				}
			})
		}
	}
	stop = func() {
		cancel()
		clients.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// countConnections watches the sessions of replicaRole on some servers. The returned function stops that,
// and describes each session of the moment that had the most.
func countConnections(t *testing.T, clusters ...*testkit.Cluster) (stop func() (peak []string)) {
	var servers []*pgxpool.Pool
	for _, c := range clusters {
		servers = append(servers, testkit.Pool(t, c.DSN("postgres")))
	}
	ctx, cancel := context.WithCancel(t.Context())
	var peak []string
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for ctx.Err() == nil {
			var sessions []string
			for _, server := range servers {
				const query = "SELECT datname || ':' || split_part(application_name, ' ', 1) FROM pg_stat_activity WHERE usename = $1 ORDER BY 1"
				rows, _ := server.Query(context.WithoutCancel(ctx), query, replicaRole) // CollectRows returns the error
				found, err := pgx.CollectRows(rows, pgx.RowTo[string])
				assert.NoError(t, err)
				sessions = append(sessions, found...)
			}
			if len(sessions) > len(peak) {
				peak = sessions
			}
			<-time.After(20 * time.Millisecond)
		}
	})
	stop = func() []string {
		cancel()
		watcher.Wait()
		return peak
	}
	t.Cleanup(func() { stop() })
	return stop
}
