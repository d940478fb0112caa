package console

import (
	"bytes"
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
	"github.com/ebbline/ebb/internal/wording"
)

// maxExport is the maximum number of rows in an export.
const maxExport = 10_000

// exportInput is the query string of an export.
type exportInput struct {
	inspect.Filter
	// Selected limits the export to these aggregates, each as SOURCE/ID.
	Selected []string `json:"ids,omitempty"`
}

// export responds with the list, in the format of the path's extension. It fails rather than truncates,
// so a file is never partial.
func (c *Console) export(w http.ResponseWriter, r *http.Request) error {
	var in exportInput
	if err := readQuery(r, &in); err != nil {
		return err
	}
	filter := in.Filter
	if len(in.Selected) > 0 {
		filter.IDs = &inspect.IDList{Refs: in.Selected}
	}
	list, err := c.aggregates(r, inspect.ListFilter{Filter: filter, Limit: maxExport + 1})
	if err != nil {
		return err
	}
	listed, err := c.readScope(r.Context(), in.Source)
	if err != nil {
		return err
	}
	nouns := listed.Nouns()
	if len(list) > maxExport {
		return &inputError{fmt.Errorf("more than %s %s match; narrow the time range to export them", wording.Number(maxExport), nouns)}
	}
	table := spreadsheet.Table{
		Name: "Export",
		Columns: []string{
			"source", "aggregateId", "status", "customer", "amount", "currency", "createdAt", "updatedAt", "headline", "remainingEffects",
		},
		Numeric: []string{"amount"},
	}
	for _, s := range list {
		table.Rows = append(table.Rows, []string{
			s.Aggregate, s.ID, s.Status.Title(), s.Customer, s.Amount, s.Currency, wording.ISO(s.CreatedAt), wording.ISO(s.UpdatedAt),
			s.Headline.String(), strings.Join(s.RemainingEffects, " "),
		})
	}
	format := spreadsheet.Format(strings.TrimPrefix(path.Ext(r.URL.Path), "."))
	var b bytes.Buffer
	if err := table.Write(&b, format); err != nil {
		return err
	}
	writeDownload(w, strings.NewReplacer(", ", "-", " ", "-").Replace(nouns), format, b.Bytes())
	return nil
}

// writeDownload responds with a file for the browser to save. Its name has no extension.
func writeDownload(w http.ResponseWriter, name string, format spreadsheet.Format, file []byte) {
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name+"."+string(format)))
	write(w, http.StatusOK, format.MediaType(), file)
}

// Workbook returns the path of the export for a spreadsheet.
func (v listView) Workbook() string { return withQuery("/aggregates.xlsx", v.Values()) }
