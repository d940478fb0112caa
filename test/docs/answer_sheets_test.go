package docs

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
	"github.com/ebbline/ebb/test/testkit"
)

// Rows of a provider's report.
const (
	chargesHeader = "id,reference,created,amount,currency,status,decline_code\n"
	paid          = "ch_1,1041,2026-01-05 09:00Z,50.00,eur,paid,\n"
	declined      = "ch_2,1042,2026-01-05 09:00Z,50.00,eur,failed,\n"
	// earlier shows that the report reaches back far enough. It precedes the rows of a report, unless that is capped.
	earlier = "ch_0,900,2026-01-05 08:05Z,1.00,eur,failed,\n"
	// completed is the call that the script's example has looked up in Ebb. It also shows that the report has caught up.
	completed = "ch_9,977,2026-01-05 09:30Z,9.00,eur,paid,\n"
)

const confirmed = `happened{"id": "ch_1"}`

// awkwardReport is a provider's report about orders 1041 and 1042, each of 50.00 EUR and sent between 09:00 and 09:01.
type awkwardReport struct {
	rows string
	// edits holds the old and new texts of the changes that a truthful operator makes to the script.
	edits []string
	// shared is set if other callers use the provider's account.
	shared bool
	// capped omits the row earlier, and filtered is set if the report omits a payment method.
	capped, filtered bool
	// knownTime is the time that Ebb has for the completed call. By default, it agrees with the report.
	knownTime string
	// change modifies each question of the sheet.
	change func(*sheet.Question)
	// want has the answers for the two orders, with the responses. A blank answer is a dash.
	want string
	// why is a part of the reason for the last blank answer.
	why string
}

func TestAnswerSheetScript_RequiresACompleteReport(t *testing.T) {
	t.Parallel()
	const rows = paid + completed
	const first = confirmed + " -"
	const both = confirmed + " not-happened"
	early := strings.Replace(completed, "09:30Z", "08:30Z", 1)
	endsEarly := []string{"11:00+00", "09:00:30+00"}
	checkReports(t, map[string]awkwardReport{
		"clean":              {rows: rows, want: both},
		"pages that overlap": {rows: rows + paid, edits: []string{"912 AS", "3 AS"}, want: both},
		"declined":           {rows: rows + declined, want: confirmed + " rejected"},

		"ends early":                         {rows: rows, edits: endsEarly, want: first, why: "period"},
		"starts late":                        {rows: rows, edits: []string{"08:00+00", "09:00:30+00"}, want: first, why: "period"},
		"declined, and ends early":           {rows: rows + declined, edits: endsEarly, want: first, why: "period"},
		"repeats one row, and drops another": {rows: rows + paid, want: first, why: "report_rows"},
		"cut off":                            {rows: rows, edits: []string{"912 AS", "4 AS"}, want: first, why: "report_rows"},
		"length unknown":                     {rows: rows, edits: []string{"912 AS", "NULL::int AS"}, want: first, why: "report_rows"},
		"no row matches":                     {rows: completed, want: "- -", why: "wrong report"},
		"another service's table": {
			rows: rows, edits: []string{"FROM orders;", "FROM orders WHERE id <> 1042;"}, want: first, why: "your table",
		},

		"has only the newest rows":                 {rows: rows, capped: true, want: first, why: "no earlier row"},
		"omits a payment method":                   {rows: rows, filtered: true, want: first, why: "payment method"},
		"lags, and is read in the wrong time zone": {rows: rows, knownTime: "2026-01-05 08:30Z", want: "- -", why: "time zone"},

		"lists refunds sooner": {
			rows: paid + early + "re_1,977,2026-01-05 10:00Z,-9.00,eur,paid,\n", want: first, why: "no later success",
		},
		"lags silently":      {rows: paid + early, want: first, why: "no later success"},
		"declined, and lags": {rows: paid + early + declined, want: first, why: "no later success"},
		"later only by a fast clock": {
			rows: paid + strings.Replace(completed, "09:30Z", "09:03Z", 1), want: first, why: "no later success",
		},
		"lists declines sooner": {
			rows: paid + early + "ch_8,977,2026-01-05 10:00Z,9.00,eur,failed,\n", want: first, why: "no later success",
		},
		"lists card checks sooner": {
			rows: paid + early + "ch_8,977,2026-01-05 10:00Z,0.00,eur,paid,\n", want: first, why: "no later success",
		},
		"lists a row without an amount sooner": {
			rows: paid + early + "ch_8,977,2026-01-05 10:00Z,,eur,paid,\n", want: first, why: "no later success",
		},
		"lists scheduled payments": {
			rows: paid + early + "ch_8,977,2026-02-05 10:00Z,9.00,eur,paid,\n", want: first, why: "no later success",
		},
		"lists another shop sooner": {
			rows: paid + early + "ch_8,POS-77,2026-01-05 10:00Z,9.00,eur,paid,\n", edits: []string{"0 AS unmatched", "1 AS unmatched"},
			want: first, why: "no later success",
		},
		"lists fees sooner": {
			rows: paid + early + "fee_1,,2026-01-05 10:00Z,1.00,eur,paid,\n", edits: []string{"0 AS unmatched", "1 AS unmatched"},
			want: first, why: "no later success",
		},
	})
}

