package render

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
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

// UndoSubject returns what to show of the arguments of a Go handler's Undo: the members of Do's output that are named
// like IDs, or those of its input if the undo is by key. The other values describe Do. Beside an undo, the amount of a
// charge would read as that of its refund. ok is false for any other request.
func (r Request) UndoSubject() (subject []byte, ok bool) {
	input, output, ok := r.UndoArguments()
	if !ok {
		return nil, false
	}
	root := jsondoc.Parse(output)
	if string(output) == "null" {
		root = jsondoc.Parse(input)
	}
	if root == nil {
		return nil, true
	}
	var members [][]byte
	for name, value := range root.Members() {
		isScalar := value.Kind == jsondoc.String || value.Kind == jsondoc.Number
		if isScalar && slices.Contains(idWords, Identifier{Member: string(name)}.lastWord()) {
			members = append(members, fmt.Appendf(jsondoc.AppendString(nil, string(name)), ":%s", value.Raw))
		}
	}
	if len(members) == 0 {
		return nil, true
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), true
}
