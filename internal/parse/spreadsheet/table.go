// Package spreadsheet writes tables as CSV for programs and as workbooks (.xlsx) for people, and reads workbooks.
//
// CSV cannot say that a cell is text, so a spreadsheet turns the ID 00123 into 123, and rounds one of 20 digits. A workbook
// can say so, and keeps it when it is saved again.
package spreadsheet

import (
	"encoding/csv"
	"io"
	"regexp"
	"slices"
)

// Format is a file format, named by its extension.
type Format string

// Format values.
const (
	CSV  Format = "csv"
	XLSX Format = "xlsx"
)

// MediaType returns the Content-Type of a file.
func (f Format) MediaType() string {
	if f == XLSX {
		return "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
	}
	return "text/csv; charset=utf-8"
}

// Table is the content of a file.
type Table struct {
	// Name is the title of a workbook's only worksheet.
	Name    string
	Columns []string
	// Numeric names the columns whose cells are decimals, or empty. All others hold text.
	Numeric []string
	Rows    [][]string
}

// Write writes the table with a header row. No cell is a formula to a spreadsheet.
func (t Table) Write(w io.Writer, format Format) error {
	if format == XLSX {
		return t.writeWorkbook(w)
	}
	return t.writeCSV(w)
}

func (t Table) isNumeric(column int) bool { return slices.Contains(t.Numeric, t.Columns[column]) }

func (t Table) writeCSV(w io.Writer) error {
	records := [][]string{t.Columns}
	for _, row := range t.Rows {
		record := slices.Clone(row)
		for column, cell := range row {
			if !t.isNumeric(column) {
				record[column] = CSVText(cell)
			}
		}
		records = append(records, record)
	}
	return csv.NewWriter(w).WriteAll(records)
}

// formulaStart matches the start of a cell that a spreadsheet would evaluate. In many locales, a
// semicolon or tab also starts a cell.
var formulaStart = regexp.MustCompile(`(^|[;\t\r\n])([ \f"]*[=+\-@])`)

// CSVText returns text as a cell of a CSV file, with an apostrophe before each formula; see
// https://owasp.org/www-community/attacks/CSV_Injection.
func CSVText(text string) string { return formulaStart.ReplaceAllString(text, "$1'$2") }
