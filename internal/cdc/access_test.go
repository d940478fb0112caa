package cdc_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// guest is a source's table, with connections as its owner and as a role without privileges.
type guest struct {
	t           *testing.T
	spec        *sources.Spec
	role        string
	owner, conn *pgx.Conn
}

func newGuest(t *testing.T) guest {
	t.Helper()
	dsn := testkit.DB(t)
	g := guest{t: t, role: testkit.Name(t, "role")}
	connect := func() *pgx.Conn {
		conn, err := pgx.Connect(t.Context(), dsn)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close(context.Background()) })
		return conn
	}
	g.owner = connect()
	g.conn = connect()
	g.exec("CREATE TABLE log (id int, aggregateid text, type text, payload jsonb, extra text); INSERT INTO log VALUES (1, 'a', 'T', '{}');" +
		"CREATE ROLE " + g.role)
	t.Cleanup(func() { g.exec("DROP OWNED BY " + g.role + "; DROP ROLE " + g.role) })
	_, err := g.conn.Exec(t.Context(), "SET ROLE "+g.role)
	require.NoError(t, err)
	g.spec, err = sources.Parse("trip.yaml", []byte("aggregate: trip\noutbox: {table: public.log}"))
	require.NoError(t, err)
	return g
}

func (g guest) exec(sql string) {
	g.t.Helper()
	_, err := g.owner.Exec(context.Background(), sql)
	require.NoError(g.t, err)
}

// fix runs the SQL that an error suggests.
func (g guest) fix(err error) {
	g.t.Helper()
	require.ErrorContains(g.t, err, "repeat the command: ")
	_, sql, _ := strings.Cut(err.Error(), "repeat the command: ")
	g.exec(sql)
}

func TestCheckReadable_RejectsPartialReads(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	g := newGuest(t)
	n := 0
	read := func() error {
		return relay.ReadRecords(ctx, g.conn, names.Default, g.spec, relay.Query{},
			func(*kgo.Record, []pgtype.Text) error { n++; return nil })
	}
	for _, sql := range []string{"GRANT SELECT (id, type) ON log TO " + g.role, "ALTER TABLE log ENABLE ROW LEVEL SECURITY"} {
		g.exec(sql)
		require.Error(t, cdc.CheckReadable(ctx, g.conn, g.spec.Outbox), sql)
		g.fix(read())
		require.NoError(t, cdc.CheckReadable(ctx, g.conn, g.spec.Outbox), sql)
		require.NoError(t, read())
	}
	require.Equal(t, 2, n)
}

func TestOutbox_RepairsUnloggedPartition(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	g := newGuest(t)
	slot := testkit.Name(t, "slot")
	stream := cdc.SourceStream(g.spec, slot)
	g.exec(`ALTER TABLE log RENAME TO template; CREATE TABLE log (LIKE template) PARTITION BY LIST (type);
		CREATE TABLE nested PARTITION OF log DEFAULT PARTITION BY LIST (aggregateid);
		CREATE UNLOGGED TABLE "Leaf" PARTITION OF nested DEFAULT`)
	g.exec(cdc.CreatePublicationSQL(stream.Publication, "public.log"))
	g.exec("SELECT pg_create_logical_replication_slot('" + stream.Slot + "', 'pgoutput')")
	a, err := cdc.Check(ctx, nil, g.conn, stream, nil)
	require.NoError(t, err)
	require.True(t, a.Gaps.Has(cdc.Unpublished))
	require.ErrorContains(t, a.Err(), `unlogged partition public."Leaf"`)

	g.fix(a.RepairPublication(ctx, g.conn))
	require.NoError(t, cdc.CheckSource(ctx, nil, g.conn, g.spec, slot))
}

func TestOutbox_RepairPublication(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	g := newGuest(t)
	ebb := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	slot := testkit.Name(t, "slot")
	publication := g.spec.Stream(slot).Publication
	g.exec(cdc.CreatePublicationSQL(publication, "public.log"))
	g.exec("SELECT pg_create_logical_replication_slot('" + g.spec.Stream(slot).Slot + "', 'pgoutput')")
	changes := map[string]string{"SET (publish = 'update')": "does not publish"}
	if !strings.HasPrefix(g.owner.PgConn().ParameterStatus("server_version"), "14") {
		changes["SET TABLE log WHERE (type <> 'Canceled')"] = "has a row filter"
		changes["SET TABLE log (id, aggregateid, type)"] = "omits column payload"
		changes["SET TABLE log (id, aggregateid, type, payload)"] = ""
	}
	for change, want := range changes {
		g.exec("ALTER PUBLICATION " + publication + " " + change)
		o, err := cdc.ReadOutbox(ctx, ebb, g.conn, g.spec, slot)
		require.NoError(t, err)
		if want != "" {
			require.ErrorContains(t, o.Err(), want)
			g.fix(o.RepairPublication(ctx, g.conn))
		}
		require.NoError(t, cdc.CheckSource(ctx, ebb, g.conn, g.spec, slot), change)
	}
}
