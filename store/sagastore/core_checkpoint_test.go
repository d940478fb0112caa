package sagastore

import (
	"bytes"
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
	require.Less(t, len(value), len(*entry.Data)/2)
	require.Contains(t, value, c.Saga.String(), "an erasure finds the entry by this ID")
}

func TestParseEntry_RejectsDamagedCheckpoint(t *testing.T) {
	t.Parallel()
	whole := compressCheckpoint([]byte(`{"saga":{}}`))
	for name, data := range map[string]string{
		"not compressed": `{"saga":{}}`,
		"truncated":      whole[:len(whole)-9] + `"`,
		"too large":      compressCheckpoint(bytes.Repeat([]byte("1"), maxCheckpointSize+1)),
	} {
		_, err := ParseEntry(eventID(1), string(SagaCheckpoint), []byte(`{"data":`+data+`}`))
		require.ErrorContains(t, err, "decompress checkpoint", name)
	}
}
