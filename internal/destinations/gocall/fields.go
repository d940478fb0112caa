package gocall

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// field is a struct field as encoding/json sees it.
type field struct {
	name string
	typ  reflect.Type
	// optional is true for a pointer, and for a field with the omitempty or omitzero option.
	optional bool
	// quoted is true for a field with the string option.
	quoted bool
}

type fields []field

// match returns the field into which encoding/json decodes a key, or nil. It prefers an exact match, and
// otherwise ignores case.
func (list fields) match(key string) *field {
	i := slices.IndexFunc(list, func(f field) bool { return f.name == key })
	if i < 0 {
		i = slices.IndexFunc(list, func(f field) bool { return strings.EqualFold(f.name, key) })
	}
	if i < 0 {
		return nil
	}
	return &list[i]
}

func (list fields) names() []string {
	names := make([]string, len(list))
	for i, f := range list {
		names[i] = f.name
	}
	return names
}

var fieldCache sync.Map // of fields, by reflect.Type

// fieldsOf returns the fields of a struct type, including those of embedded structs.
func fieldsOf(t reflect.Type) fields {
	cached, ok := fieldCache.Load(t)
	if ok {
		return cached.(fields)
	}
	list := collectFields(t)
	fieldCache.Store(t, list)
	return list
}

// collectFields visits embedded structs breadth first, because a field hides those that are embedded deeper.
func collectFields(t reflect.Type) fields {
	var list fields
	structs := fields{{typ: t}}
	for i := 0; i < len(structs); i++ {
		parent := structs[i]
		for declared := range indirect(parent.typ).Fields() {
			f := parseField(declared)
			f.optional = f.optional || parent.optional
			isEmbedded := declared.Anonymous && indirect(f.typ).Kind() == reflect.Struct
			name := cmp.Or(f.name, declared.Name)
			switch {
			case declared.Tag.Get("json") == "-", !declared.IsExported() && !isEmbedded:
			case isEmbedded && f.name == "":
				if !slices.ContainsFunc(structs, func(seen field) bool { return seen.typ == f.typ }) {
					structs = append(structs, f)
				}
			case !slices.Contains(list.names(), name):
				f.name = name
				list = append(list, f)
			}
		}
	}
	return list
}

// parseField reads a field's tag. The name is empty if the tag has none.
func parseField(declared reflect.StructField) field {
	name, rest, _ := strings.Cut(declared.Tag.Get("json"), ",")
	options := strings.Split(rest, ",")
	isOmitted := slices.Contains(options, "omitempty") || slices.Contains(options, "omitzero")
	return field{
		name:     name,
		typ:      declared.Type,
		optional: isOmitted || declared.Type.Kind() == reflect.Pointer,
		quoted:   slices.Contains(options, "string"),
	}
}

func indirect(t reflect.Type) reflect.Type {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t
}

func implements[I any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}

// isOpaque reports whether the declaration of t does not show which JSON it accepts.
func isOpaque(t reflect.Type) bool {
	return t.Kind() == reflect.Interface || implements[json.Unmarshaler](t) || implements[encoding.TextUnmarshaler](t)
}

func isList(t reflect.Type) bool { return t.Kind() == reflect.Slice || t.Kind() == reflect.Array }

// isNullable reports whether t can tell null from a zero, false or empty string.
func isNullable(t reflect.Type) bool {
	return slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Interface, reflect.Map, reflect.Slice}, t.Kind())
}

// HasOnlyHiddenFields reports whether t is a struct whose fields encoding/json would all drop silently.
func HasOnlyHiddenFields(t reflect.Type) bool {
	t = indirect(t)
	return t.Kind() == reflect.Struct && t.NumField() > 0 && !isOpaque(t) && len(fieldsOf(t)) == 0
}
