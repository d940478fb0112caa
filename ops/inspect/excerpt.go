package inspect

import (
	"bytes"
	"context"
	"encoding/json"

	"github.com/ebbline/ebb/store/sagastore"
)

// maxExcerptLength is the length in bytes to which an excerpt is truncated.
const maxExcerptLength = 120

// Excerpts shows the start of event bodies, masked as in [Events]. It shows nothing if the store encrypts events.
type Excerpts struct{ masks eventMasks }

// NewExcerpts reads the rules that apply to the store's events.
func NewExcerpts(ctx context.Context, store *sagastore.Store) (Excerpts, error) {
	m, err := loadEventMasks(ctx, store)
	return Excerpts{m}, err
}

// Of returns one line of a body, which is JSON or nil, or a note in parentheses.
func (x Excerpts) Of(source string, body []byte) string {
	var line bytes.Buffer
	switch {
	case x.masks.store.EncryptsEvents():
		return "(encrypted)"
	case json.Compact(&line, body) != nil:
		return "(no readable payload)"
	}
	return truncate(string(x.masks.maskEvent(source, line.Bytes())), maxExcerptLength)
}
