package sheet

import (
	"bytes"
	"encoding/csv"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding/unicode"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
)

func TestWrite_HasNoFormulas(t *testing.T) {
	t.Parallel()
	for _, id := range []string{"=1+1", "+1", "-1", "@SUM(A1)", " =1", "a;=1", "a\t=1", "a\n=1"} {
		var text strings.Builder
		questions := []Question{{ID: "q1", AggregateID: id, EventID: id, Currency: id, Needs: []string{id}}}
		require.NoError(t, Write(&text, questions, spreadsheet.CSV))
		rows, err := csv.NewReader(strings.NewReader(text.String())).ReadAll()
		require.NoError(t, err)
		for _, cell := range rows[1] {
			require.NotRegexp(t, `(^|[;\t\n]) *[=+\-@]`, cell)
		}

		answers, err := Read(strings.NewReader(text.String()))
		require.NoError(t, err)
		require.True(t, answers[0].Names(id), "%q", id)
	}
}

func TestRead_AcceptsWhatSpreadsheetsSave(t *testing.T) {
	t.Parallel()
	want := []Answer{{Question: "q1", Action: explain.Happened, Response: `{"id":9007199254740993}`}, {Question: "q2"}}
	unicodeText, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(
		"question\tanswer\tresponse\r\nq1\thappened\t\"{\"\"id\"\":9007199254740993}\"\r\nq2\t\t\r\n")
	require.NoError(t, err)
	for name, text := range map[string]string{
		"byte order mark": "\ufeff\"question\",answer,response\r\nq1,Happened,\"{\"\"id\"\":9007199254740993}\"\r\nq2,,\r\n",
		"semicolons":      "question;amount;answer;response\nq1;12,5;happened ;\"{\"\"id\"\":9007199254740993}\"\nq2;7;;",
		"tabs":            "response\tanswer\tsent_from\tquestion\n\"{\"\"id\"\":9007199254740993}\"\thappened\t1/3/27 5:00\tq1\n\t\t\tq2\n",
		"invisible marks": "question,answer,response\n\u200bq1,happened\u200e,\"{\"\"id\"\":9007199254740993}\"\nq2,\u200b,\n\u200b, ,\n",
		"capitals":        "Question,ANSWER,Response\nq1,happened,\"{\"\"id\"\":9007199254740993}\"\nq2,,\n",
		"CR":              "question,answer,response\rq1,happened,\"{\"\"id\"\":9007199254740993}\"\rq2,,\r",
		"blank first row": "\nquestion;answer;response\nq1;happened;\"{\"\"id\"\":9007199254740993}\"\nq2;;\n",
		"copied cells":    "question\tanswer\tresponse\nq1\thappened\t{\"id\":9007199254740993}\nq2\t\t\n",
		"Unicode text":    unicodeText,
		"empty cells":     "question,answer,response,,\n,,,,\nq1,happened,\"{\"\"id\"\":9007199254740993}\",,\n\nq2,,,,\n,,,,\n",
	} {
		answers, err := Read(strings.NewReader(text))
		require.NoError(t, err, name)
		for i := range answers {
			answers[i].Line = 0
		}
		require.Equal(t, want, answers, name)
	}
}

func TestRead_RefusesWhatItWouldHaveToGuess(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                          "it is empty",
		"Charge ID,Order\nch_1,1\n": `unknown columns "Charge ID" and "Order"`,
		"question,answer,note\n":    `unknown column "note"`,
		"question,answer,answer\n":  "two columns named answer",
		"question,answer,Answer\n":  "two columns named answer",
		"question,answer\n":         "it has no rows",
		"question,response\n":       "lacks the column answer",
		"question,answer,\nq1,happened,not sure\n":              "column 3 has a value but no name",
		"question,answer\nq1,happened\nq2,#N/A\n":               `line 3: the answer is "#N/A"`,
		"question\tanswer\tresponse\nq1\thappened\t\"{\nq2\t\t": "must be JSON",
		"question,answer\nq1,not-happ":                          `the answer is "not-happ"`,
		"question,aggregate_id,answer\nq1,,rejected\n":          "the aggregate_id is missing",
		"question,answer\n,happened\n":                          "the question is missing",
		"question,answer,response\nq1,not-happened":             "it has 2 cells, but the first row has 3",
		"question,answer,response\nq1,rejected,{}\n":            "the answer is not happened",
		"question,answer,response\nq1,,{}\n":                    "the answer is not happened",
		"question,answer,response\nq1,happened,81\n":            "must be JSON",
		"question,answer,response\nq1,happened,{\n":             "must be JSON",
		"question,answer,response\nq1,happened,{“a”:1}":         "invalid character '“'",
		"question,aggregate_id,answer\nq1,\xe9,\n":              "not UTF-8",

		"question,aggregate_id,answer\nq1,9.0072E+15,not-happened\n":               "aggregate_id is 9.0072E+15",
		"question;event_id;answer\nq1;9,0072E+15;not-happened\n":                   "event_id is 9,0072E+15",
		"question,answer,response\nq1,happened,[9.0072E+15]\n":                     "has the value 9.0072E+15",
		"question,answer,response\nq1,happened,\"{\"\"id\"\":\"\"1e+21\"\"}\"\n":   "has the value 1e+21",
		"question,answer\n" + strings.Repeat("q1,\n", MaxRows+1):                   "more than 10,000 rows",
		"question,answer\nq1," + strings.Repeat(" ", 2*maxRowBytes) + "rejected\n": "a row exceeds",
	} {
		_, err := Read(strings.NewReader(text))
		require.ErrorIs(t, err, ErrInvalid, want)
		require.ErrorContains(t, err, want)
	}
}