func TestAnswerSheetScript_ComparesCurrencies(t *testing.T) {
	t.Parallel()
	const rows = paid + completed
	const laterDollars = "ch_8,977,2026-01-05 10:00Z,9.00,usd,paid,\n"
	const laterWithoutCurrency = "ch_8,977,2026-01-05 10:00Z,9.00,,paid,\n"
	secondIn := func(currency string) func(*sheet.Question) {
		return func(q *sheet.Question) {
			if q.AggregateID == "1042" {
				q.Currency = currency
			}
		}
	}
	checkReports(t, map[string]awkwardReport{
		"one currency only": {rows: rows, change: secondIn("USD"), want: confirmed + " -", why: "no later success in this currency"},
		"one currency lags": {
			rows: rows + strings.Replace(laterDollars, "10:00Z", "08:30Z", 1), change: secondIn("USD"),
			want: confirmed + " -", why: "no later success in this currency",
		},
		"both currencies":  {rows: rows + laterDollars, change: secondIn("USD"), want: confirmed + " not-happened"},
		"lowercase sheet":  {rows: rows + laterDollars, change: secondIn("usd"), want: confirmed + " not-happened"},
		"call without one": {rows: rows + laterWithoutCurrency, change: secondIn(""), want: confirmed + " -", why: "has no currency"},
		"other currency":   {rows: strings.Replace(rows, "eur", "usd", 1), want: "- not-happened", why: "currency differs"},
		"lowercase sheet, uppercase report": {
			rows: strings.ReplaceAll(rows, "eur", "EUR"), change: func(q *sheet.Question) { q.Currency = "eur" }, want: confirmed + " not-happened",
		},
		"calls that move no money": {
			rows: "ch_1,1041,2026-01-05 09:00Z,,,paid,\nch_9,977,2026-01-05 09:30Z,,,paid,\n", change: secondIn(""),
			edits: []string{
				"WHEN (r.amount", "-- WHEN (r.amount",
				"ANALYZE", "UPDATE sheet SET currency = 'NONE'; UPDATE report SET currency = 'NONE'; ANALYZE",
			},
			want: confirmed + " not-happened",
		},
	})
}

func TestAnswerSheetScript_ChecksTheIDColumn(t *testing.T) {
	t.Parallel()
	// In a balance report, id is that of the balance transaction. Here, the charge's ID takes the place of decline_code.
	const balance = "txn_1,1041,2026-01-05 09:00Z,50.00,eur,paid,ch_1\ntxn_3,977,2026-01-05 09:30Z,9.00,eur,paid,ch_9\n"
	columns := []string{"decline_code text", "source text", " AND decline_code IS NULL", ""}
	checkReports(t, map[string]awkwardReport{
		"balance report": {rows: balance, edits: columns, want: "- -", why: "check the ID column"},
		"balance report, with the charge's column": {
			rows: balance, edits: slices.Concat(columns, []string{"('id', id)", "('id', source)"}), want: confirmed + " not-happened",
		},
		"balance report, and nothing reads the response": {
			rows: balance, edits: columns, change: func(q *sheet.Question) { q.Needs = nil }, want: "happened not-happened",
		},
		"example is left unchanged": {rows: paid + strings.Replace(completed, "ch_9", "ch_7", 1), want: "- -", why: "check the ID column"},
		"ID belongs to another row": {
			rows: strings.Replace(paid, "ch_1", "ch_9", 1) + strings.Replace(completed, "ch_9", "ch_7", 1), want: "- -", why: "check the ID column",
		},
		"blank ID":       {rows: strings.Replace(paid, "ch_1", `""`, 1) + completed, want: "- not-happened", why: "placeholder"},
		"placeholder ID": {rows: strings.Replace(paid, "ch_1", "N/A", 1) + completed, want: "- not-happened", why: "placeholder"},
		"whole response is pasted": {
			rows: paid + completed, edits: []string{`{"id": "ch_9"}`, `{"id": "ch_9", "paid": true}`}, want: confirmed + " not-happened",
		},
	})
}

