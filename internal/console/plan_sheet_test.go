package console_test

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"io"
	"mime/multipart"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
)

func TestPlan_AnswersWithSheet(t *testing.T) {
	t.Parallel()
	b := setup(t)
	for range 2 {
		b.parked("timeout")
	}
	b.exec("UPDATE ebb.steps SET doubt = 'attempt', sent_until = now() WHERE state = 'PARKED'")
	require.Contains(t, b.get("/operations/sheet?destination=inventory&direction=do").text, "<option selected>inventory")
	require.Equal(t, 400, b.get("/api/sheet?direction=do").status)
	questions := b.get("/api/sheet?destination=inventory&direction=do").text
	require.Equal(t, 2, strings.Count(questions, ",,\n"), questions)

	// The sheet is larger than any other request may be.
	filled := strings.Replace(questions, ",,\n", ",happened,\r\n", 1) + strings.Repeat(sheet.QuestionID("stale")+",,,,,,,,,,,\n", 9000)
	page := b.post("/api/plan/sheet", url.Values{"sheet": {filled}, "withoutResponse": {"true"}, "responseStatus": {""}})
	require.Contains(t, page.text, "Record 1 answer (1 happened, 0 rejected, 0 to send if still needed), and leave 1 in doubt")
	require.Contains(t, page.text, "no longer open: 9,000")
	require.Contains(t, page.text, ">Record answers for 1 booking worth")
	require.Contains(t, page.text, "Stays in doubt: its answer is blank")
	require.Contains(t, page.text, "and 1 left in doubt")
	require.NotRegexp(t, "Resolve|[Ss]kipped", page.text)
	require.Equal(t, 303, b.post("/api/operations", url.Values{"plan": {planIn(t, page.text)}, "reason": {"see the report"}}).status)

	question := regexp.MustCompile(`(?m)^q[0-9a-f]+,`).FindAllString(questions, -1)
	fromQuery := "question,answer,why_blank\n" + question[0] + "rejected,\n" + question[1] + ",the amount or currency differs\n"
	page = b.post("/api/plan/sheet", url.Values{"sheet": {fromQuery}})
	require.Contains(t, page.text, "1 rejected, 0 to send if still needed), and leave 1")

	body, err := json.Marshal(map[string]string{"sheet": strings.ReplaceAll(questions, ",,\n", ",rejected,\n")})
	require.NoError(t, err)
	require.Contains(t, b.sendAs(signin.Operator, "POST", "/api/plan/sheet", string(body)).text, `"items":2`)
	require.Equal(t, 400, b.sendAs(signin.Operator, "POST", "/api/plan/sheet", `{"sheet":"Charge ID,Order\n"}`).status)
}

// uploadSheet submits the sheet's form as a browser does. file is empty if none is chosen.
func (b fixture) uploadSheet(file, pasted string) response {
	b.Helper()
	var body strings.Builder
	form := multipart.NewWriter(&body)
	name := ""
	if file != "" {
		name = "sheet.csv"
	}
	part, err := form.CreateFormFile("file", name)
	require.NoError(b.T, err)
	_, err = io.WriteString(part, file)
	require.NoError(b.T, errors.Join(err, form.WriteField("sheet", pasted), form.WriteField("responseStatus", ""), form.Close()))

	r := httptest.NewRequestWithContext(signin.WithUser(b.T.Context(), signin.User{Name: "ada", Role: signin.Admin}),
		"POST", "/api/plan/sheet", strings.NewReader(body.String()))
	r.Header.Set("Content-Type", form.FormDataContentType())
	w := httptest.NewRecorder()
	b.console.ServeHTTP(w, r)
	return response{status: w.Code, header: w.Header(), text: w.Body.String()}
}

