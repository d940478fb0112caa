package sagastore

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// checkpointData returns the decompressed data of all published checkpoints.
func (b *testBundle) checkpointData() string {
	b.t.Helper()
	var all []byte
	for _, value := range b.texts("SELECT convert_from(payload, 'UTF8') FROM ebb.outbox WHERE type = 'SagaCheckpoint'") {
		entry, err := ParseEntry(eventID(1), string(SagaCheckpoint), []byte(value))
		require.NoError(b.t, err)
		all = append(all, *entry.Data...)
	}
	return string(all)
}

func TestCheckpoint_IsCompressed(t *testing.T) {
	t.Parallel()
	b := setup(t, pay())
	c := b.pendingOrder(1, "psp-1")
	value := b.texts("SELECT convert_from(payload, 'UTF8') FROM ebb.outbox WHERE type = 'SagaCheckpoint'")[0]
	entry, err := ParseEntry(eventID(1), string(SagaCheckpoint), []byte(value))
	require.NoError(t, err)
	require.Contains(t, string(*entry.Data), "psp-1")
	require.Less(t, len(value), len(*entry.Data)*2/3)
	require.Contains(t, value, c.Saga.String(), "an erasure finds the entry by this ID")
}

// entriesOf returns the entries that publish the checkpoints of one saga.
func entriesOf(t *testing.T, checkpoints ...[]byte) (entries []Entry) {
	t.Helper()
	for _, data := range checkpoints {
		for _, part := range compressCheckpoint(data) {
			value, err := json.Marshal(map[string]any{"seq": len(entries), "subject": "saga 1", "data": part})
			require.NoError(t, err)
			entry, err := ParseEntry(eventID(len(entries)), string(SagaCheckpoint), value)
			require.NoError(t, err)
			entries = append(entries, entry)
		}
	}
	return entries
}

func TestCompact_JoinsOnlyCompleteCheckpoints(t *testing.T) {
	t.Parallel()
	const parts = 3
	older := make([]byte, parts*maxPartSize-1000)
	newer := make([]byte, len(older))
	_, _ = rand.Read(older)
	_, _ = rand.Read(newer)
	entries := entriesOf(t, older, newer)
	require.Len(t, entries, 2*parts)

	joined := Compact(entries)
	require.Len(t, joined, 1)
	require.True(t, bytes.Equal(newer, *joined[0].Data))

	for missing := parts; missing < len(entries); missing++ {
		joined := Compact(slices.Concat(entries[:missing], entries[missing+1:]))
		require.Len(t, joined, 1)
		require.ErrorContains(t, new(Restorer).RestoreEntry(t.Context(), joined[0]), "missing or damaged")
	}
}

func TestParseEntry_RejectsDamagedCheckpoint(t *testing.T) {
	t.Parallel()
	_, err := ParseEntry(eventID(1), string(SagaCheckpoint), []byte(`{"data":{"part":1,"parts":1,"gzip":"AAAA"}}`))
	require.ErrorContains(t, err, "decompress checkpoint")
}
