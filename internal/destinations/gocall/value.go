package gocall

import (
	"cmp"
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

// RejectRenamedOutput returns an error that parks the step if a field of t may have had another name when output was stored.
// That is so if an object has a value that no field reads, and also lacks a field. The field may be optional, because an
// undo without the ID of its charge could report a success. That would be too strict for an input, which may be a whole event.
func RejectRenamedOutput(output []byte, t reflect.Type) error {
	c := compareFields("output", output, t)
	if c.rename == "" {
		return RejectForeignOutput(output, t)
	}
	return c.renameErr()
}

// RejectForeignOutput is for an output that may be the payload of a callback, in which unknown keys are normal. It assumes
// that a missing field was added since, unless the output also has a key that t lacks. It rejects an object that has only
// unknown keys, even if all of its fields are optional.
func RejectForeignOutput(output []byte, t reflect.Type) error {
	c := compareFields("output", output, t)
	switch {
	case !c.hasUnknown:
		return nil
	case len(c.missing) == 0 && c.unrecognized != "":
		return &Error{Outcome: saga.OutcomeParked, Summary: c.unrecognized + " has none of the fields of its Go type"}
	case len(c.missing) > 0 && c.rename != "":
		return c.renameErr()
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

// decodes reports whether data, which is JSON, fits t. It also fails if a method of t panics.
func decodes(data []byte, t reflect.Type) (fits bool) {
	defer func() { _ = recover() }()
	return json.Unmarshal(data, reflect.New(t).Interface()) == nil
}

// Misfit describes the innermost value of data that t cannot decode, as in "input.cents does not fit the Go type int64".
// Package json names no field if a type decodes itself, as time.Time does.
func Misfit(name string, data []byte, t reflect.Type) string {
	path := name
	for n := jsondoc.Parse(data); n != nil; {
		step, child, childType := misfitChild(n, indirect(t))
		if child == nil {
			break
		}
		path += step
		n = child
		t = childType
	}
	return fmt.Sprintf("%s does not fit the Go type %s", path, t)
}

// misfitChild returns the first member or item of n that does not fit its part of t, or a nil child if there is none.
func misfitChild(n *jsondoc.Node, t reflect.Type) (step string, child *jsondoc.Node, childType reflect.Type) {
	switch {
	case isOpaque(t):
	case t.Kind() == reflect.Struct && n.Kind == jsondoc.Object:
		for name, value := range n.Members() {
			f := fieldsOf(t).match(string(name))
			if f != nil && !f.decodes(value) {
				return "." + f.name, value, f.typ
			}
		}
	case t.Kind() == reflect.Map && n.Kind == jsondoc.Object, isList(t) && n.Kind == jsondoc.Array:
		for value := range n.Children() {
			if !decodes(value.Raw, t.Elem()) {
				return "[*]", value, t.Elem() // the key of a map may be sensitive
			}
		}
	}
	return "", nil, nil
}

// decodes reports whether a value fits the field.
func (f field) decodes(value *jsondoc.Node) bool {
	if !f.quoted {
		return decodes(value.Raw, f.typ)
	}
	var unquoted string
	return json.Unmarshal(value.Raw, &unquoted) == nil && decodes([]byte(unquoted), f.typ)
}

// comparison holds the differences between a JSON value and a Go type.
type comparison struct {
	missing      []string // paths of required fields, without the keys of maps, which may be sensitive
	hasUnknown   bool
	unrecognized string // the path of an object that has only unknown keys
	rename       string // describes an object that has an unknown key and lacks a field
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

func (c *comparison) renameErr() error {
	return &Error{Outcome: saga.OutcomeParked, Summary: c.rename + "; a field may have been renamed, so add one for that key"}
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
		for _, value := range n.Members() {
			c.visit(path+"[*]", value, t.Elem())
		}
	case isList(t):
		for _, item := range n.Items() {
			c.visit(path+"[*]", item, t.Elem())
		}
	}
}

func (c *comparison) visitStruct(path string, n *jsondoc.Node, declared fields) {
	var present, supplied []string
	var unread string // a key whose value no field receives
	unknown := 0
	for name, value := range n.Members() {
		f := declared.match(string(name))
		switch {
		case f == nil:
			c.hasUnknown = true
			unknown++
			if value.Kind != jsondoc.Null {
				unread = cmp.Or(unread, string(name))
			}
		case f.optional && value.Kind == jsondoc.Null:
			present = append(present, f.name)
		default:
			present = append(present, f.name)
			supplied = append(supplied, f.name)
			c.visit(path+"."+f.name, value, f.typ)
		}
	}
	if len(declared) > 0 && unknown > 0 && unknown == n.Len() {
		c.unrecognized = path
	}
	for _, f := range declared {
		if !f.optional && !slices.Contains(supplied, f.name) {
			c.missing = append(c.missing, path+"."+f.name)
		}
		if unread != "" && !slices.Contains(present, f.name) && c.rename == "" {
			c.rename = fmt.Sprintf("the stored %s has the key %q, which no field reads, and lacks %q", path, unread, f.name)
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
	for child := range n.Children() {
		clearMasked(document, child)
	}
}
