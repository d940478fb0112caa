package gocall

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/saga"
)

// RequireFields returns an error that parks the step if data, which is JSON, lacks a field that t requires or
// has null for it. name is "input" or "output".
func RequireFields(name string, data []byte, t reflect.Type) error {
	return compareFields(name, data, t).err()
}

// RejectRenamedFields is like RequireFields for a value that another release of the handler may have stored.
// It assumes that a missing field was added since, unless data also has a key that t lacks.
func RejectRenamedFields(name string, data []byte, t reflect.Type) error {
	c := compareFields(name, data, t)
	if !c.hasUnknown {
		return nil
	}
	return c.err()
}

// RejectRenamedOutput is like RejectRenamedFields, but also rejects an object that has only unknown keys, even if
// all of its fields are optional. That would be too strict for an input, which may be a whole event.
func RejectRenamedOutput(output []byte, t reflect.Type) error {
	c := compareFields("output", output, t)
	switch {
	case !c.hasUnknown:
		return nil
	case len(c.missing) == 0 && c.unrecognized != "":
		return &Error{Outcome: saga.OutcomeParked, Summary: c.unrecognized + " has none of the fields of its Go type"}
	}
	return c.err()
}

// CheckPayload returns an error if Undo could not receive the masked record of a callback as its output.
func (h Handler) CheckPayload(record []byte) error {
	err := RequireFields("output", record, h.Out)
	if err != nil {
		return err
	}
	cleared := slices.Clone(record)
	if root := jsondoc.Parse(record); root != nil {
		clearMasked(cleared, root)
	}
	return json.Unmarshal(cleared, reflect.New(h.Out).Interface())
}

// comparison holds the differences between a JSON value and a Go type.
type comparison struct {
	missing      []string // paths of required fields, without the keys of maps, which may be sensitive
	hasUnknown   bool
	unrecognized string // the path of an object that has only unknown keys
}

func compareFields(name string, data []byte, t reflect.Type) *comparison {
	c := new(comparison)
	if root := jsondoc.Parse(data); root != nil { // otherwise, decoding fails
		c.visit(name, root, t)
	}
	return c
}

func (c *comparison) err() error {
	if len(c.missing) == 0 {
		return nil
	}
	const advice = "correct its name or, if the handler can do without it, " + makeOptional
	return &Error{Outcome: saga.OutcomeParked, Summary: fmt.Sprintf("%s is missing or null; %s", c.missing[0], advice)}
}

func (c *comparison) visit(path string, n *jsondoc.Node, t reflect.Type) {
	if n.Kind == jsondoc.Null {
		if !isNullable(t) {
			c.missing = append(c.missing, path)
		}
		return
	}
	t = indirect(t)
	switch {
	case n.Kind != jsondoc.Object && n.Kind != jsondoc.Array, isOpaque(t):
	case t.Kind() == reflect.Struct:
		c.visitStruct(path, n, fieldsOf(t))
	case t.Kind() == reflect.Map:
		for i := range n.Members {
			c.visit(path+"[*]", &n.Members[i].Value, t.Elem())
		}
	case isList(t):
		for i := range n.Items {
			c.visit(path+"[*]", &n.Items[i], t.Elem())
		}
	}
}

func (c *comparison) visitStruct(path string, n *jsondoc.Node, declared fields) {
	var supplied []string
	unknown := 0
	for _, member := range n.Members {
		f := declared.match(string(member.Name))
		switch {
		case f == nil:
			c.hasUnknown = true
			unknown++
		case f.optional && member.Value.Kind == jsondoc.Null:
		default:
			supplied = append(supplied, f.name)
			c.visit(path+"."+f.name, &member.Value, f.typ)
		}
	}
	if len(declared) > 0 && unknown > 0 && unknown == len(n.Members) {
		c.unrecognized = path
	}
	for _, f := range declared {
		if !f.optional && !slices.Contains(supplied, f.name) {
			c.missing = append(c.missing, path+"."+f.name)
		}
	}
}

// WithoutMasked returns a pending output with null in place of the values that were masked for storage. The
// error parks the step if t requires one of them: a Poll must not ask about the payment "***", or "".
func WithoutMasked(output []byte, t reflect.Type) ([]byte, error) {
	root := jsondoc.Parse(output)
	if root == nil {
		return nil, &Error{Outcome: saga.OutcomeParked, Summary: "the pending output is unknown"}
	}
	cleared := slices.Clone(output)
	clearMasked(cleared, root)
	missingBefore := compareFields("output", output, t).missing
	for _, path := range compareFields("output", cleared, t).missing {
		if !slices.Contains(missingBefore, path) {
			return nil, &Error{Outcome: saga.OutcomeParked, Summary: path + " was redacted; unless Poll needs it, " + makeOptional}
		}
	}
	return cleared, nil
}

// clearMasked overwrites the masks under n in document, which n was parsed from.
func clearMasked(document []byte, n *jsondoc.Node) {
	const mask = `"` + expr.Mask + `"`
	if string(n.Raw) == mask {
		copy(document[n.At:], fmt.Sprintf("%*s", len(mask), "null"))
	}
	for i := range n.Members {
		clearMasked(document, &n.Members[i].Value)
	}
	for i := range n.Items {
		clearMasked(document, &n.Items[i])
	}
}
