package console

import (
	"net/http"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/export"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
)

// exportPlanPath is the only route whose body may exceed maxInput.
const exportPlanPath = "/api/plan/export"

// exportPlanInput is a destination's export, with what to record from it. Its field names match the CLI flags.
type exportPlanInput struct {
	Destination string `json:"destination"`
	Direction   string `json:"direction"`
	Export      string `json:"export"`
	export.Options

	Resolution      explain.Action `json:"resolution"`
	ResponseStatus  int            `json:"responseStatus"`
	WithoutResponse bool           `json:"withoutResponse"`
}

// previewExport previews the resolution of a destination's calls in doubt from its export.
func (c *Console) previewExport(w http.ResponseWriter, r *http.Request) error {
	var in exportPlanInput
	isForm, err := readInput(r, &in)
	if err != nil {
		return &inputError{err}
	}
	if isForm {
		in.Where = linesOf(in.Where)
		in.Field = linesOf(in.Field)
	}
	file, err := export.Parse([]byte(in.Export), in.Options)
	if err != nil {
		return err
	}
	s := bulk.Selection{
		Action: bulk.Resolve, Filter: inspect.Filter{Destination: in.Destination, Direction: in.Direction}, Export: file,
		Resolution: resolve.Request{Action: in.Resolution, Status: in.ResponseStatus, WithoutResponse: in.WithoutResponse},
	}
	plan, err := bulk.Preview(r.Context(), c.configFor(r), s, 0, nil)
	if err != nil {
		return err
	}
	if !isForm {
		return writeJSON(w, http.StatusOK, "application/json", plan)
	}
	table, err := c.newPlanTable(r.Context(), plan)
	if err != nil {
		return err
	}
	v := planView{Table: &table, Destination: in.Destination, Submit: "/api/operations", Back: destinationPath(in.Destination)}
	return c.render(w, r, http.StatusOK, "plan", layoutData{View: v})
}

// linesOf returns the nonempty lines of text areas.
func linesOf(texts []string) []string {
	return strings.FieldsFunc(strings.Join(texts, "\n"), func(r rune) bool { return r == '\r' || r == '\n' })
}

// exportView is the form that uploads a destination's export.
type exportView struct {
	Destination  string   `json:"destination"`
	Direction    string   `json:"direction"`
	Destinations []string `json:"-"`
}

func (c *Console) exportPage(r *http.Request) (v exportView, err error) {
	if err := readQuery(r, &v); err != nil {
		return v, err
	}
	_, v.Destinations, err = c.filterChoices(r)
	return v, err
}
