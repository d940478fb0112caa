//go:build compose

package compose

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"

	"github.com/ebbline/ebb/test/fakeapi"
)

const deployPage = "docs/guides/deploy.md"

// paymentsKey is the credential of the hotel's API.
const paymentsKey = "key-from-a-private-file"

// hotelDestination takes the destination's name, its path and any further keys.
const hotelDestination = `destination: %s
aggregate: booking
on: booking.placed
base_url: "${env:PAYMENTS_URL}"
auth: { bearer: "${file:secrets/destinations/payments-key}" }
idempotent: true
request: { method: POST, url: /%s, body: { booking: "{{ meta.aggregateId }}" } }
result:
  - succeeded: status == 201
  - rejected: status == 422
undo:
  method: POST
  url: /undo-%[2]s
  body: { booking: "{{ meta.aggregateId }}" }
  result: [ { succeeded: status == 201 } ]
%s
`

// TestProject follows the deployment guide in an empty directory, for a service whose database and API
// run outside the stack.
func TestProject(t *testing.T) {
	h := deployHotel(t)
	h.book(t, "free")
	h.book(t, "full")
	h.awaitLedger(t, "free", "/charge", "/reserve")
	h.awaitLedger(t, "full", "/charge", "/undo-charge")
	list := documentedBlocks(t, deployPage, "Deploy a project")[4]
	h.awaitOutput(t, list, "booking/free", "Completed")
	h.awaitOutput(t, list, "booking/full", "Undone")

	h.testFaultyDeployments(t)
	h.testChangedFile(t)
	h.testReplicas(t)
	h.testFailedConnector(t)
	h.addGuests(t)
	h.run(t, "ebb admin connector restart --source booking")
	require.Equal(t, "second\n", h.run(t, "echo second | { ebb saga list >/dev/null 2>&1; cat; }"), "a command must leave its input unread")
	h.awaitSuccess(t, "cd consumers && ebb status")
	require.NotRegexp(t, "producer|simulator|demo", h.run(t, "docker compose --profile '*' config"))
}

// TestProject_GoProgram deploys examples/travel by the deployment guide. A trip must pass through its
// handlers, its forwarded webhook and its outcome.
func TestProject_GoProgram(t *testing.T) {
	steps := documentedBlocks(t, deployPage, "Add your Go program")
	h := &hotel{stack: newShell(t)}
	h.buildImage(t)
	databasePort := h.startDatabase(t)
	h.execSQL(t, readFile(t, "examples/travel/sources/dev.sql"))
	clone, err := filepath.Abs(root)
	require.NoError(t, err)

	h.dir = t.TempDir()
	require.NoError(t, os.CopyFS(h.dir, os.DirFS(filepath.Join(clone, "examples/travel"))))
	h.run(t, `go mod init travel
		go mod edit -require github.com/ebbline/ebb@v0.0.0 -replace github.com/ebbline/ebb=`+strconv.Quote(clone)+`
		go mod tidy`)
	h.run(t, steps[0])
	adapt := strings.NewReplacer("5432/bookings", databasePort+"/bookings", "5432/trips", databasePort+"/bookings",
		"BOOKINGS_DSN", "TRIPS_DSN", "PASSWORD_BOOKING", "PASSWORD_TRIP", "127.0.0.1:9000:", "127.0.0.1:0:")
	for _, name := range []string{"sources/trip.yaml", "secrets/sources.env", "secrets/handlers/agency.env", "docker-compose.override.yml"} {
		h.writeFile(t, name, adapt.Replace(documentedFile(t, deployPage, name)))
	}
	h.useFiles(t, "docker-compose.yml", "docker-compose.override.yml")
	for _, step := range steps[1:] {
		h.run(t, step)
	}

	curl := "curl -fsS " + h.url(t, "agency", "9000/tcp")
	h.run(t, curl+`/trips/t-1 -X PUT -d '{"flight": "LH400", "hotel": "Plaza", "card": "needs-approval", "cents": 100, "email": "a@example.com"}'`)
	h.awaitSuccess(t, curl+"/sandbox/approve/payment-3 -X POST")
	h.awaitSuccess(t, curl+"/trips/t-1 | grep booked")
	h.awaitOutput(t, curl+"/sandbox/records", "payment-3", "confirmed")
}

