package inspect

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Call identifies a saga's calls to a destination.
type Call struct {
	Saga        saga.ID
	Destination string
}

const undoRequestsSQL = `SELECT DISTINCT ON (saga_id, destination) saga_id, destination, spec_version, CASE
	WHEN length(content) <= $2 THEN content END, length(content)
FROM ebb.requests WHERE saga_id = ANY ($1::uuid[]) AND direction = 'undo'
	ORDER BY saga_id, destination, since_epoch DESC, spec_version DESC, renewed_epoch DESC`

// Undos describes the undo request for each of the sagas' calls, such as "refund 467.48 USD
// (TXN-1)". Calls without a known undo request are omitted. The requests in planned, which a dry
// run has rendered, replace the stored ones.
func Undos(ctx context.Context, db Database, store *sagastore.Store, sagas []saga.ID, planned map[Call]*sagastore.CorrectedUndo,
) (map[Call]string, error) {
	masked, err := loadMasks(ctx, store.Definitions)
	if err != nil {
		return nil, err
	}
	rows, _ := db.Query(ctx, undoRequestsSQL, sagas, maxBodySize) // CollectRows returns the error
	type request struct {
		Call
		version int
		body
	}
	list, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (r request, err error) {
		return r, row.Scan((*[16]byte)(&r.Saga), &r.Destination, &r.version, &r.content, &r.size)
	})
	if err != nil {
		return nil, fmt.Errorf("read undo requests: %w", err)
	}
	for call, undo := range planned { // last, so that they take precedence
		list = append(list, request{call, undo.Version, body{content: undo.Content, size: len(undo.Content)}})
	}
	var stored map[stepKey]*exchange
	if masked.redacts() {
		stored, err = exchanges(ctx, db, store, sagas)
		if err != nil {
			return nil, err
		}
	}
	out := map[Call]string{}
	for _, r := range list {
		version, err := store.Definitions.VersionOf(ctx, r.Destination, r.version)
		if err != nil {
			return nil, err
		}
		x := &exchange{owner: endpoint.Owner(r.Call), forward: stored[stepKey{r.Saga, r.Destination, saga.Do.String()}]}
		x.request = body{content: x.decrypt(store, r.content), size: r.size}
		shown, err := masked.mask(x, version, masked.latest[r.Destination])
		switch {
		case err != nil:
			out[r.Call] = "not shown: " + err.Error()
		case shown != nil:
			out[r.Call] = summarizeRequest(shown)
		}
	}
	return out, nil
}

// apiVersion matches a path segment that has digits but is not an ID, such as v1, 3.0 or 2024-01.
var apiVersion = regexp.MustCompile(`^([vV]\d+((alpha|beta)\d*)?|[vV]?\d+\.\d+|\d{4}-\d\d(-\d\d)?)$`)

// splitVerbPath returns the last two segments of a URL such as /billing/TXN-1/refund. It reports
// false for any other URL, including one with a query.
func splitVerbPath(url string) (id, verb string, ok bool) {
	const digits = "0123456789"
	parts := strings.Split(url, "/")
	if len(parts) < 4 || strings.Contains(url, "?") { // an ID follows the name of its collection
		return "", "", false
	}
	id = parts[len(parts)-2]
	verb = parts[len(parts)-1]
	isID := strings.ContainsAny(id, digits) && !apiVersion.MatchString(id)
	return id, verb, isID && verb != "" && !strings.ContainsAny(verb, digits)
}

// summarizeRequest summarizes a request whose path ends in an ID and a verb, such as POST
// /billing/TXN-1/refund, using the verb, the amount in the body and the ID. Other requests are
// returned verbatim, with form fields as JSON.
func summarizeRequest(r *sagastore.RequestView) string {
	id, verb, ok := splitVerbPath(r.URL)
	if !ok {
		return strings.TrimSpace(r.Method + " " + r.URL + " " + r.Body)
	}
	var body struct {
		Amount   json.RawMessage `json:"amount"` // preserves precision
		Currency string          `json:"currency"`
	}
	if json.Unmarshal([]byte(r.Body), &body) != nil || body.Amount == nil {
		return verb + " " + id
	}
	return fmt.Sprintf("%s %s (%s)", verb, strings.TrimSpace(strings.Trim(string(body.Amount), `"`)+" "+body.Currency), id)
}