func TestPlan_ReadsUploadedSheetAsSaved(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	b.exec("UPDATE ebb.steps SET doubt = 'attempt', sent_until = now() WHERE state = 'PARKED'")
	filled := strings.Replace(b.get("/api/sheet?destination=inventory&direction=do").text, ",,\n", ",rejected,\r\n", 1)
	unicodeText, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(filled)
	require.NoError(t, err)
	for _, page := range []response{b.uploadSheet("\ufeff"+filled, ""), b.uploadSheet(unicodeText, ""), b.uploadSheet("", filled)} {
		require.Contains(t, page.text, "Record 1 answer (0 happened, 1 rejected")
	}

	for want, page := range map[string]response{
		"line 3 is not UTF-8":            b.uploadSheet(filled+"Caf\xe9", ""),
		"both a file and a pasted sheet": b.uploadSheet(filled, filled),
		"the file with your answers":     b.uploadSheet("", ""),
	} {
		require.Equal(t, 400, page.status)
		require.Contains(t, page.text, "</html>")
		require.Contains(t, page.text, want)
	}
}

// setupInDoubt leaves n calls in doubt, and returns the IDs of their questions.
func setupInDoubt(t *testing.T, n int) (fixture, []string) {
	t.Helper()
	b := setup(t)
	for range n {
		b.parked("timeout")
	}
	b.exec("UPDATE ebb.steps SET doubt = 'attempt', sent_until = now() WHERE state = 'PARKED'")
	return b, regexp.MustCompile(`(?m)^q[0-9a-f]+`).FindAllString(b.get("/api/sheet?destination=inventory").text, -1)
}

func TestPlan_ListsEveryRowOfASheet(t *testing.T) {
	t.Parallel()
	b, questions := setupInDoubt(t, 30)
	file := "question,answer\n"
	for _, question := range questions[:28] {
		file += question + ",\n"
	}
	page := b.uploadSheet(file+questions[28]+",rejected\n"+questions[29]+"x,rejected\n", "").text
	require.Regexp(t, `(?s)>31</th>.*Mistake: the question .* is unknown.*>30</th>.*<td>rejected</td>.*>2</th>.*>29</th>.*>None</th>`, page)
	require.Equal(t, 28, strings.Count(page, "its answer is blank"))
	require.NotContains(t, page, "no longer open")
}

func TestPlan_NamesEveryMistakeOfASheet(t *testing.T) {
	t.Parallel()
	b, questions := setupInDoubt(t, 3)
	file := "question,answer\nq1,rejected\n" + questions[0] + ",yes\n" + questions[1] + ",rejected\n" + questions[2] + "\n"
	page := b.uploadSheet(file+strings.Repeat(questions[0]+",no\n", 100), "")
	require.Equal(t, 400, page.status)
	require.Regexp(t, `(?si)line 2: .*unknown.*line 3: the answer.*line 5: it has 1 cell.*line 105: the answer`, page.text)
	require.NotRegexp(t, "(?i)line 4:", page.text)
}

func TestSheet_IsAWorkbookOnRequest(t *testing.T) {
	t.Parallel()
	b, _ := setupInDoubt(t, 1)
	require.Equal(t, 400, b.get("/api/sheet?destination=inventory&format=pdf").status)
	workbook := b.get("/api/sheet?destination=inventory&format=xlsx")
	require.Equal(t, `attachment; filename="inventory-do.xlsx"`, workbook.header.Get("Content-Disposition"))
	require.Contains(t, b.uploadSheet(workbook.text, "").text, "Stays in doubt: its answer is blank")
}

func TestExport_WorkbookHasTheCellsOfTheCSVFile(t *testing.T) {
	t.Parallel()
	b, _ := setupInDoubt(t, 2)
	require.Contains(t, b.get("/aggregates").text, `href="/aggregates.xlsx"`)
	want, err := csv.NewReader(strings.NewReader(b.get("/aggregates.csv").text)).ReadAll()
	require.NoError(t, err)
	rows, err := spreadsheet.ReadWorkbook([]byte(b.get("/aggregates.xlsx").text), "Export", 1<<20)
	require.NoError(t, err)
	require.Len(t, rows, 3)
	for i, row := range rows {
		require.Equal(t, strings.TrimRight(strings.Join(want[i], "|"), "|"), strings.Join(row.Cells, "|"))
	}
}

func TestSheetPage_NamesTheRoleBeforeTheDownload(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.Regexp(t, "(?s)needs the admin role.*1. Download", b.get("/operations/sheet").text)
	page := b.sendAs(signin.Operator, "GET", "/operations/sheet", "").text
	require.Regexp(t, "(?s)needs the admin role.*an admin must upload it again.*1. Download", page)
}
