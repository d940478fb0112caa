package docs

import (
	"bytes"
	"cmp"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/test/testkit"
)

const chargesHeader = "id,reference,created,amount,currency,status,decline_code\n"

// awkwardReport is a provider's report about orders 1041 and 1042, each of 50.00 EUR and sent between 09:00 and 09:01.
type awkwardReport struct {
	rows string
	// edits holds the old and new texts of the changes that a truthful operator makes to the guide's SQL.
	edits      []string
	otherCalls int
	// want has the answers for the two orders, with the responses. A blank answer is a dash.
	want string
}

func TestAnswerSheetGuide_AnswersOnlyWhatTheReportShows(t *testing.T) {
	t.Parallel()
	const paid = "ch_1,1041,2026-01-05 09:00Z,50.00,eur,paid,\n"
	const confirmed = `happened{"id": "ch_1"}`
	sole := []string{"false AS only", "true AS only"}
	with := func(edits ...string) []string { return append(edits, sole...) }
	refunds := with(
		"timestamptz '2026-01-05 08:00+00'", "NULL::timestamptz",
		"created timestamptz, amount numeric", "created timestamptz, amount text",
		"created, amount, upper", "created, nullif(amount, 'N/A')::numeric AS amount, upper",
	)
	for name, report := range map[string]awkwardReport{
		"clean":              {rows: paid + "ch_9,977,2026-01-05 08:30Z,9.00,eur,paid,\n", edits: sole, want: confirmed + " not-happened"},
		"pages that overlap": {rows: paid + paid, edits: with("912 AS", "1 AS"), want: confirmed + " not-happened"},
		"declined":           {rows: paid + "ch_2,1042,2026-01-05 09:00Z,50.00,eur,failed,\n", edits: sole, want: confirmed + " rejected"},
		"keys":               {rows: "ch_1,key-1041,2026-01-05 09:00Z,50,EUR,paid,\n", otherCalls: 1, want: confirmed + " not-happened"},

		"ends early":                         {rows: paid, edits: with("11:00+00", "09:00:30+00"), want: confirmed + " -"},
		"starts late":                        {rows: paid, edits: with("08:00+00", "09:00:30+00"), want: confirmed + " -"},
		"repeats one row, and drops another": {rows: paid + paid, edits: sole, want: confirmed + " -"},
		"cut off":                            {rows: paid, edits: with("912 AS", "2 AS"), want: confirmed + " -"},
		"declined, and ends early": {
			rows: "ch_1,1041,2026-01-05 09:00Z,50.00,eur,failed,\n", edits: with("11:00+00", "09:00:30+00"), want: "- -",
		},

		"reformatted reference":      {rows: paid + "ch_2,#1042,2026-01-05 09:00Z,50.00,eur,paid,\n", edits: sole, want: confirmed + " -"},
		"truncated to another order": {rows: paid + "ch_2,104,2026-01-05 09:00Z,50.00,eur,paid,\n", edits: sole, want: "- -"},
		"all references truncated":   {rows: "ch_1,104,2026-01-05 04:00Z,50.00,eur,paid,\n", edits: sole, want: "- -"},
		"no row matches":             {rows: "ch_9,977,2026-01-05 09:00Z,50.00,eur,paid,\n", edits: sole, want: "- -"},
		"references are known to be whole": {
			rows: paid + "ch_2,104,2026-01-05 09:00Z,50.00,eur,paid,\n", edits: with("false AS whole", "true AS whole"),
			want: confirmed + " not-happened",
		},
		"missing reference": {rows: paid + "ch_2,,2026-01-05 09:00Z,50.00,eur,paid,\n", edits: sole, want: confirmed + " -"},
		"fee that is accounted for": {
			rows: paid + "fee_1,,2026-01-05 09:00Z,1.00,eur,paid,\n", edits: with("0 AS unmatched", "1 AS unmatched"),
			want: confirmed + " not-happened",
		},

		"decline that is only a code": {rows: "ch_1,1041,2026-01-05 09:00Z,50.00,eur,paid,51\n", edits: sole, want: "- not-happened"},
		"charged twice":               {rows: paid + strings.Replace(paid, "ch_1", "ch_2", 1), edits: sole, want: "- not-happened"},
		"deposit":                     {rows: strings.Replace(paid, "50.00", "15.00", 1), edits: sole, want: "- not-happened"},
		"deposit of the same amount":  {rows: paid, want: "- not-happened"},
		"another call of the order":   {rows: paid, edits: sole, otherCalls: 1, want: "- not-happened"},
		"earlier charge":              {rows: strings.Replace(paid, "09:00Z", "08:10Z", 1), edits: sole, want: "- not-happened"},
		"other currency":              {rows: strings.Replace(paid, "eur", "usd", 1), edits: sole, want: "- not-happened"},

		"refunded N/A":   {rows: strings.Replace(paid, "50.00", "N/A", 1), edits: refunds, want: "- -"},
		"refunded 0.00":  {rows: strings.Replace(paid, "50.00", "0.00", 1), edits: refunds, want: "- -"},
		"partial refund": {rows: strings.Replace(paid, "50.00", "20.00", 1), edits: refunds, want: "- -"},
		"full refund":    {rows: paid, edits: refunds, want: confirmed + " -"},
	} {
		t.Run(name, func(t *testing.T) {
			answers, err := sheet.Read(report.followGuide(t))
			require.NoError(t, err)
			require.Len(t, answers, 2)
			byOrder := map[string]string{}
			for _, a := range answers {
				byOrder[a.AggregateID] = cmp.Or(string(a.Action), "-") + a.Response
			}
			require.Equal(t, report.want, byOrder["1041"]+" "+byOrder["1042"])
		})
	}
}

