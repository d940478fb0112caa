package sheet

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/parse/pasted"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
	"github.com/ebbline/ebb/internal/wording"
)

// Answer is a row that an operator has returned.
type Answer struct {
	// Line is the row's number in a workbook, or the line on which it starts in a CSV file.
	Line int
	// Question is the ID of a [Question].
	Question string
	// AggregateID is the cell as it was returned. It is empty if the operator has removed the column.
	AggregateID string
	// Action is explain.Happened, explain.NotHappened or explain.Rejected, or "" for a blank answer.
	Action explain.Action
	// Response is JSON, or empty. Only an answer of explain.Happened has one.
	Response string
}

// Names reports whether the row may still be about the aggregate with the given ID. Only a CSV file has an apostrophe before
// a formula, and a spreadsheet may have dropped it. If it has dropped leading zeros, the operator may have looked up another aggregate.
func (a Answer) Names(aggregateID string) bool {
	trim := func(cell string) string { return pasted.TrimToEmpty(strings.TrimLeft(pasted.TrimToEmpty(cell), "' ")) }
	returned := trim(a.AggregateID)
	return a.AggregateID == "" || returned == trim(aggregateID) || returned == trim(spreadsheet.CSVText(aggregateID))
}

// Read reads a sheet that an operator has filled in. It is a workbook, or text with commas, semicolons or tabs between its cells.
// The rows and columns may be in any order, and only the columns question and answer are required.
//
// All errors wrap ErrInvalid. If some lines have mistakes, Read returns a [*MistakesError] together with the other rows,
// so that the caller can check those too.
func Read(r io.Reader) ([]Answer, error) {
	rows, err := readRows(r)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	if len(rows) == 0 {
		return nil, fmt.Errorf("%w: it is empty", ErrInvalid)
	}
	header, reasons := parseHeader(rows[0])
	if len(reasons) > 0 {
		return nil, &MistakesError{rows[0].mistakes(reasons)}
	}
	if len(rows) == 1 {
		return nil, fmt.Errorf("%w: it has no rows", ErrInvalid)
	}

	var answers []Answer
	var mistakes []Mistake
	for _, row := range rows[1:] {
		answer, reasons := parseRow(header, row)
		if len(reasons) > 0 {
			mistakes = append(mistakes, row.mistakes(reasons)...)
			continue
		}
		answers = append(answers, answer)
	}
	if len(mistakes) > 0 {
		return answers, &MistakesError{mistakes}
	}
	return answers, nil
}

// parseHeader returns the names of the columns in lowercase, and what is wrong with them. It refuses an unknown column, because
// what it says would be ignored. A spreadsheet may add columns without a name.
func parseHeader(r row) (header, reasons []string) {
	if r.malformed != nil {
		return nil, []string{r.malformed.Error()}
	}
	var unknown []string
	for _, cell := range r.cells {
		name := strings.ToLower(cell)
		switch {
		case name == "", name == whyBlankColumn:
		case !slices.Contains(columns, name):
			unknown = append(unknown, fmt.Sprintf("%.40q", cell))
		case slices.Contains(header, name):
			reasons = append(reasons, "it has two columns named "+name)
		}
		header = append(header, name)
	}
	if len(unknown) > 0 {
		reasons = append(reasons, fmt.Sprintf("it has the unknown %s %.400s; the first row must name the columns, which are %s",
			wording.Agree(len(unknown), "column", "columns"), wording.List(unknown), strings.Join(columns, ", ")))
	}
	for _, name := range []string{questionColumn, answerColumn} {
		if !slices.Contains(header, name) {
			reasons = append(reasons, "it lacks the column "+name)
		}
	}
	return header, slices.Compact(reasons)
}

// scientific matches what remains of a long ID that a spreadsheet has taken for a number, such as 9.0072E+15.
var scientific = regexp.MustCompile(`^\d+([.,]\d+)?[eE]\+\d+$`)

const roundedAdvice = "a spreadsheet has rounded it; start again with a new .xlsx sheet, and keep all IDs as text"

// parseRow returns a row's answer, and everything that is wrong with it.
func parseRow(header []string, r row) (answer Answer, reasons []string) {
	if r.malformed != nil {
		return Answer{}, []string{r.malformed.Error()}
	}
	cells := map[string]string{}
	for i, cell := range r.cells {
		if i < len(header) && header[i] != "" {
			cells[header[i]] = cell
		} else if cell != "" && len(reasons) == 0 {
			reasons = append(reasons, fmt.Sprintf("column %d has a value but no name", i+1))
		}
	}
	for _, name := range []string{aggregateIDColumn, eventIDColumn} {
		if scientific.MatchString(cells[name]) {
			reasons = append(reasons, fmt.Sprintf("%s is %.40s, so %s", name, cells[name], roundedAdvice))
		}
	}

	answer = Answer{
		Line:        r.line,
		Question:    cells[questionColumn],
		AggregateID: cells[aggregateIDColumn],
		Action:      explain.Action(strings.ToLower(cells[answerColumn])),
		Response:    cells[responseColumn],
	}
	if answer.Question == "" {
		reasons = append(reasons, "the question is missing")
	}
	if answer.Action != "" && answer.AggregateID == "" && slices.Contains(header, aggregateIDColumn) {
		reasons = append(reasons, "the aggregate_id is missing")
	}
	switch answer.Action {
	case explain.Happened:
	case explain.NotHappened, explain.Rejected, "":
		if answer.Response != "" {
			reasons = append(reasons, "there is a response, but the answer is not happened")
		}
	default:
		reasons = append(reasons, fmt.Sprintf("the answer is %.40q, but must be happened, not-happened, rejected or blank", cells[answerColumn]))
	}
	if answer.Response != "" {
		if err := checkResponse(answer.Response); err != nil {
			reasons = append(reasons, err.Error())
		}
	}
	return answer, reasons
}

// checkResponse returns an error unless a response is a JSON object or array without a rounded ID.
func checkResponse(response string) error {
	if err := resolve.CheckJSON(response); err != nil {
		return err
	}
	decoder := json.NewDecoder(strings.NewReader(response))
	decoder.UseNumber()
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if scientific.MatchString(fmt.Sprint(token)) {
			return fmt.Errorf("the response has the value %v, so %s", token, roundedAdvice)
		}
	}
}
