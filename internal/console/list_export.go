package console

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"net/http"
	"strings"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// maxExport is the maximum number of rows in a CSV file.
const maxExport = 10_000

// exportInput is the query string of an export.
type exportInput struct {
	inspect.Filter
	// Selected limits the export to these aggregates, each as SOURCE/ID.
	Selected []string `json:"ids,omitempty"`
}

// export responds with the list as CSV. It fails rather than truncates, so a file is never partial.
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
	rows := [][]string{
		{"source", "aggregateId", "status", "customer", "amount", "currency", "createdAt", "updatedAt", "headline", "remainingEffects"},
	}
	for _, s := range list {
		rows = append(rows, []string{
			wording.CSVText(s.Aggregate), wording.CSVText(s.ID), s.Status.Title(), wording.CSVText(s.Customer),
			s.Amount, wording.CSVText(s.Currency), wording.ISO(s.CreatedAt), wording.ISO(s.UpdatedAt),
			wording.CSVText(s.Headline.String()), wording.CSVText(strings.Join(s.RemainingEffects, " ")),
		})
	}
	var b bytes.Buffer
	if err := csv.NewWriter(&b).WriteAll(rows); err != nil {
		return err
	}
	name := strings.NewReplacer(", ", "-", " ", "-").Replace(nouns) + ".csv"
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name))
	write(w, http.StatusOK, "text/csv; charset=utf-8", b.Bytes())
	return nil
}
