package relay

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/jackc/pglogrepl"
	"github.com/stretchr/testify/require"
)

// insertHex is a row of relation 16385: binary 01 02, NULL, empty binary.
const insertHex = "000040014e0003" + "62000000020102" + "6e" + "6200000000"

func TestDecodeInsert(t *testing.T) {
	t.Parallel()
	src, err := hex.DecodeString(insertHex)
	require.NoError(t, err)
	relation, row, err := decodeInsert(src, nil)
	require.NoError(t, err)
	require.EqualValues(t, 16385, relation)
	require.Equal(t, []cell{{kind: cellBinary, data: []byte{1, 2}}, {kind: cellNull}, {kind: cellBinary, data: []byte{}}}, row)
	for n := range src {
		_, _, err := decodeInsert(src[:n], nil)
		require.Error(t, err, "truncated to %d bytes", n)
	}
	_, _, err = decodeInsert(append(src, 0), nil)
	require.Error(t, err, "trailing bytes")
}

// FuzzDecodeInsert compares the decoder with the client library's for messages that both accept.
func FuzzDecodeInsert(f *testing.F) {
	src, err := hex.DecodeString(insertHex)
	require.NoError(f, err)
	f.Add(src)
	f.Add([]byte{0, 0, 0, 1, 'N', 0, 1, 't', 255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, src []byte) {
		relation, row, err := decodeInsert(bytes.Clone(src), nil)
		if err != nil {
			return
		}
		msg, err := pglogrepl.Parse(append([]byte{insertMessage}, src...))
		require.NoError(t, err)
		insert, ok := msg.(*pglogrepl.InsertMessage)
		require.True(t, ok)
		require.Equal(t, insert.RelationID, relation)
		require.Len(t, row, len(insert.Tuple.Columns))
		for i, c := range insert.Tuple.Columns {
			require.Equal(t, c.DataType, row[i].kind)
			require.True(t, bytes.Equal(c.Data, row[i].data))
		}
	})
}
