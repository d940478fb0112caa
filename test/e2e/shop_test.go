package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// shop is a service with its own outbox. Each event causes one call, whose path is the event's name.
type shop struct {
	*stack
	api    *fakeAPI
	server *databaseServer // holds the outbox
}

const (
	randomID = "id uuid PRIMARY KEY DEFAULT gen_random_uuid()"
	serialID = "id bigserial PRIMARY KEY"
)

// shopOptions describes a shop's outbox.
type shopOptions struct {
	columns  string   // in addition to the required ones; created_at is mapped as the time
	prior    []string // events written before the source is added
	remote   bool     // the outbox is on another server than Ebb's database
	deleted  bool     // the source declares that rows are deleted
	lossless bool     // the source declares that its failovers are lossless
}

// startShop starts a shop whose outbox is in Ebb's database.
func startShop(t *testing.T, columns string, prior ...string) (shop, string) {
	t.Helper()
	return startShopWith(t, shopOptions{columns: columns, prior: prior})
}

// startShopWith also returns the output of adding the source.
func startShopWith(t *testing.T, o shopOptions) (shop, string) {
	t.Helper()
	own := startServer(t)
	s := shop{server: own, api: startFakeAPI(t, func(fakeapi.Request) fakeapi.Response { return respondWith(http.StatusOK, "{}") })}
	outbox := "table: public.outbox"
	fields := "key: cart, type: kind, payload: body, aggregate: entity"
	if o.remote {
		s.server = startServer(t)
		outbox += `, database: "${env:SHOP_DSN}"`
	}
	if o.deleted {
		outbox += ", rows: deleted"
	}
	if o.lossless {
		outbox += ", failover: lossless"
	}
	if strings.Contains(o.columns, "created_at") {
		fields += ", time: created_at"
	}
	sourceDir := harness.WriteDestinations(t, map[string]string{"orders": harness.SampleSourceFile(t)})
	s.stack = startWith(t, chain(), harness.Options{
		DSN: own.DSN(), Partitions: 1, Env: []string{"SHOP_DSN=" + s.server.DSN(), "EBB_SOURCES=" + sourceDir},
	})
	s.sourceDir = sourceDir
	s.sql("CREATE TABLE public.outbox (" + o.columns + ", entity text NOT NULL, cart text, kind text, body jsonb)")
	s.write(o.prior...)
	file := filepath.Join(t.TempDir(), "shop.yaml")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "aggregate: shop\noutbox: {%s}\nfields: {%s}\n"+
		"created_by: Placed\nunique_by: {Placed: id, Due: id, Renamed: id}\nignore: [invoice, Viewed]\n"+
		"amount: $.total\ncurrency: {const: EUR}\n", outbox, fields), 0o600))
	out := s.applySource(file)
	s.deploy("psp", fmt.Sprintf("destination: psp\naggregate: shop\non: [Placed, Due]\nbase_url: %s\nidempotent: false\nundo: none\n"+
		"on_rejected: compensate\nrequest: { url: \"/{{ event.name }}\" }\n%s\n", s.api.url, okResult))
	return s, out
}

// sql runs a statement in the shop's database.
func (s shop) sql(sql string, args ...any) {
	s.t.Helper()
	conn, err := pgx.Connect(s.t.Context(), s.server.DSN())
	require.NoError(s.t, err)
	defer conn.Close(s.t.Context())
	_, err = conn.Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

// write commits the events in turn. They all belong to one aggregate, so a call for the last one
// shows that the others have been processed.
func (s shop) write(names ...string) {
	s.t.Helper()
	for _, name := range names {
		s.charge("a", name)
	}
}

// requireCalls writes the last of the events, and requires calls for exactly these events.
func (s shop) requireCalls(names ...string) {
	s.t.Helper()
	last := names[len(names)-1]
	s.write(last)
	var got string
	s.until(func() (bool, string) {
		got = strings.Join(s.charges(), " ")
		return strings.HasSuffix(got, last) && s.text("SELECT count(*)::text FROM ebb.sagas WHERE state <> 'COMPLETED'") == "0", got
	})
	require.Equal(s.t, strings.Join(names, " "), got)
}