var (
	sqlBlock = regexp.MustCompile("(?s)```sql\n(.*?)```")
	// psqlStep matches statements up to a \copy command, and that command's table, direction and file.
	psqlStep = regexp.MustCompile(`(?s)(.*?)\\copy ([^\n]+) (FROM|TO) '(\S+)' CSV HEADER\n`)
)

// followGuide runs the guide's SQL as psql would, and returns the file with the answers.
func (r awkwardReport) followGuide(t *testing.T) *bytes.Buffer {
	t.Helper()
	page, err := os.ReadFile("../../docs/guides/answer-sheets.md")
	require.NoError(t, err)
	var script string
	for _, block := range sqlBlock.FindAllStringSubmatch(string(page), -1) {
		script += block[1]
	}
	for i := 0; i < len(r.edits); i += 2 {
		require.Equal(t, 1, strings.Count(script, r.edits[i]), r.edits[i])
		script = strings.Replace(script, r.edits[i], r.edits[i+1], 1)
	}
	script = strings.Replace(script, "912 AS", strconv.Itoa(strings.Count(r.rows, "\n"))+" AS", 1)

	files := map[string]*bytes.Buffer{"sheet.csv": {}, "charges.csv": bytes.NewBufferString(chargesHeader + r.rows), "answers.csv": {}}
	var questions []sheet.Question
	sent := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	for _, order := range []string{"1041", "1042"} {
		questions = append(questions, sheet.Question{
			ID: "q" + order, AggregateID: order, Key: "key-" + order, Amount: "50.00", Currency: "EUR",
			SentFrom: sent, SentUntil: sent.Add(time.Minute), OtherCalls: r.otherCalls,
		})
	}
	require.NoError(t, sheet.Write(files["sheet.csv"], questions))

	conn, err := pgconn.Connect(t.Context(), testkit.DB(t))
	require.NoError(t, err)
	defer conn.Close(t.Context())
	script = "CREATE TABLE orders AS SELECT unnest('{104,977,1041,1042}'::bigint[]) AS id;\n" + script
	for _, step := range psqlStep.FindAllStringSubmatch(script, -1) {
		require.NoError(t, conn.Exec(t.Context(), step[1]).Close())
		if step[3] == "FROM" {
			_, err = conn.CopyFrom(t.Context(), files[step[4]], "COPY "+step[2]+" FROM STDIN CSV HEADER")
		} else {
			_, err = conn.CopyTo(t.Context(), files[step[4]], "COPY "+step[2]+" TO STDOUT CSV HEADER")
		}
		require.NoError(t, err)
	}
	return files["answers.csv"]
}
