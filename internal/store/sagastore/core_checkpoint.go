package sagastore

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
)

// checkpoint publishes the saga's state when the transaction commits.
func (u *unitOfWork) checkpoint(id saga.ID) {
	if !slices.Contains(u.checkpoints, id) {
		u.checkpoints = append(u.checkpoints, id)
	}
}

// needsCheckpoint reports whether a saga changed in a way that its events do not describe: by an
// operator's action, by moving a step to another destination version, by abandoning it in doubt, by
// giving it its time late, by ending the retries of a notice, or by arriving as a possible repeat.
func (u *unitOfWork) needsCheckpoint(was sagaSnapshot, s *saga.Saga) bool {
	if u.byOperator {
		return !mutableSagaColumns.equal(was.head, s) ||
			!slices.EqualFunc(was.steps, s.Steps, func(x saga.Step, y *saga.Step) bool { return x == *y })
	}
	// A recovery compares the rows before it restores their results, so it could take this one for a repeat. Its own
	// comparisons are provisional, and must not replace the checkpoint that it is about to restore.
	isUncompared := func(t *saga.Step) bool { return t.Code == saga.ReasonUncompared }
	if len(was.steps) == 0 && !u.env.Restoring && slices.ContainsFunc(s.Steps, isUncompared) {
		return true
	}
	for i := range was.steps {
		t := s.Steps[i]
		old := &was.steps[i]
		endsWithoutResult := t.ResultUnknown() && !old.ResultUnknown() || t.IsUnsentNotice() && !old.IsUnsentNotice()
		if t.Dir == saga.Do && t.SpecVersion != old.SpecVersion || t.NotBefore != old.NotBefore || endsWithoutResult {
			return true
		}
	}
	return false
}

const (
	// maxCheckpointSize limits the JSON of a checkpoint, in bytes before compression. A larger one is published without its
	// data, and a recovery reports it as lost.
	maxCheckpointSize = 32 << 20
	// maxPartSize is the number of compressed bytes in one journal entry. In base64, they fit in an outbox row.
	maxPartSize = 180 << 10
	// checkpointBatch is how many checkpoints a transaction holds in memory.
	checkpointBatch = 16
)

// checkpointPart is the data of a SagaCheckpoint entry as it is published. Most checkpoints have one part.
type checkpointPart struct {
	Number int    `json:"part"` // from 1
	Count  int    `json:"parts"`
	Gzip   []byte `json:"gzip"`
}

const (
	readCheckpointsSQL = `SELECT c.subject, c.key, CASE WHEN octet_length(c.data) <= $2 THEN c.data END
FROM unnest($1::uuid[]) AS id, ebb.checkpoint(id) AS c`

	publishPartSQL = `SELECT ebb.journal('` + string(SagaCheckpoint) + `', $1, $2, $3)`
)

// PublishCheckpoints writes the stored state of the sagas to the journal. No other session may change them until the
// transaction ends.
//
// The state passes through this process to be compressed, because SQL has no function for that.
//
// A checkpoint is the complete state of its saga, so a recovery needs only the latest. A list of
// changes would be smaller, but useless without the earlier entries. Replaying the operators'
// commands would not work, because their results depend on transitions that publish nothing.
func PublishCheckpoints(ctx context.Context, tx pgx.Tx, sagas []saga.ID) error {
	for ids := range slices.Chunk(sagas, checkpointBatch) {
		b := &pgx.Batch{}
		var subject, key string
		var data []byte
		rows, _ := tx.Query(ctx, readCheckpointsSQL, ids, maxCheckpointSize) // ForEachRow returns the error
		_, err := pgx.ForEachRow(rows, []any{&subject, &key, &data}, func() error {
			if data == nil {
				b.Queue(publishPartSQL, subject, nil, key)
				return nil
			}
			for _, part := range compressCheckpoint(data) {
				b.Queue(publishPartSQL, subject, part, key)
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("read checkpoints: %w", err)
		}
		if err := tx.SendBatch(ctx, b).Close(); err != nil {
			return fmt.Errorf("publish checkpoints: %w", err)
		}
	}
	return nil
}

// gzipWriters avoids allocating a megabyte for each checkpoint.
var gzipWriters = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

func compressCheckpoint(data []byte) []checkpointPart {
	var compressed bytes.Buffer
	w := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(w)
	w.Reset(&compressed)
	_, _ = w.Write(data) // writes to a buffer do not fail
	_ = w.Close()

	chunks := slices.Collect(slices.Chunk(compressed.Bytes(), maxPartSize))
	parts := make([]checkpointPart, len(chunks))
	for i, chunk := range chunks {
		parts[i] = checkpointPart{Number: i + 1, Count: len(chunks), Gzip: chunk}
	}
	return parts
}

// decompressCheckpoint is the inverse of compressCheckpoint. If a part is missing or belongs to another checkpoint, gzip's
// checksum makes it fail.
func decompressCheckpoint(parts ...checkpointPart) (*json.RawMessage, error) {
	var compressed bytes.Buffer
	for _, part := range parts {
		compressed.Write(part.Gzip)
	}
	r, err := gzip.NewReader(&compressed)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(r, maxCheckpointSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxCheckpointSize {
		return nil, fmt.Errorf("the data exceeds %d bytes", maxCheckpointSize)
	}
	return new(json.RawMessage(data)), nil
}

// parseCheckpoint takes an entry whose Data is a checkpointPart. The result has Data only if that is the only part.
func parseCheckpoint(e Entry) (Entry, error) {
	var part checkpointPart
	if err := json.Unmarshal(*e.Data, &part); err != nil {
		return e, err
	}
	if part.Count > 1 {
		e.Data = nil
		e.part = &part
		return e, nil
	}
	data, err := decompressCheckpoint(part)
	if err != nil {
		return e, fmt.Errorf("decompress checkpoint: %w", err)
	}
	e.Data = data
	return e, nil
}

// joinCheckpoints sets the Data of the last part of each saga's latest split checkpoint. The entries must be sorted by Seq.
func joinCheckpoints(entries []Entry) {
	parts := map[string][]checkpointPart{}
	last := map[string]*Entry{}
	for i, e := range entries {
		if e.part == nil {
			continue
		}
		if e.part.Number == 1 {
			parts[e.Subject] = nil
		}
		parts[e.Subject] = append(parts[e.Subject], *e.part)
		last[e.Subject] = &entries[i]
	}
	for subject, e := range last {
		e.Data, _ = decompressCheckpoint(parts[subject]...) // RestoreEntry reports a part without Data
	}
}
