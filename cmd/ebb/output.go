package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"
	"unicode"
)

// printJSON prints v as a single line of JSON, with [] instead of null for empty lists.
func (e *env) printJSON(v any) error {
	enc := json.NewEncoder(e.stdout)
	enc.SetEscapeHTML(false)
	fillNilSlices(reflect.ValueOf(&v).Elem())
	return enc.Encode(v)
}

// fillNilSlices replaces the nil slices in v with empty ones. It copies whatever v refers to, which
// may be shared. Byte slices are not lists, so they stay null.
func fillNilSlices(v reflect.Value) {
	if v.Kind() == reflect.Struct {
		for i := range v.NumField() {
			if v.Type().Field(i).Tag.Get("json") != "-" {
				fillNilSlices(v.Field(i))
			}
		}
	}
	if !v.CanSet() { // unexported
		return
	}
	filled := func(elem reflect.Value) reflect.Value {
		c := reflect.New(elem.Type()).Elem()
		c.Set(elem)
		fillNilSlices(c)
		return c
	}
	switch kind := v.Kind(); {
	case kind == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		list := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		for i := range v.Len() {
			list.Index(i).Set(filled(v.Index(i)))
		}
		v.Set(list)
	case kind == reflect.Map && !v.IsNil():
		m := reflect.MakeMap(v.Type())
		for key, elem := range v.Seq2() {
			m.SetMapIndex(key, filled(elem))
		}
		v.Set(m)
	case kind == reflect.Pointer && !v.IsNil():
		v.Set(filled(v.Elem()).Addr())
	case kind == reflect.Interface && !v.IsNil():
		v.Set(filled(v.Elem()))
	}
}

// printList prints items as JSON lines with --json, and in human-readable form otherwise.
func printList[T any](e *env, items []T, human func(w io.Writer, items []T)) error {
	if !e.json {
		human(e.stdout, items)
		return nil
	}
	for _, item := range items {
		if err := e.printJSON(item); err != nil {
			return err
		}
	}
	return nil
}

// printOne prints item as a JSON document with --json, and in human-readable form otherwise.
func printOne[T any](e *env, item T, human func(w io.Writer, item T)) error {
	if e.json {
		return e.printJSON(item)
	}
	human(e.stdout, item)
	return nil
}

// printDefinition prints the text of a source or destination file after a blank line.
func printDefinition(w io.Writer, text string) {
	if text != "" {
		fmt.Fprintln(w)
	}
	for line := range strings.Lines(text) {
		fmt.Fprintln(w, escape(strings.TrimRight(line, "\r\n")))
	}
}

// escape escapes control characters, because s may come from a client or a destination.
func escape(s string) string {
	if !strings.ContainsFunc(s, isUnprintable) {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if isUnprintable(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
			continue
		}
		b.WriteRune(r)
	}
	return b.String()
}

func isUnprintable(r rune) bool { return !unicode.IsPrint(r) }

// formatTime formats t for display. JSON output has higher precision.
func formatTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

// trimRight removes trailing spaces.
func trimRight(s string) string { return strings.TrimRight(s, " ") }

// orDash returns s, or "-" as the placeholder for an empty table cell.
func orDash(s string) string { return cmp.Or(s, "-") }
