package spreadsheet

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/csv"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/xuri/excelize/v2"
)

// customers has texts that a spreadsheet would change in a CSV file.
var customers = Table{
	Name: "Customers", Columns: []string{"customer", "amount", "note"}, Numeric: []string{"amount"},
	Rows: [][]string{
		{"00123", "12.50", "a"},
		{"1E5", "0.10", "b"},
		{"12345678901234567890", "-3", "c"},
		{"=1+1", "1200000000000.05", "d"},
		{"1/2", "12345678901234567.89", "e"},
		{"TRUE", "0.001", "f"},
		{"Zoë 李 😀", "", "g"},
		{" <a> & \"b\"\nc ", "1", "h"},
		{"id_x0041_x0042_", "1", "i"},
		{"'quoted", "1", "j"},
	},
}

func workbookOf(t testing.TB, table Table) []byte {
	t.Helper()
	var file bytes.Buffer
	require.NoError(t, table.Write(&file, XLSX))
	return file.Bytes()
}

func TestWorkbook_KeepsEveryCell(t *testing.T) {
	t.Parallel()
	rows, err := ReadWorkbook(workbookOf(t, customers), "Other", 1<<20)
	require.NoError(t, err)
	require.Len(t, rows, 1+len(customers.Rows))
	for i, want := range customers.Rows {
		require.Equal(t, Row{Number: i + 2, Cells: want}, rows[i+1])
	}
}

func TestWorkbook_HasNumbersOnlyForAmounts(t *testing.T) {
	t.Parallel()
	file, err := excelize.OpenReader(bytes.NewReader(workbookOf(t, customers)))
	require.NoError(t, err)
	defer file.Close()
	const text, number = excelize.CellTypeSharedString, excelize.CellTypeUnset
	for cell, want := range map[string]excelize.CellType{"A2": text, "A5": text, "B2": number, "B5": number, "B6": text} {
		got, err := file.GetCellType(customers.Name, cell)
		require.NoError(t, err)
		require.Equal(t, want, got, cell)
	}
	for _, cell := range []string{"A2", "C99"} { // what is typed there stays text
		id, err := file.GetCellStyle(customers.Name, cell)
		require.NoError(t, err)
		style, err := file.GetStyle(id)
		require.NoError(t, err)
		require.Equal(t, textFormat, *style.CustomNumFmt, cell)
	}
}

func TestWorkbook_ShowsEveryCellInLibreOffice(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("LibreOffice takes seconds to start")
	}
	if _, err := exec.LookPath("soffice"); err != nil {
		t.Skip("LibreOffice is not installed")
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "customers.xlsx")
	require.NoError(t, os.WriteFile(path, workbookOf(t, customers), 0o600))
	const asShownInUTF8 = "csv:Text - txt - csv (StarCalc):44,34,76"
	convert := exec.CommandContext(t.Context(), "soffice", "-env:UserInstallation=file://"+dir, "--headless",
		"--convert-to", asShownInUTF8, "--outdir", dir, path)
	output, err := convert.CombinedOutput()
	require.NoError(t, err, "%s", output)

	shown, err := os.ReadFile(filepath.Join(dir, "customers.csv"))
	require.NoError(t, err)
	rows, err := csv.NewReader(bytes.NewReader(shown)).ReadAll()
	require.NoError(t, err)
	require.Equal(t, customers.Rows, rows[1:])
}

func archiveOf(t *testing.T, name, content string) []byte {
	t.Helper()
	var data bytes.Buffer
	archive := zip.NewWriter(&data)
	file, err := archive.Create(name)
	require.NoError(t, err)
	_, err = io.WriteString(file, content)
	require.NoError(t, err)
	require.NoError(t, archive.Close())
	return data.Bytes()
}

func TestReadWorkbook_RefusesOtherFiles(t *testing.T) {
	t.Parallel()
	const limit = 1 << 20
	sharedText := Table{Name: "A", Columns: []string{"a"}, Rows: slices.Repeat([][]string{{strings.Repeat("x", 30_000)}}, 40)}
	for name, tc := range map[string]struct {
		data []byte
		want error
	}{
		"cut off":        {workbookOf(t, customers)[:2000], ErrNotWorkbook},
		"OpenDocument":   {archiveOf(t, "content.xml", "<document/>"), ErrNotWorkbook},
		"large unpacked": {archiveOf(t, "xl/sharedStrings.xml", strings.Repeat(" ", markupFactor*limit+1)), ErrTooLarge},
		"shared text":    {workbookOf(t, sharedText), ErrTooLarge},
	} {
		require.True(t, IsArchive(bufio.NewReader(bytes.NewReader(tc.data))), name)
		_, err := ReadWorkbook(tc.data, "A", limit)
		require.Equal(t, tc.want, err, name)
	}
}
