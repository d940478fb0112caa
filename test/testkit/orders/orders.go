// Package orders provides fakes for Avro and the schema registry in tests that need neither.
//
// This package is not a supported API, and can change in any release.
package orders

import (
	"context"
	"encoding/json"

	"github.com/ebbline/ebb/schemas"
)

// Encoder encodes events as JSON. If Fail is set, Encode always returns it.
type Encoder struct{ Fail error }

// Encode returns the event as JSON.
func (e Encoder) Encode(_ context.Context, v schemas.Event) ([]byte, error) {
	if e.Fail != nil {
		return nil, e.Fail
	}
	return json.Marshal(v)
}
