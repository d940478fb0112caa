package inspect

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/ebbline/ebb/saga/sagastore"
)

// maxExcerptLength is the length in bytes to which an excerpt is truncated.
const maxExcerptLength = 120

// Excerpts shows the start of event bodies, under the same rules as [Events].
type Excerpts struct{ encrypted, redacts bool }

// NewExcerpts reads the rules that apply to the store's events.
func NewExcerpts(ctx context.Context, store *sagastore.Store) (Excerpts, error) {
	redacts, err := Redacts(ctx, store)
	return Excerpts{encrypted: store.EncryptsEvents(), redacts: redacts}, err
}

// Of returns one line of a body, which is JSON or nil, or a note in parentheses.
func (x Excerpts) Of(body []byte) string {
	var line bytes.Buffer
	switch {
	case x.encrypted:
		return "(encrypted)"
	case json.Compact(&line, body) != nil:
		return "(no readable payload)"
	case x.redacts:
		return truncate(maskValues(body), maxExcerptLength)
	}
	return truncate(line.String(), maxExcerptLength)
}