// TestRecover_Project restores a project's databases by the backup guide. Both readers and a Go handler
// must continue without repeating a call.
func TestRecover_Project(t *testing.T) {
	h := deployHotel(t)
	h.addGuests(t)
	h.addHandler(t)
	h.setenv("BACKUP", t.TempDir())
	h.run(t, documented(t, recoveryPage, "Create a logical backup"))
	h.book(t, "lost")
	h.awaitLedger(t, "lost", "/charge", "/reserve")
	h.awaitOutput(t, "ebb saga list", "booking/lost", "Completed")

	h.run(t, "docker compose stop handler-visas")
	h.run(t, documented(t, recoveryPage, "Restore a logical backup"))
	h.book(t, "meanwhile")
	require.Contains(t, h.run(t, documented(t, recoveryPage, "Recover")), "Recovery complete")
	h.awaitOutput(t, "ebb saga list", "booking/lost", "Completed")
	h.awaitLedger(t, "lost", "/charge", "/reserve")
	h.awaitLedger(t, "meanwhile", "/charge", "/reserve")
	h.registerGuest(t, "grace")

	// A change of the mapping hands the table to the relay, and back to Debezium.
	mapping := h.run(t, "cat sources/booking.yaml")
	require.Contains(t, mapping, "key: aggregate_id")
	for id, text := range []string{strings.Replace(mapping, "key: aggregate_id", "key: $.id", 1), mapping} {
		h.writeFile(t, "sources/booking.yaml", text)
		h.run(t, "ebb apply")
		h.book(t, strconv.Itoa(id))
		h.awaitLedger(t, strconv.Itoa(id), "/charge", "/reserve")
	}
	h.awaitSuccess(t, "ebb status")
}

// hotel is a project, and the service and API that it connects.
type hotel struct {
	*stack
	db      *pgx.Conn
	results fakeapi.Results
	ledger  fakeapi.Ledger // paths of the calls that have taken effect, by booking
}

// deployHotel runs the deployment guide until the project is ready for bookings. The overrides are
// compose files.
func deployHotel(t *testing.T, overrides ...string) *hotel {
	t.Helper()
	steps := documentedBlocks(t, deployPage, "Deploy a project")
	require.LessOrEqual(t, strings.Count(strings.Join(steps, ""), "\n"), 8, "the guide has too many commands")
	h := &hotel{stack: newShell(t)}
	h.buildImage(t)
	databasePort := h.startDatabase(t)
	apiPort := serveOnHost(t, &fakeapi.API{Handler: h.serve})

	h.dir = t.TempDir()
	h.run(t, "umask 077; "+steps[0])
	h.useFiles(t, append([]string{"docker-compose.yml"}, overrides...)...)
	h.writeFile(t, "secrets/sources.env", strings.ReplaceAll(documentedFile(t, deployPage, "secrets/sources.env"), "5432", databasePort))
	h.writeFile(t, "secrets/destinations.env",
		strings.ReplaceAll(documentedFile(t, deployPage, "secrets/destinations.env"), "9000", apiPort))
	h.run(t, "umask 077; echo "+paymentsKey+" >secrets/destinations/payments-key") // only `ebb init` has admitted the containers
	h.run(t, steps[1])
	added := h.run(t, steps[2])
	if slices.Contains(overrides, oneProcessFile) {
		require.Contains(t, added, "reader: Ebb's relay")
	} else {
		require.Contains(t, added, "reader: Debezium\n")
	}
	require.NotContains(t, added, "EBB_CDC_PASSWORD")
	h.writeFile(t, "consumers/payments.yaml", fmt.Sprintf(hotelDestination, "payments", "charge", ""))
	h.writeFile(t, "consumers/rooms.yaml", fmt.Sprintf(hotelDestination, "rooms", "reserve", "after: payments"))
	h.run(t, steps[3])
	return h
}

// startDatabase starts the service's database as the source guide prepares it, and returns its port on the host.
func (h *hotel) startDatabase(t *testing.T) string {
	t.Helper()
	image := h.run(t, `. ./.env; printf %s "$POSTGRES_IMAGE"`)
	server, err := testcontainers.Run(t.Context(), image,
		testcontainers.WithEnv(map[string]string{"POSTGRES_USER": "app", "POSTGRES_PASSWORD": "s3cret", "POSTGRES_DB": "bookings"}),
		testcontainers.WithCmd("postgres", "-c", "wal_level=logical"),
		testcontainers.WithExposedPorts("5432/tcp"),
		testcontainers.WithWaitStrategyAndDeadline(waitTimeout,
			wait.ForExec([]string{"pg_isready", "-h", "127.0.0.1"}).WithStartupTimeout(waitTimeout)))
	testcontainers.CleanupContainer(t, server)
	require.NoError(t, err)
	port, err := server.MappedPort(t.Context(), "5432/tcp")
	require.NoError(t, err)
	h.db, err = pgx.Connect(t.Context(), "postgres://app:s3cret@127.0.0.1:"+port.Port()+"/bookings")
	require.NoError(t, err)
	create := documentedBlocks(t, "docs/tutorial.md", "Prepare the database")[1]
	_, create, _ = strings.Cut(create, `-c "`)
	h.execSQL(t, strings.TrimSuffix(create, "\"\n"))
	return port.Port()
}