func TestAnswerSheetScript_MatchesRowsToCalls(t *testing.T) {
	t.Parallel()
	const rows = paid + completed
	const first = confirmed + " -"
	const second = "- not-happened"
	const both = confirmed + " not-happened"
	changed := func(before, after string) string { return strings.Replace(rows, before, after, 1) }
	paidAs := func(reference string) string { return "ch_2," + reference + ",2026-01-05 09:00Z,50.00,eur,paid,\n" }
	oneUnmatched := []string{"0 AS unmatched", "1 AS unmatched"}
	hasOtherCall := func(q *sheet.Question) { q.OtherCalls = 1 }
	checkReports(t, map[string]awkwardReport{
		"keys": {rows: changed("1041", "key-1041"), change: hasOtherCall, shared: true, want: both},
		"keys, also for the completed call": {
			rows: changed("1041", "key-1041"), want: both,
			edits: []string{
				"SELECT DISTINCT reference,", "SELECT DISTINCT replace(reference, '977', 'key-977') AS reference,",
				"'977' AS known", "'key-977' AS known", "0 AS unmatched", "1 AS unmatched",
			},
		},

		"reformatted reference":            {rows: rows + paidAs("#1042"), want: first, why: "unmatched_rows"},
		"missing reference":                {rows: rows + paidAs(""), want: first, why: "unmatched_rows"},
		"fee that is accounted for":        {rows: rows + strings.Replace(paidAs(""), "50.00", "1.00", 1), edits: oneUnmatched, want: both},
		"charge that is taken for a fee":   {rows: rows + paidAs(""), edits: oneUnmatched, want: first, why: "no reference"},
		"truncated to another order":       {rows: rows + paidAs("104"), want: "- -", why: "shortened"},
		"truncated at the start":           {rows: rows + paidAs("42"), want: first, why: "shortened"},
		"all references truncated":         {rows: completed + paidAs("104"), want: "- -", why: "shortened"},
		"references are known to be whole": {rows: rows + paidAs("104"), edits: []string{"false AS whole", "true AS whole"}, want: both},
		"longer IDs exist": {
			rows: rows, edits: []string{"DISCARD TEMP;", "INSERT INTO orders VALUES (10410);"}, want: second, why: "longer order ID",
		},

		"decline that is only a code": {rows: changed("paid,", "paid,51"), want: second, why: "no outcome"},
		"row that is taken for no call": {
			rows: rows + declined, edits: []string{"'failed' THEN 'rejected'", "'failed' THEN 'not-happened'"}, want: first, why: "no outcome",
		},

		"charged twice":              {rows: rows + paidAs("1041"), want: second, why: "several rows"},
		"deposit and balance":        {rows: changed("50.00", "15.00") + paidAs("1041"), want: second, why: "several rows"},
		"deposit":                    {rows: changed("50.00", "15.00"), want: second, why: "amount"},
		"deposit of the same amount": {rows: rows, shared: true, want: second, why: "another call"},
		"another call of the order":  {rows: rows, change: hasOtherCall, want: second, why: "another call"},
		"earlier charge":             {rows: changed("09:00Z", "08:10Z"), want: second, why: "older"},
		"charge without a time":      {rows: changed("2026-01-05 09:00Z", ""), want: second, why: "older"},
	})
}

func TestAnswerSheetScript_AnswersUndosFromAListOfCharges(t *testing.T) {
	t.Parallel()
	refunded := func(amount, want string) awkwardReport {
		return awkwardReport{
			rows: strings.Replace(paid, "50.00", amount, 1) + strings.Replace(completed, "ch_9", "ch_7", 1),
			edits: []string{
				"timestamptz '2026-01-05 08:00+00'", "NULL::timestamptz",
				"created timestamptz, amount numeric", "created timestamptz, amount text",
				"created, amount, upper", "created, nullif(amount, 'N/A')::numeric AS amount, upper",
			},
			change: func(q *sheet.Question) { q.Needs = nil },
			want:   want, why: "period",
		}
	}
	checkReports(t, map[string]awkwardReport{
		"refunded N/A":   refunded("N/A", "- -"),
		"refunded 0.00":  refunded("0.00", "- -"),
		"partial refund": refunded("20.00", "- -"),
		"full refund":    refunded("50.00", "happened -"),
	})
}

