package sagastore

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga"
)

// checkpoint publishes the saga's state when the transaction commits.
func (u *unitOfWork) checkpoint(id saga.ID) {
	if !slices.Contains(u.checkpoints, id) {
		u.checkpoints = append(u.checkpoints, id)
	}
}

// needsCheckpoint reports whether a saga changed in a way that its events do not describe: by an
// operator's action, by moving a step to another destination version, by abandoning it in doubt, by
// giving it its time late, or by ending the retries of a notice.
func (u *unitOfWork) needsCheckpoint(was sagaSnapshot, s *saga.Saga) bool {
	if u.byOperator {
		return !mutableSagaColumns.equal(was.head, s) ||
			!slices.EqualFunc(was.steps, s.Steps, func(x saga.Step, y *saga.Step) bool { return x == *y })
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

// maxCheckpointSize limits the JSON of a checkpoint, in bytes before compression, and thus the memory that a recovery needs
// for it. A larger one is published without its data, and a recovery reports it as lost.
const maxCheckpointSize = 500_000

const (
	readCheckpointsSQL = `SELECT c.subject, c.key, CASE WHEN octet_length(c.data) <= $2 THEN c.data END
FROM unnest($1::uuid[]) AS id, ebb.checkpoint(id) AS c`

	publishCheckpointsSQL = `SELECT ebb.journal('` + string(SagaCheckpoint) + `', subject, data::jsonb, key)
FROM unnest($1::text[], $2::text[], $3::text[]) AS c (subject, key, data)`
)

// PublishCheckpoints writes the stored state of the sagas to the journal. No other session may change them until the
// transaction ends.
//
// The state passes through this process to be compressed, because SQL has no function for that.
func PublishCheckpoints(ctx context.Context, tx pgx.Tx, sagas []saga.ID) error {
	var subjects, keys, compressed []string
	var subject, key string
	var data []byte
	rows, _ := tx.Query(ctx, readCheckpointsSQL, sagas, maxCheckpointSize) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&subject, &key, &data}, func() error {
		subjects = append(subjects, subject)
		keys = append(keys, key)
		compressed = append(compressed, compressCheckpoint(data))
		return nil
	})
	if err != nil {
		return fmt.Errorf("read checkpoints: %w", err)
	}
	_, err = tx.Exec(ctx, publishCheckpointsSQL, subjects, keys, compressed)
	if err != nil {
		return fmt.Errorf("publish checkpoints: %w", err)
	}
	return nil
}

// gzipWriters avoids allocating a megabyte for each checkpoint.
var gzipWriters = sync.Pool{New: func() any { return gzip.NewWriter(nil) }}

// compressCheckpoint returns a JSON string that holds data in gzip and then base64, or JSON's null if data is nil.
func compressCheckpoint(data []byte) string {
	if data == nil {
		return "null"
	}
	var compressed bytes.Buffer
	w := gzipWriters.Get().(*gzip.Writer)
	defer gzipWriters.Put(w)
	w.Reset(&compressed)
	_, _ = w.Write(data) // writes to a buffer do not fail
	_ = w.Close()
	return strconv.Quote(base64.StdEncoding.EncodeToString(compressed.Bytes()))
}

// decompressCheckpoint returns the data in a JSON string from compressCheckpoint.
func decompressCheckpoint(text json.RawMessage) (json.RawMessage, error) {
	var compressed []byte
	if err := json.Unmarshal(text, &compressed); err != nil {
		return nil, err
	}
	r, err := gzip.NewReader(bytes.NewReader(compressed))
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
	return data, nil
}
