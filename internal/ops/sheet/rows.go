package sheet

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
	"github.com/ebbline/ebb/internal/parse/userfile"
	"github.com/ebbline/ebb/internal/wording"
)

// Errors for a file that exceeds a limit.
var (
	errTooLarge    = fmt.Errorf("it exceeds %d MiB; keep only the needed fields of each response", MaxBytes>>20)
	errRowTooLarge = fmt.Errorf("a row exceeds %d KiB; keep only the needed fields of each response", maxRowBytes>>10)
	errTooManyRows = fmt.Errorf("it has more than %s rows", wording.Number(MaxRows))
)

const saveAdvice = "save the sheet as .xlsx without a password, or as CSV in UTF-8"

// row is a row of a file.
type row struct {
	line  int
	cells []string
	// malformed is why the cells cannot be told apart.
	malformed error
}

func (r row) mistakes(reasons []string) []Mistake {
	mistakes := make([]Mistake, len(reasons))
	for i, reason := range reasons {
		mistakes[i] = Mistake{Line: r.line, Reason: reason}
	}
	return mistakes
}

// readRows returns the rows of a file that are not blank. Their cells have no surrounding space or invisible characters.
func readRows(r io.Reader) ([]row, error) {
	file := bufio.NewReader(r)
	if spreadsheet.IsArchive(file) {
		return readWorkbookRows(file)
	}
	return readCSVRows(file)
}

// appendRow appends a row unless it is blank.
func appendRow(rows []row, r row) ([]row, error) {
	size := 0
	for i, cell := range r.cells {
		r.cells[i] = pasted.TrimToEmpty(cell)
		size += len(r.cells[i])
	}
	switch {
	case size == 0 && r.malformed == nil:
		return rows, nil
	case size > maxRowBytes:
		return nil, fmt.Errorf("line %d: %w", r.line, errRowTooLarge)
	case len(rows) > MaxRows: // the first is the header
		return nil, errTooManyRows
	}
	// Empty cells at the end would take far more memory than they take in the file.
	end := len(r.cells)
	for end > 0 && r.cells[end-1] == "" {
		end--
	}
	r.cells = slices.Clone(r.cells[:end])
	return append(rows, r), nil
}

func readWorkbookRows(file io.Reader) ([]row, error) {
	data, err := io.ReadAll(io.LimitReader(file, MaxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxBytes {
		return nil, errTooLarge
	}
	stored, err := spreadsheet.ReadWorkbook(data, worksheet, MaxBytes)
	if errors.Is(err, spreadsheet.ErrTooLarge) {
		return nil, fmt.Errorf("when it is unpacked, %w, and remove other worksheets", errTooLarge)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, saveAdvice)
	}
	var rows []row
	for _, r := range stored {
		rows, err = appendRow(rows, row{line: r.Number, cells: r.Cells})
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

func readCSVRows(file io.Reader) ([]row, error) {
	text, err := userfile.ReadAll(file, MaxBytes)
	if userfile.IsTooLarge(err) {
		return nil, errTooLarge
	}
	if invalid, ok := errors.AsType[*userfile.EncodingError](err); ok {
		return nil, fmt.Errorf("line %d is not UTF-8 text; %s", invalid.Line, saveAdvice)
	}
	if err != nil {
		return nil, err
	}
	allowance := &io.LimitedReader{R: bytes.NewReader(text)} // how much more the current row may read
	reader := csv.NewReader(allowance)
	reader.Comma = delimiterOf(text)
	reader.LazyQuotes = reader.Comma == '\t' // cells that are copied from a spreadsheet keep their bare quotes

	var rows []row
	for {
		allowance.N = maxRowBytes
		r, err := readCSVRow(reader)
		if allowance.N == 0 {
			return nil, errRowTooLarge
		}
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if err != nil {
			return nil, err
		}
		rows, err = appendRow(rows, r)
		if err != nil {
			return nil, err
		}
	}
}

// delimiterOf returns the most frequent delimiter in the first row.
func delimiterOf(text []byte) rune {
	header, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n"))
	count := func(delimiter rune) int { return bytes.Count(header, []byte(string(delimiter))) }
	return slices.MaxFunc([]rune{',', ';', '\t'}, func(x, y rune) int { return count(x) - count(y) })
}

// readCSVRow returns the next row, even if it is malformed, or io.EOF.
func readCSVRow(reader *csv.Reader) (row, error) {
	cells, err := reader.Read()
	invalid, isMalformed := errors.AsType[*csv.ParseError](err)
	switch {
	case errors.Is(err, csv.ErrFieldCount):
		reason := fmt.Errorf("it has %s, but the first row has %d", wording.Quantity(len(cells), "cell"), reader.FieldsPerRecord)
		return row{line: invalid.StartLine, malformed: reason}, nil
	case isMalformed:
		reason := errors.New(`a quote is out of place; in CSV, write a response as "{""id"": ""ch_81""}"`)
		return row{line: invalid.StartLine, malformed: reason}, nil
	case err != nil:
		return row{}, err
	}
	line, _ := reader.FieldPos(0)
	return row{line: line, cells: cells}, nil
}
