package inspect

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// maskedStep is the part of a step that users may read.
type maskedStep struct {
	destination string
	request     *render.Request // nil if there is none, or if it is too large to mask
	responses   [][]byte        // bodies, oldest first
}

// steps returns the masked steps of sagas. It omits steps that cannot be masked.
func (m masks) steps(ctx context.Context, db Database, store *sagastore.Store, ids []saga.ID) (map[saga.ID][]maskedStep, error) {
	stored, err := exchanges(ctx, db, store, ids)
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, `SELECT saga_id, destination, array_agg(spec_version) FROM ebb.steps
		WHERE saga_id = ANY ($1::uuid[]) GROUP BY 1, 2 ORDER BY min(plan_position), 2`, ids) // CollectRows returns the error
	calls, err := pgx.CollectRows(rows, pgx.RowToStructByPos[struct {
		Saga        [16]byte
		Destination string
		Versions    []int
	}])
	if err != nil {
		return nil, fmt.Errorf("read steps: %w", err)
	}
	out := map[saga.ID][]maskedStep{}
	for _, c := range calls {
		files := []*sagastore.Version{m.latest[c.Destination]}
		for _, n := range c.Versions {
			pinned, err := store.Definitions.VersionOf(ctx, c.Destination, n)
			if err != nil && !errors.Is(err, sagastore.ErrUnknownVersion) { // apply rejects a nil version
				return nil, err
			}
			files = append(files, pinned)
		}
		for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
			if x := stored[stepKey{c.Saga, c.Destination, dir.String()}]; x != nil {
				if request, err := m.apply(x, files...); err == nil {
					out[c.Saga] = append(out[c.Saga], maskedStep{c.Destination, request, x.responses()})
				}
			}
		}
	}
	return out, nil
}

func (x *exchange) responses() (bodies [][]byte) {
	for _, b := range x.responseBodies {
		if len(b.content) > 0 {
			bodies = append(bodies, b.content)
		}
	}
	return bodies
}

// Redacts reports whether any version of any destination redacts fields or cannot be parsed. If so,
// raw records are confidential, because they cannot be masked without being decoded.
func Redacts(ctx context.Context, versions Versions) (bool, error) {
	m, err := loadMasks(ctx, versions)
	return err != nil || m.redacts(), err
}

func (m masks) redacts() bool {
	for _, v := range m.all {
		file, err := parsedFile(v)
		if err != nil {
			return true
		}
		if !file.Redact.IsZero() {
			return true
		}
	}
	return false
}