// PostgreSQL hashes the list of an IN only if it fits in work_mem, and otherwise reads it again for each row. The smallest
// work_mem shows that with few orders.
func TestAnswerSheetScript_ReadsNoTableOncePerRow(t *testing.T) {
	t.Parallel()
	const orders, calls, firstID = 10_000, 300, 100_001
	var questions []sheet.Question
	rows := completed
	for id := firstID; id < firstID+calls; id++ {
		questions = append(questions, questionAbout(strconv.Itoa(id)))
		rows += fmt.Sprintf("ch_%d,%[1]d,2026-01-05 09:00Z,50.00,eur,paid,\n", id+calls/2)
	}
	conn := connect(t, createOrders(t))
	setup := fmt.Sprintf("INSERT INTO orders SELECT %d + n FROM generate_series(0, %d) n; SET work_mem = '64kB'", firstID, orders)
	require.NoError(t, conn.Exec(t.Context(), setup).Close())
	answers := awkwardReport{rows: rows}.runScript(t, conn, questions)
	require.Equal(t, calls/2, strings.Count(answers, ",not-happened,"))

	for _, view := range []string{"unmatched", "answers"} {
		results, err := conn.Exec(t.Context(), "EXPLAIN (ANALYZE, TIMING OFF, FORMAT JSON) SELECT * FROM "+view).ReadAll()
		require.NoError(t, err)
		var plans []struct{ Plan planNode }
		require.NoError(t, json.Unmarshal(results[0].Rows[0][0], &plans))
		require.Less(t, plans[0].Plan.mostRows(), 2.0*orders, "%s", results[0].Rows[0][0])
	}
}

// planNode is a node of an analyzed query plan. Its numbers of rows are averages for one loop.
type planNode struct {
	Rows         float64 `json:"Actual Rows"`
	Loops        float64 `json:"Actual Loops"`
	Filtered     float64 `json:"Rows Removed by Filter"`
	JoinFiltered float64 `json:"Rows Removed by Join Filter"`
	Plans        []planNode
}

// mostRows returns the largest number of rows that the node or one of its descendants has handled.
func (n planNode) mostRows() float64 {
	most := (n.Rows + n.Filtered + n.JoinFiltered) * n.Loops
	for _, child := range n.Plans {
		most = max(most, child.mostRows())
	}
	return most
}

func TestAnswerSheetGuide_NamesTheRoleAtTheStart(t *testing.T) {
	t.Parallel()
	_, section, _ := strings.Cut(read(t, "docs/guides/replay.md"), "\n## Answer for many calls in doubt\n\n")
	introduction, _, _ := strings.Cut(section, "\n\n")
	require.Contains(t, introduction, "admin role")
}

// The script's example facts fit no real report, so they must not let Ebb send a call.
func TestAnswerSheetScript_AnswersNothingBeforeItIsAdapted(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("psql"); err != nil {
		t.Skip(err)
	}
	var questions bytes.Buffer
	require.NoError(t, sheet.Write(&questions, []sheet.Question{questionAbout("1041"), questionAbout("1042")}, spreadsheet.CSV))
	dir := t.TempDir()
	for name, text := range map[string]string{
		"answers.sql": read(t, sheetScript),
		"sheet.csv":   questions.String(),
		"charges.csv": chargesHeader + earlier + paid + completed,
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}

	const command = `psql "$SHOP_DSN" --file answers.sql`
	require.Contains(t, read(t, "examples/answer-sheet/README.md"), command)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "SHOP_DSN="+createOrders(t))
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", output)

	file, err := os.ReadFile(filepath.Join(dir, "answers.csv"))
	require.NoError(t, err)
	reasons := reasonsByOrder(t, string(file))
	require.Len(t, reasons, 2)
	for order, why := range reasons {
		require.NotEmpty(t, why, "order %s has an answer", order)
	}
}

// checkReports runs the script for each report, and checks the answers as Ebb reads them.
func checkReports(t *testing.T, reports map[string]awkwardReport) {
	t.Helper()
	for name, report := range reports {
		t.Run(name, func(t *testing.T) {
			questions := []sheet.Question{questionAbout("1041"), questionAbout("1042")}
			if report.change != nil {
				report.change(&questions[0])
				report.change(&questions[1])
			}
			file := report.runScript(t, connect(t, createOrders(t)), questions)

			answers, err := sheet.Read(strings.NewReader(file))
			require.NoError(t, err)
			require.Len(t, answers, 2)
			byOrder := map[string]string{}
			for _, a := range answers {
				byOrder[a.AggregateID] = cmp.Or(string(a.Action), "-") + a.Response
			}
			require.Equal(t, report.want, byOrder["1041"]+" "+byOrder["1042"], file)

			reasons := reasonsByOrder(t, file)
			for _, a := range answers {
				require.Equal(t, a.Action == "", reasons[a.AggregateID] != "", "exactly the blank answers have a reason:\n%s", file)
			}
			require.Contains(t, cmp.Or(reasons["1042"], reasons["1041"]), report.why)
		})
	}
}

