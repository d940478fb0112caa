package services

import (
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/host"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

func TestMain(m *testing.M) { testkit.Main(m) }

type centsInput struct {
	Cents int64 `json:"cents"`
}

func goFile(name, keys string) string {
	return "{ destination: " + name + ", aggregate: order, on: placed, handler: go, undo: none, " + keys + " }"
}

// installation has the Go destination charge, whose input is a centsInput.
type installation struct {
	*service.Session
	t    *testing.T
	conn service.Config
	log  *testkit.Log
}

func newInstallation(t *testing.T) *installation {
	log := &testkit.Log{}
	conn := service.Config{DSN: testkit.DB(t, sagastore.Migrate), Logger: slog.New(slog.NewTextHandler(log, nil))}
	session, err := service.Open(t.Context(), conn, service.MinPoolSize)
	require.NoError(t, err)
	t.Cleanup(session.Close)
	in := &installation{Session: session, t: t, conn: conn, log: log}
	in.register(goFile("charge", "input: { cents: 1 }"))
	return in
}

func (in *installation) register(file string) {
	spec, err := config.Parse("file.yaml", []byte(file))
	require.NoError(in.t, err)
	d := endpoint.Destination(spec)
	d.FormerNames = spec.RenamedFrom
	_, err = storetest.Add(in.t.Context(), in.Store, []sagastore.Destination{d})
	require.NoError(in.t, err)
}

func (in *installation) placeOrder() {
	event := &sagastore.Event{
		ID: saga.ID(uuid.New()), Type: "placed", Aggregate: sagastore.Key{Type: "order", ID: "1"}, Version: 1,
		Body: []byte("{}"), CreatedAt: time.Now(),
	}
	_, err := in.Store.Inbox.Ingest(in.t.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.charge", Destination: "charge"},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: in.conn.Namespace.Topic("order")}, Event: event}},
	})
	require.NoError(in.t, err)
}

func (in *installation) exec(sql string) {
	tag, err := in.Pool.Exec(in.t.Context(), sql)
	require.NoError(in.t, err)
	require.EqualValues(in.t, 1, tag.RowsAffected())
}

// check checks a project with one file against a program whose handler charge has the given input. If that is nil, the program
// has no handler.
func (in *installation) check(file string, input any) error {
	dir := in.t.TempDir()
	require.NoError(in.t, os.Mkdir(filepath.Join(dir, "consumers"), 0o755))
	require.NoError(in.t, os.WriteFile(filepath.Join(dir, "consumers", "file.yaml"), []byte(file), 0o644))
	handlers := &host.Handlers{}
	if input != nil {
		handlers.ByName = map[string]gocall.Handler{"charge": {In: reflect.TypeOf(input)}}
	}
	return CheckFiles(in.t.Context(), dir, handlers, in.conn)
}

func TestCheckFiles_KeepsHandlerOfDestinationRenamedToHTTP(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	const file = `{ destination: charge2, renamed_from: charge, aggregate: order, on: placed, base_url: "https://pay.example",
  idempotent: true, undo: none, request: { url: /charges }, result: [succeeded: status == 200] }`
	require.NoError(t, in.check(file, nil))

	in.placeOrder()
	require.ErrorContains(t, in.check(file, nil), "destination charge has no file, but is still in use")
	require.NoError(t, in.check(file, centsInput{}))
}

func TestCheckFiles_FindsHandlerByRegisteredFormerName(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	in.register(goFile("pay", "renamed_from: charge, input: { cents: 1 }"))
	require.NoError(t, in.check(goFile("pay", "input: { cents: 1 }"), centsInput{}))
	require.ErrorContains(t, in.check(goFile("pay", "input: { cents: 1, note: x }"), centsInput{}), "input.note is not a field")
}

func TestCheckFiles_RefusesRequiredFieldThatEarlierCallsLack(t *testing.T) {
	t.Parallel()
	type required struct {
		centsInput
		Currency string `json:"currency"`
	}
	type optional struct {
		centsInput
		Currency string `json:"currency,omitempty"`
	}
	const refusal = "requires input.currency, which the calls of version 1 may lack"
	file := goFile("charge", "input: { cents: 1, currency: EUR }")
	in := newInstallation(t)
	in.placeOrder()
	require.NoError(t, in.check(file, required{}), "no call was made")

	in.exec("UPDATE ebb.steps SET state = 'PARKED', doubt = 'attempt'")
	require.ErrorContains(t, in.check(file, required{}), refusal)

	in.exec("UPDATE ebb.steps SET state = 'SUCCEEDED', doubt = '', undo_mode = 'none'")
	require.NoError(t, in.check(file, required{}), "the call has no undo")

	in.exec("UPDATE ebb.steps SET undo_mode = 'pinned'")
	in.register(file)
	require.ErrorContains(t, in.check(file, required{}), refusal)
	require.NoError(t, in.check(file, optional{}))

	in.exec(`INSERT INTO ebb.steps (saga_id, destination, direction, spec_version, plan_position, state)
		SELECT saga_id, destination, 'undo', spec_version, plan_position, 'SUCCEEDED' FROM ebb.steps`)
	require.NoError(t, in.check(file, required{}), "the call is undone")
}

func TestCheckFiles_SaysThatItIsIncompleteBeforeMigration(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	table := sagastore.Schema(in.conn.Namespace).Table
	in.exec("DELETE FROM " + table + " WHERE version = (SELECT max(version) FROM " + table + ")")
	require.NoError(t, in.check(goFile("pay", "input: { cents: 1 }"), centsInput{}))
	require.Contains(t, in.log.String(), "the check is incomplete")
	require.ErrorContains(t, in.check(goFile("charge", "input: { cent: 1 }"), centsInput{}), "input.cent is not a field")
}
