package console

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
)

// sheetPlanPath is the only route whose body may exceed maxInput, or have a file.
const sheetPlanPath = "/api/plan/sheet"

// sheetView is the page that downloads an answer sheet, and uploads it again.
type sheetView struct {
	Destination  string   `json:"destination"`
	Direction    string   `json:"direction"`
	Destinations []string `json:"-"`
}

func (c *Console) sheetPage(r *http.Request) (v sheetView, err error) {
	if err := readQuery(r, &v); err != nil {
		return v, err
	}
	_, v.Destinations, err = c.filterChoices(r)
	return v, err
}

// downloadSheet responds with the answer sheet for a destination's calls in doubt.
func (c *Console) downloadSheet(w http.ResponseWriter, r *http.Request) error {
	var in struct {
		Destination string             `json:"destination"`
		Direction   string             `json:"direction"`
		Since       time.Time          `json:"since"`
		Until       time.Time          `json:"until"`
		Format      spreadsheet.Format `json:"format"`
	}
	if err := readQuery(r, &in); err != nil {
		return err
	}
	format := cmp.Or(in.Format, spreadsheet.CSV)
	if format != spreadsheet.CSV && format != spreadsheet.XLSX {
		return invalidField("format", "choose one of the formats", errors.New("format must be csv or xlsx"))
	}
	filter := inspect.Filter{Destination: in.Destination, Direction: in.Direction, Since: in.Since, Until: in.Until}
	questions, err := bulk.Questions(r.Context(), c.configFor(r), filter)
	if err != nil {
		return err
	}
	var b bytes.Buffer
	if err := sheet.Write(&b, questions, format); err != nil {
		return err
	}
	writeDownload(w, filter.Destination+"-"+cmp.Or(filter.Direction, "do"), format, b.Bytes())
	return nil
}

// sheetInput is an answer sheet that an operator has filled in. The names of its options match the CLI flags.
type sheetInput struct {
	Sheet           string `json:"sheet"`
	ResponseStatus  int    `json:"responseStatus"`
	WithoutResponse bool   `json:"withoutResponse"`
}

// sheetFileField is the field of the form that uploads a sheet. The server decodes the file, because a browser would
// silently replace what is not UTF-8.
const sheetFileField = "file"

// readSheet reads the file that a request uploads, or else the text of its sheet.
func readSheet(r *http.Request, text string) (*bulk.Sheet, error) {
	file, _, err := r.FormFile(sheetFileField)
	if errors.Is(err, http.ErrMissingFile) && strings.TrimSpace(text) == "" {
		return nil, invalidField(sheetFileField, "choose the file with your answers, or paste them", errors.New("the sheet is missing"))
	}
	if errors.Is(err, http.ErrMissingFile) || errors.Is(err, http.ErrNotMultipart) {
		return bulk.ReadSheet(strings.NewReader(text))
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if strings.TrimSpace(text) != "" {
		return nil, &inputError{errors.New("the form has both a file and a pasted sheet; remove one of them")}
	}
	return bulk.ReadSheet(file)
}

// previewSheet previews the answers of a sheet.
func (c *Console) previewSheet(w http.ResponseWriter, r *http.Request) error {
	if r.MultipartForm == nil {
		return c.writeSheetPreview(w, r)
	}
	// After Back, Chrome revives the form with its file as it was, and shows its own error page if the file has changed.
	// It loads the form again only if a cookie has changed, so this one has a new value each time. Nothing reads it.
	http.SetCookie(w, &http.Cookie{Name: "ebb-upload", Value: rand.Text(), Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
	err := c.writeSheetPreview(w, r)
	if err != nil && r.PostForm.Get("sheet") == "" {
		// Back can return to the refused form only if it is stored. It then names the mistakes, but has no pasted responses.
		w.Header().Set("Cache-Control", "private, no-cache")
	}
	return err
}

func (c *Console) writeSheetPreview(w http.ResponseWriter, r *http.Request) error {
	r.PostForm.Del(sheetFileField) // a browser sends it as an empty text if no file is chosen
	var in sheetInput
	isForm, err := readInput(r, &in)
	if err != nil {
		return &inputError{err}
	}
	filled, err := readSheet(r, in.Sheet)
	if err != nil {
		return err
	}
	filled.Status = in.ResponseStatus
	filled.WithoutResponse = in.WithoutResponse
	plan, err := bulk.Preview(r.Context(), c.configFor(r), bulk.Selection{Action: bulk.Resolve, Sheet: filled}, 0, nil)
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
	v := sheetPlanView{planView: planView{Table: &table, IsSheet: true, Submit: "/api/operations", Back: "/operations/sheet"}}
	v.SheetRows, err = c.sheetRows(r.Context(), &table)
	if err != nil {
		return err
	}
	return c.render(w, r, http.StatusOK, "plan", layoutData{View: v})
}
