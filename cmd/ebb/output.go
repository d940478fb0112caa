package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"
)

// line prints v as a single line of JSON.
func (e *env) line(v any) error {
	enc := json.NewEncoder(e.stdout)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}

// list prints items as JSON lines with --json, and in human-readable form otherwise.
func list[T any](e *env, items []T, human func(w io.Writer, items []T)) error {
	if !e.json {
		human(e.stdout, items)
		return nil
	}
	for _, item := range items {
		if err := e.line(item); err != nil {
			return err
		}
	}
	return nil
}

// one prints item as a JSON document with --json, and in human-readable form otherwise.
func one[T any](e *env, item T, human func(w io.Writer, item T)) error {
	if e.json {
		return e.line(item)
	}
	human(e.stdout, item)
	return nil
}

// table prints a header and rows in aligned columns. If there are no rows, it prints "no <what>".
func table(w io.Writer, what string, header []string, rows [][]string) {
	if len(rows) == 0 {
		fmt.Fprintf(w, "no %s\n", what)
		return
	}
	var out strings.Builder
	t := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	for _, row := range append([][]string{header}, rows...) {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = plain(cell)
		}
		fmt.Fprintln(t, strings.Join(cells, "\t"))
	}
	_ = t.Flush() // writing to memory cannot fail
	for line := range strings.Lines(out.String()) {
		fmt.Fprintln(w, strings.TrimRight(line, " \n"))
	}
}

// plain escapes control characters, because s may come from a client or a destination.
func plain(s string) string {
	if !strings.ContainsFunc(s, hidden) {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if hidden(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
			continue
		}
		b.WriteRune(r)
	}
	return b.String()
}

func hidden(r rune) bool { return !unicode.IsPrint(r) }

// stamp formats t for display. JSON output has higher precision.
func stamp(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format("2006-01-02 15:04:05Z")
}

// trimRight removes trailing spaces.
func trimRight(s string) string { return strings.TrimRight(s, " ") }

// dash returns s, or "-" as the placeholder for an empty table cell.
func dash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}
