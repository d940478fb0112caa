package inspect

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga/sagastore"
)

// MaskedEvent is the part of an event that users may read.
type MaskedEvent struct {
	Body string // JSON with exact numbers, or ""
	Note string // why Body is masked or empty
}

// Events returns the events of sagas by saga ID. Redaction rules do not name event fields, so all
// values are masked if any destination redacts; see Redacts.
func Events(ctx context.Context, cfg StatusConfig, sagas []sagastore.SagaView) (map[string]MaskedEvent, error) {
	redacts, err := Redacts(ctx, cfg.Store)
	if err != nil {
		return nil, err
	}
	ids := make([]string, len(sagas))
	for i, v := range sagas {
		ids[i] = v.ID
	}
	// ForEachRow returns the error
	rows, _ := cfg.Pool.Query(ctx, `SELECT id::text, encrypted, CASE WHEN NOT encrypted AND length(body) <= $2 THEN body END
		FROM ebb.events WHERE id = ANY ($1::text[]::uuid[])`, ids, maxBodySize)
	out := map[string]MaskedEvent{}
	var id string
	var encrypted bool
	var content []byte
	if _, err := pgx.ForEachRow(rows, []any{&id, &encrypted, &content}, func() error {
		switch {
		case encrypted:
			out[id] = MaskedEvent{Note: "The event is encrypted, so it is not shown."}
		case len(content) == 0:
			out[id] = MaskedEvent{Note: "The event was erased, has not been decoded, or is too large to show."}
		case redacts:
			out[id] = MaskedEvent{Body: maskValues(content), Note: "All values are masked because a destination redacts fields."}
		default:
			out[id] = MaskedEvent{Body: string(content)}
		}
		return nil
	}); err != nil {
		return nil, fmt.Errorf("read events: %w", err)
	}
	return out, nil
}

// maskValues keeps only the top-level field names of a JSON object. Nested names may be data.
func maskValues(content []byte) string {
	var fields map[string]json.RawMessage
	if json.Unmarshal(content, &fields) != nil {
		return render.Mask
	}
	masked := map[string]string{}
	for name := range fields {
		masked[name] = render.Mask
	}
	out, _ := json.Marshal(masked) // strings always encode
	return string(out)
}
