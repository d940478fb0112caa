package spreadsheet

import (
	"archive/zip"
	"bufio"
	"bytes"
	"errors"
	"slices"

	"github.com/xuri/excelize/v2"
)

// Errors returned by ReadWorkbook. They omit the cause that a parser gives, such as "EOF", because it tells a user nothing.
var (
	ErrTooLarge    = errors.New("the workbook is too large")
	ErrNotWorkbook = errors.New("the file is damaged, or is not an .xlsx workbook")
)

// markupFactor is how many times the size of its text a workbook may have when it is unpacked.
const markupFactor = 4

// Row is a row of a worksheet, without the empty cells at its end.
type Row struct {
	Number int // from 1
	Cells  []string
}

// IsArchive reports whether a file is a ZIP archive, as every workbook is. It consumes nothing.
func IsArchive(file *bufio.Reader) bool {
	const signature = "PK\x03\x04"
	start, _ := file.Peek(len(signature)) // the file may be shorter
	return string(start) == signature
}

// ReadWorkbook returns the rows that are not empty in the named worksheet, or in the first if none has that name.
// A cell has its stored value, whatever its format shows. limit is the size of the largest table, as CSV.
func ReadWorkbook(data []byte, name string, limit int) ([]Row, error) {
	unpackedLimit := int64(markupFactor * limit)
	if err := checkUnpackedSize(data, unpackedLimit); err != nil {
		return nil, err
	}
	// With equal limits, no part is unpacked into a temporary file.
	options := excelize.Options{RawCellValue: true, UnzipSizeLimit: unpackedLimit, UnzipXMLSizeLimit: unpackedLimit}
	file, err := excelize.OpenReader(bytes.NewReader(data), options)
	if err != nil {
		return nil, ErrNotWorkbook
	}
	defer file.Close()

	names := file.GetSheetList()
	if len(names) == 0 {
		return nil, ErrNotWorkbook
	}
	if !slices.Contains(names, name) {
		name = names[0]
	}
	worksheet, err := file.Rows(name)
	if err != nil {
		return nil, ErrNotWorkbook
	}
	defer worksheet.Close()
	return readRows(worksheet, limit)
}

// checkUnpackedSize returns ErrTooLarge if an archive's files exceed limit. Package zip reads no more than their stated sizes.
func checkUnpackedSize(data []byte, limit int64) error {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return ErrNotWorkbook
	}
	for _, file := range archive.File {
		size := file.FileInfo().Size()
		if size < 0 || size > limit {
			return ErrTooLarge
		}
		limit -= size
	}
	return nil
}

// readRows also limits the size of the cells, because many can share one stored text, and empty ones are not stored.
func readRows(worksheet *excelize.Rows, limit int) ([]Row, error) {
	var rows []Row
	for number := 1; worksheet.Next(); number++ {
		cells, err := worksheet.Columns()
		if err != nil {
			return nil, ErrNotWorkbook
		}
		for _, cell := range cells {
			limit -= len(cell) + len(",")
		}
		if limit < 0 {
			return nil, ErrTooLarge
		}
		if len(cells) > 0 {
			rows = append(rows, Row{Number: number, Cells: cells})
		}
	}
	if err := worksheet.Error(); err != nil {
		return nil, ErrNotWorkbook
	}
	return rows, nil
}