func (h *hotel) execSQL(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := h.db.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

func (h *hotel) book(t *testing.T, id string) {
	t.Helper()
	h.execSQL(t, `INSERT INTO outbox (aggregate_id, event_type, payload)
		VALUES ($1, 'booking.placed', jsonb_build_object('id', $1::text))`, id)
}

// addGuests adds a source that Debezium cannot read, with a trial destination.
func (h *hotel) addGuests(t *testing.T) {
	t.Helper()
	h.execSQL(t, "CREATE TABLE guests (id serial, event_type text, payload jsonb, created_at timestamptz NOT NULL DEFAULT clock_timestamp())")
	added := h.run(t, `ebb source add public.guests --database-env BOOKINGS_DSN --aggregate guest --field 'key=$.name' \
		--created-by registered --echo`)
	require.Contains(t, added, "reader: Ebb's relay")
	h.run(t, "ebb apply")
	h.registerGuest(t, "ada")
}

// registerGuest waits until an event of the source from addGuests is delivered.
func (h *hotel) registerGuest(t *testing.T, name string) {
	t.Helper()
	h.execSQL(t, "INSERT INTO guests (event_type, payload) VALUES ('registered', jsonb_build_object('name', $1::text))", name)
	h.awaitOutput(t, "ebb saga list", "guest/"+name, "Completed")
}

// addHandler adds a Go handler for guests to the stack, as docs/guides/go-consumer.md describes.
func (h *hotel) addHandler(t *testing.T) {
	t.Helper()
	clone, err := filepath.Abs(root)
	require.NoError(t, err)
	h.run(t, "ebb init . --handler visas --aggregate guest --clone "+strconv.Quote(clone)+`
		sed -i.bak 's/return Output{}, consumers.Unavailable.*/return Output{ID: "v-1"}, nil/' handlers/visas/handler.go
		go -C handlers/visas mod tidy
		echo VISAS_KEY=s3cret >secrets/handlers/visas.env
		echo '  - handlers/visas/compose.yml' >>docker-compose.yml`)
	h.addFiles(t)
	h.run(t, deployScript)
	h.run(t, "ebb replay visas --accept-loss --reason 'the earlier guest was a trial' --yes")
	h.registerGuest(t, "edsger")
	h.awaitOutput(t, "ebb saga show guest/edsger", "visas", "Done")

	container := h.run(t, "docker inspect $(docker compose ps --quiet handler-visas)")
	require.Contains(t, container, "VISAS_KEY=s3cret")
	require.NotRegexp(t, `BOOKINGS_DSN|PAYMENTS_KEY|/etc/ebb/secrets("|/sources|/destinations)`, container)
}

// serve records each idempotency key once. It has no room for the booking "full".
func (h *hotel) serve(r fakeapi.Request) fakeapi.Response {
	if r.Header.Get("Authorization") != "Bearer "+paymentsKey {
		return fakeapi.Response{Status: http.StatusUnauthorized}
	}
	booking := fakeapi.DecodeJSON[struct{ Booking string }](r).Booking
	if booking == "full" && r.Path == "/reserve" {
		return fakeapi.Response{Status: http.StatusUnprocessableEntity}
	}
	return h.results.Once(r.Key, func() fakeapi.Response {
		h.ledger.Add(booking, r.Path)
		return fakeapi.Response{Status: http.StatusCreated}
	})
}

func (h *hotel) awaitLedger(t *testing.T, booking string, want ...string) {
	t.Helper()
	eventually(t, func() (bool, string) {
		got := h.ledger.Effects(booking)
		return slices.Equal(got, want), fmt.Sprintf("the ledger of %s is %v, want %v", booking, got, want)
	})
}

// awaitOutput repeats a read-only script until it prints a line that has both words.
func (h *hotel) awaitOutput(t *testing.T, script, first, second string) {
	t.Helper()
	eventually(t, func() (bool, string) {
		out, _ := h.try(t, script)
		hasBoth := func(line string) bool { return strings.Contains(line, first) && strings.Contains(line, second) }
		return slices.ContainsFunc(strings.Split(out, "\n"), hasBoth), out
	})
}

// buildImage builds Ebb's image from the repository, unless the environment names one.
func (s *stack) buildImage(t *testing.T) {
	t.Helper()
	if os.Getenv(imageVariable) == "" {
		s.run(t, "make image IMAGE="+s.image)
	}
}
