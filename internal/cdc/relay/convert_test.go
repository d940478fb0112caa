package relay

import (
	"encoding/hex"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"
)

func TestTextOf(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		oid  uint32
		in   string // PostgreSQL binary format, hex-encoded
		want string
	}{
		"uuid":                            {pgtype.UUIDOID, "4D47E19004024048BC2C89DD54343CDC", "4d47e190-0402-4048-bc2c-89dd54343cdc"},
		"text":                            {pgtype.TextOID, "c3a9", "é"},
		"empty text":                      {pgtype.VarcharOID, "", ""},
		"char(2) padding":                 {pgtype.BPCharOID, "6e20", "n "},
		"smallint":                        {pgtype.Int2OID, "8000", "-32768"},
		"integer":                         {pgtype.Int4OID, "ffffffff", "-1"},
		"bigint beyond float64 precision": {pgtype.Int8OID, "0020000000000001", "9007199254740993"},
		"jsonb":                           {pgtype.JSONBOID, "017b7d", "{}"},
		"json":                            {pgtype.JSONOID, "7b7d", "{}"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in, err := hex.DecodeString(test.in)
			require.NoError(t, err)
			got, err := textOf(test.oid)(in)
			require.NoError(t, err)
			require.Equal(t, test.want, string(got))
			require.NotNil(t, got)
		})
	}
	for _, oid := range []uint32{pgtype.UUIDOID, pgtype.Int2OID, pgtype.JSONBOID} {
		for _, in := range [][]byte{{}, {9, 9, 9}} {
			_, err := textOf(oid)(in)
			require.Error(t, err, "OID %d, %d bytes", oid, len(in))
		}
	}
	for _, oid := range []uint32{pgtype.Float8OID, pgtype.TimestamptzOID, 99999} {
		require.Nil(t, textOf(oid), "OID %d has no text conversion", oid)
	}
}
