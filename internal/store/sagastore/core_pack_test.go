package sagastore

import (
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// Packed values, including boundary values, round-trip unchanged.
func TestTable_RoundTrip(t *testing.T) {
	t.Parallel()
	type call struct {
		ID                    [16]byte
		Dest, Dir             string
		Epoch                 int64
		Attempt               int32
		Worker                string
		Sent, Settled, Fenced bool
		Outcome               string
		Status                int32
		Header, Body          []byte
		Err                   string
		Started               *time.Time
		Duration              int64
		VendorID              pgtype.Text
		Delivered, Queried    bool
		Identifiers           []int64
	}
	at := func(s string) *time.Time {
		v, err := time.Parse(time.RFC3339Nano, s)
		require.NoError(t, err)
		return &v
	}
	want := []call{
		{Header: []byte{}},
		{
			[16]byte{1, 15: 255}, "naïve ☂", "\\,{}\"()", math.MinInt64, math.MinInt32, "w", true,
			false, true, "", math.MaxInt32, nil, []byte{0, 255}, " ",
			at("1969-12-31T23:59:59.999999Z"), math.MaxInt64, pgtype.Text{String: "psp-1", Valid: true}, true, true,
			[]int64{math.MinInt64, 0, math.MaxInt64},
		},
		{Started: at("2026-12-17T06:40:00.123456Z")},
	}
	var calls table
	for _, v := range want {
		w := calls.row(newCall)
		w.uuid(v.ID)
		w.name(v.Dest)
		w.text(v.Dir)
		w.int64(v.Epoch)
		w.int32(v.Attempt)
		w.name(v.Worker)
		w.bool(v.Sent)
		w.bool(v.Settled)
		w.bool(v.Fenced)
		w.name(v.Outcome)
		w.int32(v.Status)
		w.bytes(v.Header)
		w.bytes(v.Body)
		w.text(v.Err)
		if v.Started == nil {
			w.time(0)
		} else {
			w.time(saga.At(*v.Started))
		}
		w.int64(v.Duration)
		w.optionalText(v.VendorID)
		w.bool(v.Delivered)
		w.bool(v.Queried)
		w.int64s(v.Identifiers)
	}
	dsn := testkit.DB(t)
	conn, err := pgx.Connect(t.Context(), dsn)
	require.NoError(t, err)
	defer conn.Close(t.Context())
	require.ErrorContains(t, registerTypes(t.Context(), conn), "ebb")
	require.NoError(t, Migrate(t.Context(), dsn))
	require.NoError(t, registerTypes(t.Context(), conn))
	rows, err := conn.Query(t.Context(), `SELECT * FROM unnest($1::ebb.new_call[])`, &calls)
	require.NoError(t, err)
	got, err := pgx.CollectRows(rows, pgx.RowToStructByPos[call])
	require.NoError(t, err)
	for i := range got {
		if got[i].Started != nil {
			*got[i].Started = got[i].Started.UTC()
		}
	}
	require.Equal(t, want, got)

	_, err = conn.Exec(t.Context(), "SELECT $1::ebb.new_offset[]", &calls)
	require.Error(t, err, "rows of another type")
}
