package relay_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/test/testkit"
)

func TestCheckTable(t *testing.T) {
	t.Parallel()
	conn, err := testkit.Pool(t, testkit.DB(t)).Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	_, err = conn.Exec(t.Context(), "CREATE TYPE kind AS ENUM ('a'); CREATE DOMAIN number AS bigint; CREATE DOMAIN amount AS numeric")
	require.NoError(t, err)
	const valid = "id int, aggregatetype text, aggregateid text, payload text"
	for ddl, want := range map[string][]string{
		"TABLE t (" + valid + ", created_at date)":                                            nil,
		"TABLE t (id uuid, aggregatetype kind, aggregateid number, type kind, payload bytea)": nil,
		"TABLE t (id int, aggregate_type text, aggregate_id text, event_data jsonb)": {
			"missing columns: aggregatetype, aggregateid, payload",
		},
		"TABLE t (id int, aggregatetype int, aggregateid amount, payload xml, version timestamptz)": {
			"aggregatetype has unsupported type integer", "aggregateid has unsupported type amount", "payload has unsupported type xml",
			"version has unsupported type timestamp",
		},
		"TABLE t (" + valid + ", type text GENERATED ALWAYS AS (payload) STORED)": {"type is generated"},
		"UNLOGGED TABLE t (" + valid + ")":                                        {"existing, logged table"},
		"TABLE other ()":                                                          {"existing, logged table"},
	} {
		_, err := conn.Exec(t.Context(), "DROP TABLE IF EXISTS t; CREATE "+ddl)
		require.NoError(t, err)
		err = relay.CheckTable(t.Context(), conn.Conn(), "public.t")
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
