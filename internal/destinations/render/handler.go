package render

import (
	"encoding/json"
	"fmt"

	"github.com/ebbline/ebb/internal/destinations/config"
)

// UndoBody returns the stored arguments of a Go handler's Undo. Both must be valid JSON.
func UndoBody(input, output []byte) []byte {
	return fmt.Appendf(nil, `{"input":%s,"output":%s}`, input, output)
}

// UndoArguments returns the arguments in a body from UndoBody. ok is false for any other request.
func (r Request) UndoArguments() (input, output []byte, ok bool) {
	var args struct{ Input, Output json.RawMessage }
	if r.Method != config.MethodUndo || json.Unmarshal(r.Body, &args) != nil {
		return nil, nil, false
	}
	return args.Input, args.Output, args.Input != nil && args.Output != nil
}
