package spreadsheet

import (
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/xuri/excelize/v2"
)

const (
	// textFormat is the number format of text. It also applies to what is typed into an empty cell.
	textFormat = "@"
	// maxDigits is the number of significant digits that a spreadsheet keeps.
	maxDigits = 15
	// minWidth and maxWidth bound the width of a column, in characters.
	minWidth, maxWidth = 14, 50
)

// escapeStart matches text that a workbook would read as an escaped character, as in _x0041_. SetCellStr does not escape it.
var escapeStart = regexp.MustCompile(`_x[[:xdigit:]]{4}`)

// workbookWriter fills one worksheet.
type workbookWriter struct {
	file      *excelize.File
	worksheet string
	styles    map[string]int // by number format
}

func (t Table) writeWorkbook(out io.Writer) (err error) {
	w := workbookWriter{file: excelize.NewFile(), worksheet: t.Name, styles: map[string]int{}}
	defer func() { err = errors.Join(err, w.file.Close()) }()
	if err := w.file.SetSheetName(w.file.GetSheetName(0), t.Name); err != nil {
		return err
	}
	for column, name := range t.Columns {
		if err := w.addColumn(column, name, t.width(column)); err != nil {
			return err
		}
	}
	for i, row := range t.Rows {
		for column, value := range row {
			if err := w.setCell(column, i+1, value, t.isNumeric(column)); err != nil {
				return err
			}
		}
	}
	return w.file.Write(out)
}

// width returns the width at which a column shows its cells.
func (t Table) width(column int) int {
	const padding = 3
	longest := len(t.Columns[column])
	for _, row := range t.Rows {
		longest = max(longest, utf8.RuneCountInString(row[column]))
	}
	return min(max(longest+padding, minWidth), maxWidth)
}

// addColumn adds a column of text with its header.
func (w workbookWriter) addColumn(column int, header string, width int) error {
	letter, err := excelize.ColumnNumberToName(column + 1)
	if err != nil {
		return err
	}
	style, err := w.style(textFormat)
	if err != nil {
		return err
	}
	if err := w.file.SetColStyle(w.worksheet, letter, style); err != nil {
		return err
	}
	if err := w.file.SetColWidth(w.worksheet, letter, letter, float64(width)); err != nil {
		return err
	}
	return w.setCell(column, 0, header, false)
}

// setCell sets a cell, whose column and row count from 0. A number that a spreadsheet would round stays text.
func (w workbookWriter) setCell(column, row int, value string, isNumber bool) error {
	if value == "" {
		return nil
	}
	cell, err := excelize.CoordinatesToCellName(column+1, row+1)
	if err != nil {
		return err
	}
	whole, fraction, _ := strings.Cut(value, ".")
	if !isNumber || len(strings.Trim(whole+fraction, "-0")) > maxDigits {
		return w.file.SetCellStr(w.worksheet, cell, escapeStart.ReplaceAllString(value, "_x005F$0"))
	}

	format := strings.TrimSuffix("0."+strings.Repeat("0", len(fraction)), ".")
	style, err := w.style(format)
	if err != nil {
		return err
	}
	if err := w.file.SetCellStyle(w.worksheet, cell, cell, style); err != nil {
		return err
	}
	return w.file.SetCellDefault(w.worksheet, cell, value) // stores the digits as they are
}

// style returns the ID of the style with a number format.
func (w workbookWriter) style(format string) (int, error) {
	if id, ok := w.styles[format]; ok {
		return id, nil
	}
	id, err := w.file.NewStyle(&excelize.Style{CustomNumFmt: &format})
	if err != nil {
		return 0, err
	}
	w.styles[format] = id
	return id, nil
}
