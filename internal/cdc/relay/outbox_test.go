package relay_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/testkit"
)

// source returns the source "o" for a table, with the given members of its fields mapping.
func source(t testing.TB, table, fields string) *sources.Spec {
	t.Helper()
	spec, err := sources.Parse("o.yaml", []byte("aggregate: o\noutbox: {table: "+table+"}\nfields: {"+fields+"}"))
	require.NoError(t, err)
	return spec
}

func TestCheckTable(t *testing.T) {
	t.Parallel()
	conn, err := testkit.Pool(t, testkit.DB(t)).Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	_, err = conn.Exec(t.Context(), "CREATE TYPE kind AS ENUM ('a'); CREATE DOMAIN number AS numeric; CREATE DOMAIN ratio AS real")
	require.NoError(t, err)
	spec := source(t, "public.t", "key: ref, type: name, payload: body, time: at")
	const valid = "id int, ref text, body text, at timestamp"
	for ddl, want := range map[string][]string{
		"TABLE t (" + valid + ", name text, other point)":                 nil,
		"TABLE t (id uuid, ref number, name kind, body bytea, at bigint)": nil,
		"TABLE t (id int, name text, at text)": {
			"column ref (fields.key) does not exist", "column body (fields.payload)",
		},
		"TABLE t (id int, ref ratio, name text, body int, at date)": {
			"ref (fields.key) has unsupported type ratio", "unsupported type integer", "unsupported type date",
		},
		"TABLE t (" + valid + ", name text GENERATED ALWAYS AS (body) STORED)": {"name (fields.type) is generated"},
		"UNLOGGED TABLE t (" + valid + ", name text)":                          {"existing, logged table"},
		"TABLE other ()": {"existing, logged table"},
	} {
		_, err := conn.Exec(t.Context(), "DROP TABLE IF EXISTS t; CREATE "+ddl)
		require.NoError(t, err)
		err = relay.CheckTable(t.Context(), conn.Conn(), spec)
		if want == nil {
			require.NoError(t, err, ddl)
			continue
		}
		var invalid *relay.TableError
		require.ErrorAs(t, err, &invalid, ddl)
		require.Len(t, invalid.Problems, len(want), ddl)
		for i := range want {
			require.Contains(t, invalid.Problems[i], want[i])
		}
	}
}