func TestRead_NamesEveryMistake(t *testing.T) {
	t.Parallel()
	answers, err := Read(strings.NewReader(`question,answer,response
q1,hppnd,"{
}"
q2,happened,{"id":1}
q3,rejected,

,yes,
q5,happened
q6,happened,ch_1
`))
	require.Equal(t, []Answer{{Line: 5, Question: "q3", Action: explain.Rejected}}, answers)
	refusal, ok := errors.AsType[*MistakesError](err)
	require.True(t, ok, err)
	var lines []int
	for _, mistake := range refusal.Mistakes {
		lines = append(lines, mistake.Line)
	}
	require.Equal(t, []int{2, 4, 7, 7, 8, 9}, lines)
	require.Len(t, strings.Split(err.Error(), "\n"), 1+len(lines))
}

func TestRead_AcceptsItsOwnWorkbook(t *testing.T) {
	t.Parallel()
	ids := []string{"00123", "1E5", "12345678901234567890", "=1+1", "a;=1", "1/2", "TRUE", "Zoë 李"}
	var questions []Question
	for _, id := range ids {
		questions = append(questions, Question{ID: QuestionID(id), AggregateID: id, EventID: id, Amount: "12.50", Currency: "EUR"})
	}
	var file bytes.Buffer
	require.NoError(t, Write(&file, questions, spreadsheet.XLSX))
	answers, err := Read(&file)
	require.NoError(t, err)
	require.Len(t, answers, len(ids))
	for i, id := range ids {
		require.Equal(t, Answer{Line: i + 2, Question: QuestionID(id), AggregateID: id}, answers[i])
		require.True(t, answers[i].Names(id), id)
	}
}

// The file is a sheet from Write with answers, as LibreOffice Calc has saved it. A worksheet with a report precedes the answers.
// The response of line 3 is a formula that reads the report, and line 4 is empty.
func TestRead_AcceptsWorkbookFromLibreOffice(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("testdata/libreoffice.xlsx")
	require.NoError(t, err)
	answers, err := Read(bytes.NewReader(file))
	require.NoError(t, err)
	want := []Answer{
		{Line: 2, AggregateID: "00123", Action: explain.Happened, Response: `{"id": "007"}`},
		{Line: 3, AggregateID: "1E5", Action: explain.Happened, Response: `{"id": "ch_81"}`},
		{Line: 5, AggregateID: "12345678901234567890", Action: explain.Rejected},
		{Line: 6, AggregateID: "=1+1", Action: explain.NotHappened},
		{Line: 7, AggregateID: "1/2"},
		{Line: 8, AggregateID: "TRUE"},
		{Line: 9, AggregateID: "Zoë 李"},
	}
	for i, answer := range answers {
		require.True(t, IsQuestionID(answer.Question), answer.Question)
		answers[i].Question = ""
	}
	require.Equal(t, want, answers)
}

func TestIsQuestionID_NoticesTypos(t *testing.T) {
	t.Parallel()
	id := QuestionID("order", 1)
	require.True(t, IsQuestionID(id))
	for i := range len(id) {
		require.False(t, IsQuestionID(id[:i]))
		require.False(t, IsQuestionID(id[:i]+id[i+1:]))
		for _, digit := range "0123456789abcdef" {
			typed := id[:i] + string(digit) + id[i+1:]
			require.Equal(t, typed == id, IsQuestionID(typed), typed)
		}
	}
}

func TestAnswer_NamesOnlyItsAggregate(t *testing.T) {
	t.Parallel()
	require.True(t, Answer{}.Names("42"))
	require.True(t, Answer{AggregateID: "'0042"}.Names("0042"))
	require.False(t, Answer{AggregateID: "42"}.Names("0042"))
	require.True(t, Answer{AggregateID: "-42"}.Names("-42"))
	require.False(t, Answer{AggregateID: "420"}.Names("42"))
	require.False(t, Answer{AggregateID: "9007199254740990"}.Names("9007199254740993"))
}
