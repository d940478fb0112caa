//go:build browser

package browser

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/dom"
	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

// sheetFile is an answer sheet on disk, with one row.
type sheetFile struct {
	*tab
	path, questions string
}

func downloadSheet(b *tab) sheetFile {
	b.t.Helper()
	request, err := http.NewRequestWithContext(b.t.Context(), http.MethodGet, b.base+"/api/sheet?destination=payment", nil)
	require.NoError(b.t, err)
	response, err := http.DefaultClient.Do(request)
	require.NoError(b.t, err)
	defer response.Body.Close()
	questions, err := io.ReadAll(response.Body)
	require.NoError(b.t, err)
	return sheetFile{tab: b, path: filepath.Join(b.t.TempDir(), "sheet.csv"), questions: string(questions)}
}

// save writes the file with an answer and a response.
func (f sheetFile) save(answer, response string) {
	f.t.Helper()
	cells := fmt.Sprintf(`,%s,"%s"`, answer, strings.ReplaceAll(response, `"`, `""`))
	require.NoError(f.t, os.WriteFile(f.path, []byte(strings.Replace(f.questions, ",,\n", cells, 1)), 0o600))
}

// choose finds the field with a script, because chromedp loses track of the elements of a page that the browser has restored.
func (f sheetFile) choose() {
	f.t.Helper()
	find := runtime.EvaluateParams{Expression: `document.getElementById("sheet-file")`}
	field, err := chromedp.Call(f.timeoutContext(), runtime.Evaluate, find)
	require.NoError(f.t, err)
	command(f.tab, dom.SetFileInputFiles, dom.SetFileInputFilesParams{Files: []string{f.path}, ObjectID: field.Result.ObjectID})
}

// preview submits the form, and checks that the next page has a text.
func (f sheetFile) preview(want string) {
	f.t.Helper()
	f.click("[aria-label=Upload] .primary")
	f.waitText("main", want)
}

// returnToForm presses the browser's Back button.
func (f sheetFile) returnToForm() {
	f.t.Helper()
	f.back()
	f.until(`document.getElementById("sheet-file") !== null && document.readyState === "complete"`, "the form is back")
}

func TestConsole_PreviewsTheSheetAsItIsNow(t *testing.T) {
	t.Parallel()
	s, _, _ := loseSecondResponse(t)
	charge := func(id string) string { return fmt.Sprintf(`{"transaction":{"id":%q}}`, id) }
	for _, hasScripts := range []bool{true, false} {
		b := openTab(t, s.API())
		if !hasScripts {
			b.disableScripts()
		}
		b.expect(http.StatusBadRequest)
		file := downloadSheet(b)
		b.open("/operations/sheet")
		file.save("happened", charge("before-upload"))
		file.choose()
		file.save("happened", charge("changed-since-choice"))
		file.preview("changed-since-choice")
		if hasScripts {
			b.checkPage("sheet-preview")
			b.resize(phoneWidth, phoneHeight)
			b.until(`[...document.querySelectorAll(".sheet td")].every(cell => cell.getBoundingClientRect().right <= innerWidth)`,
				"every cell is on the screen")
			b.resize(desktopWidth, desktopHeight)
		}

		file.returnToForm()
		file.save("happened", charge("not-chosen-again"))
		file.preview("not-chosen-again")

		file.returnToForm()
		file.save("happened", charge("chosen-once-more"))
		file.choose()
		file.preview("chosen-once-more")

		file.returnToForm()
		file.save("hppnd", "ch_1")
		file.choose()
		file.preview(`the answer is "hppnd"`)
		b.waitText("main", "the response must be JSON")
		if hasScripts {
			b.checkPage("sheet-mistakes")
		}
		file.save("happened", charge("corrected"))
		file.choose()
		file.preview("corrected")
		file.returnToForm() // to the page with the mistakes, which was the response to an upload
		file.save("happened", charge("last"))
		file.choose()
		file.preview("last")
	}
}
