package export

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"
)

// row is one record of an export. Its numbers are json.Number, so they keep every digit.
type row struct {
	object map[string]any
	// cells has the members of object at every depth, by column.
	cells map[string]any
}

// text returns a cell as text, or "" unless it is a string, a number or a Boolean.
func (r row) text(column string) string {
	switch value := r.cells[column].(type) {
	case string, json.Number, bool:
		return strings.TrimSpace(fmt.Sprint(value))
	}
	return ""
}

func readRows(data []byte) ([]row, error) {
	data = bytes.TrimLeft(data, "\ufeff \r\n")
	switch {
	case len(data) == 0:
		return nil, nil
	case len(data) > MaxBytes:
		return nil, fmt.Errorf("it exceeds %d MiB; export a shorter period", MaxBytes>>20)
	case !utf8.Valid(data), bytes.ContainsAny(data, "\x00"):
		return nil, errors.New("it is not CSV or JSON in UTF-8")
	case data[0] == '[', data[0] == '{':
		return readJSON(data)
	}
	return readCSV(data)
}

// readJSON reads a sequence of objects, or of arrays of objects.
func readJSON(data []byte) ([]row, error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var rows []row
	for {
		var value any
		err := decoder.Decode(&value)
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, fmt.Errorf("its JSON is cut off or malformed: %w", err)
		}
		items, isArray := value.([]any)
		if !isArray {
			items = []any{value}
		}
		for _, item := range items {
			object, ok := item.(map[string]any)
			if !ok {
				return nil, fmt.Errorf("row %d is not a JSON object", len(rows)+1)
			}
			r := row{object: object, cells: map[string]any{}}
			r.addCells("", object)
			rows = append(rows, r)
		}
	}
}

func (r row) addCells(prefix string, object map[string]any) {
	for name, value := range object {
		r.cells[prefix+name] = value
		if nested, ok := value.(map[string]any); ok {
			r.addCells(prefix+name+".", nested)
		}
	}
}

func readCSV(data []byte) ([]row, error) {
	if !bytes.HasSuffix(data, []byte("\n")) { // what remains of order 123 could name order 12
		return nil, errors.New("its last line may be cut off; if that line is whole, end it with a line break")
	}
	reader := csv.NewReader(bytes.NewReader(data))
	reader.Comma = delimiterOf(data)
	records, err := reader.ReadAll()
	if err != nil {
		return nil, fmt.Errorf("its CSV is cut off or malformed: %w", err)
	}
	header := records[0]
	for i := range header {
		header[i] = strings.TrimSpace(header[i])
		if header[i] != "" && slices.Contains(header[:i], header[i]) {
			return nil, fmt.Errorf("it has two columns named %q", header[i])
		}
	}
	var rows []row
	for _, record := range records[1:] {
		r := row{object: map[string]any{}, cells: map[string]any{}}
		for i, column := range header {
			r.cells[column] = strings.TrimSpace(record[i])
			setMember(r.object, column, r.cells[column])
		}
		rows = append(rows, r)
	}
	return rows, nil
}

// delimiterOf returns the delimiter that the header has most often.
func delimiterOf(data []byte) rune {
	header, _, _ := bytes.Cut(data, []byte("\n"))
	count := func(delimiter rune) int { return strings.Count(string(header), string(delimiter)) }
	return slices.MaxFunc([]rune{',', ';', '\t'}, func(x, y rune) int { return count(x) - count(y) })
}

// setMember sets the member at a path such as charge.id. It omits an empty value, so that no undo is built from it.
func setMember(object map[string]any, path string, value any) {
	if value == nil || value == "" {
		return
	}
	name, rest, isNested := strings.Cut(path, ".")
	if !isNested {
		object[name] = value
		return
	}
	nested := map[string]any{}
	if existing, ok := object[name].(map[string]any); ok {
		maps.Copy(nested, existing)
	}
	setMember(nested, rest, value)
	object[name] = nested
}