func reasonsByOrder(t *testing.T, file string) map[string]string {
	t.Helper()
	rows, err := csv.NewReader(strings.NewReader(file)).ReadAll()
	require.NoError(t, err)
	order := slices.Index(rows[0], "aggregate_id")
	why := slices.Index(rows[0], "why_blank")
	reasons := map[string]string{}
	for _, row := range rows[1:] {
		reasons[row[order]] = row[why]
	}
	return reasons
}

func questionAbout(order string) sheet.Question {
	sent := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	return sheet.Question{
		ID: "q" + order, AggregateID: order, Key: "key-" + order, Amount: "50.00", Currency: "EUR",
		SentFrom: sent, SentUntil: sent.Add(time.Minute), Needs: []string{"id"},
	}
}

// createOrders creates a service's database, and returns its DSN.
func createOrders(t *testing.T) string {
	t.Helper()
	dsn := testkit.DB(t)
	const create = "CREATE TABLE orders (id bigint PRIMARY KEY); INSERT INTO orders VALUES (42), (104), (900), (977), (1041), (1042)"
	require.NoError(t, connect(t, dsn).Exec(t.Context(), create).Close())
	return dsn
}

func connect(t *testing.T, dsn string) *pgconn.PgConn {
	t.Helper()
	conn, err := pgconn.Connect(t.Context(), dsn)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) }) // it closes the socket even though the context has ended
	return conn
}

const (
	sheetScript = "examples/answer-sheet/answers.sql"
	// stopOnError is the script's only psql command besides \copy.
	stopOnError = "\\set ON_ERROR_STOP on\n"
)

var (
	completedTime = regexp.MustCompile(`,977,([^,]+),`)
	// psqlStep matches statements up to a \copy command, and that command's table, direction and file.
	psqlStep = regexp.MustCompile(`(?s)(.*?)\\copy ([^\n]+) (FROM|TO) '(\S+)' CSV HEADER\n`)
)

// runScript runs the example's script as psql would, and returns the file with the answers.
func (r awkwardReport) runScript(t *testing.T, conn *pgconn.PgConn, questions []sheet.Question) string {
	t.Helper()
	_, script, found := strings.Cut(read(t, sheetScript), stopOnError)
	require.True(t, found, "the script must not write answers after an error")
	for i := 0; i < len(r.edits); i += 2 {
		require.Equal(t, 1, strings.Count(script, r.edits[i]), r.edits[i])
		script = strings.Replace(script, r.edits[i], r.edits[i+1], 1)
	}
	rows := earlier + r.rows
	if r.capped {
		rows = r.rows
	}
	script = strings.Replace(script, "912 AS", strconv.Itoa(strings.Count(rows, "\n"))+" AS", 1)
	script = strings.Replace(script, "2026-01-05 09:30Z", cmp.Or(r.knownTime, completedTime.FindStringSubmatch(rows)[1]), 1)
	if !r.filtered {
		script = strings.Replace(script, "false AS unfiltered", "true AS unfiltered", 1)
	}
	if !r.shared {
		script = strings.Replace(script, "false AS only", "true AS only", 1)
	}

	files := map[string]*bytes.Buffer{"sheet.csv": {}, "charges.csv": bytes.NewBufferString(chargesHeader + rows), "answers.csv": {}}
	require.NoError(t, sheet.Write(files["sheet.csv"], questions, spreadsheet.CSV))
	for _, step := range psqlStep.FindAllStringSubmatch(script, -1) {
		err := conn.Exec(t.Context(), step[1]).Close()
		require.NoError(t, err)
		if step[3] == "FROM" {
			_, err = conn.CopyFrom(t.Context(), files[step[4]], "COPY "+step[2]+" FROM STDIN CSV HEADER")
		} else {
			_, err = conn.CopyTo(t.Context(), files[step[4]], "COPY "+step[2]+" TO STDOUT CSV HEADER")
		}
		require.NoError(t, err)
	}
	return files["answers.csv"].String()
}
