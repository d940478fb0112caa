package bulk

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// questions returns the rows of the sheet for the charges in doubt, by order.
func (b *bundle) questions() map[string]sheet.Question {
	b.Helper()
	questions, err := Questions(b.Context(), b.config(), inspect.Filter{Destination: "billing"})
	require.NoError(b, err)
	byOrder := map[string]sheet.Question{}
	for _, q := range questions {
		byOrder[q.AggregateID] = q
	}
	return byOrder
}

// fillIn returns the selection for a new sheet with the given rows, each of which names its order instead of its question.
func (b *bundle) fillIn(rows ...sheet.Answer) Selection {
	b.Helper()
	questions := b.questions()
	for i, row := range rows {
		rows[i].Question = questions[row.AggregateID].ID
	}
	return Selection{Action: Resolve, Sheet: &Sheet{Answers: rows}}
}

func happened(order, response string) sheet.Answer {
	return sheet.Answer{AggregateID: order, Action: explain.Happened, Response: response}
}

func answered(order string, action explain.Action) sheet.Answer {
	return sheet.Answer{AggregateID: order, Action: action}
}

// requireReasons checks what a plan says about the first step of each order.
func requireReasons(t *testing.T, plan Plan, want map[string]string) {
	t.Helper()
	require.Len(t, plan.Aggregates, len(want))
	for _, order := range plan.Aggregates {
		require.Contains(t, order.Steps[0].Reason, want[order.AggregateID], order.AggregateID)
	}
}

func (b *bundle) updateSteps(assignments string, orders ...int) {
	b.Helper()
	for _, order := range orders {
		_, err := b.pool.Exec(b.Context(), "UPDATE ebb.steps SET "+assignments+" WHERE destination = 'billing' AND saga_id = $1",
			[16]byte(eventID(order)))
		require.NoError(b, err)
	}
}

// setupCharges is like setupInDoubt, with requests from which an undo can be built. A label follows each charge, and reads its code.
func setupCharges(t *testing.T, n int) *bundle {
	t.Helper()
	b := setup(t)
	billing := strings.Replace(refundableSource, "result: [", `result: [{ rejected: 'has(response.error)' }, `, 1)
	label := strings.Replace(fmt.Sprintf(source, "label"), "event.orderId", "from.billing.code", 1)
	afterBilling := saga.Rules{After: []string{"billing"}}
	_, err := storetest.Replace(t.Context(), b.store, []sagastore.Destination{
		{Name: "billing", Hash: "2", Source: []byte(billing), Aggregate: "order", EventTypes: b.events, Rules: saga.Rules{MaxAttempts: 4}},
		{Name: "label", Hash: "1", Source: []byte(label), Aggregate: "order", EventTypes: b.events, Rules: afterBilling},
	})
	require.NoError(t, err)
	b.read("billing", 1, n+1)
	b.read("label", 1, n+1)
	b.timeOutCalls("billing")
	return b
}

// timeOutCalls leaves the due calls in doubt, and ends their leases.
func (b *bundle) timeOutCalls(dest string) {
	b.Helper()
	for {
		var results []sagastore.AttemptResult
		for _, c := range b.claim(dest, saga.Do, sagastore.Prepared{Content: []byte(`["POST","","/charges",null,{}]`)}).Claimed {
			results = append(results, sagastore.AttemptResult{Claimed: c, Worker: "w", Result: saga.Result{Outcome: saga.OutcomeUnknown}})
		}
		if len(results) == 0 {
			break
		}
		_, err := b.store.Steps.Record(b.Context(), results)
		require.NoError(b, err)
	}
	_, err := b.pool.Exec(b.Context(), "UPDATE ebb.steps SET sent_until = first_sent_at")
	require.NoError(b, err)
}

func TestSheet_AnswersFor700Orders(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const n, firstID = 700, 1<<62 + 1
	b := setupCharges(t, n)
	var rows []sheet.Answer
	unsent := map[string]int{}
	for order := 1; order <= n; order++ {
		row := happened(fmt.Sprint(order), fmt.Sprintf(`{"id":%d,"code":"ok"}`, firstID+order))
		if order%7 == 0 {
			unsent[b.key(eventID(order), "billing", saga.Do, 1)] = 1
			row = answered(fmt.Sprint(order), explain.NotHappened)
		}
		rows = append(rows, row)
	}
	plan := b.preview(b.fillIn(rows...))
	require.Equal(t, "Record 700 answers (600 happened, 0 rejected, 100 to send if still needed), and leave 0 in doubt", plan.Summary)
	require.Equal(t, n, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'PARKED'"))

	vendor := &fakeVendor{responses: map[string]string{}}
	b.respond(vendor.respond)
	id, err := Start(t.Context(), b.pool, plan.ID, by)
	require.NoError(t, err)
	b.run()
	for done := 100; done <= n; done += 100 { // one wait for all could time out on a busy machine
		b.await(id, func(o Operation) bool { return o.Succeeded >= done })
	}
	require.Equal(t, unsent, vendor.effects())
	require.Zero(t, b.count("SELECT count(answer) FROM ebb.operation_items"))
	undos := undosOf(b.plan(Selection{Action: Cancel}))
	for order := 1; order <= n; order++ {
		if order%7 != 0 {
			require.Contains(t, undos[fmt.Sprint("order/", order)][0], fmt.Sprint(firstID+order))
		}
	}
}

func TestSheet_DescribesEachCall(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 1)
	b.updateSteps("first_sent_at = '2026-01-05 09:00:00.7Z', sent_until = '2026-01-05 09:00:30.2Z'", 1)
	_, err := b.pool.Exec(t.Context(), "UPDATE ebb.events SET is_create = true, amount = 12.50, currency = 'EUR', published_id = '77'")
	require.NoError(t, err)
	q := b.questions()["1"]
	require.Equal(t, sheet.Question{
		ID: q.ID, Source: "order", AggregateID: "1", EventID: "77", Key: b.key(eventID(1), "billing", saga.Do, 1),
		Amount: "12.50", Currency: "EUR",
		SentFrom: time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC), SentUntil: time.Date(2026, 1, 5, 9, 0, 31, 0, time.UTC),
		Needs: []string{"code", "id"},
	}, q)
}

func TestSheet_CountsOtherCallsOfTheOrder(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 3)
	for _, statement := range []string{
		"UPDATE ebb.events SET aggregate_id = '1', aggregate_version = 2 WHERE aggregate_id = '2'",
		"UPDATE ebb.sagas SET aggregate_id = '1', aggregate_version = 2 WHERE aggregate_id = '2'",
	} {
		_, err := b.pool.Exec(t.Context(), statement)
		require.NoError(t, err)
	}
	questions := b.questions()
	require.Equal(t, 1, questions["1"].OtherCalls)
	require.Zero(t, questions["3"].OtherCalls)
}

// The API would not find a charge with a blank ID, which can pass for one that is already refunded.
func TestSheet_TakesABlankIDForNoResponse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	billing := strings.Replace(refundableSource, `"/charges/{{ response.id }}/refund"`, `/refunds, body: { charge: "{{ response.id }}" }`, 1)
	_, err := storetest.Replace(t.Context(), b.store, []sagastore.Destination{
		{Name: "billing", Hash: "2", Source: []byte(billing), Aggregate: "order", EventTypes: b.events, Rules: saga.Rules{MaxAttempts: 4}},
	})
	require.NoError(t, err)
	b.read("billing", 1, 4)
	b.timeOutCalls("billing")

	plan := b.preview(b.fillIn(happened("1", `{"id":"ch_1"}`), happened("2", `{"id":""}`), happened("3", `{"id":null}`)))
	requireReasons(t, plan, map[string]string{"1": "took effect", "2": "needs a value in the field id", "3": "needs a value in the field id"})
	require.Equal(t, 1, plan.Items)
}

func TestSheet_LeavesUnusableRowsInDoubt(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 17)
	b.updateSteps("sent_until = now() + interval '1 hour'", 11, 12, 13, 15)
	b.updateSteps("response_kind = 'polled'", 14, 15)
	s := b.fillIn(
		answered("16", explain.NotHappened),
		happened("1", `{"id":"ch_1","code":"ok"}`), happened("2", `{"code":"ok"}`), happened("3", `{"id":"ch_3"}`),
		happened("4", `{"id":"ch_4","code":"ok","error":"expired_card"}`),
		happened("5", `{"id":"ch_5","code":"ok"}`), happened("6", `{"id":"ch_5","code":"ok"}`),
		answered("7", explain.NotHappened), answered("8", ""),
		answered("10", explain.NotHappened), answered("10", explain.NotHappened),
		answered("11", explain.NotHappened), answered("12", explain.Rejected), happened("13", `{"id":"ch_13","code":"ok"}`),
		answered("14", explain.NotHappened), answered("15", explain.Rejected), happened("17", ""),
	)
	s.Sheet.Answers[0].AggregateID = "9"
	plan := b.preview(s)
	requireReasons(t, plan, map[string]string{
		"1": "took effect", "2": "needs a value in the field id", "3": "which label reads", "4": "not a success",
		"5": "same object", "6": "same object", "7": "had no effect", "8": "blank", "9": "no row", "10": "several rows",
		"11": "sent_until", "12": "sent_until", "13": "took effect", "14": "may still process it", "15": "was rejected",
		"16": "another aggregate_id", "17": "is missing, and must have the field id",
	})
	require.Equal(t, 4, plan.Items)
}

// csvSheet returns the selection for a file with the given rows after its header. A row starts with the order that it is for.
func (b *bundle) csvSheet(rows ...string) Selection {
	b.Helper()
	questions := b.questions()
	file := "question,answer,response\n"
	for _, row := range rows {
		order, cells, _ := strings.Cut(row, ",")
		file += cmp.Or(questions[order].ID, order) + "," + cells + "\n"
	}
	filled, err := ReadSheet(strings.NewReader(file))
	require.NoError(b, err)
	return Selection{Action: Resolve, Sheet: filled}
}

func TestSheet_NamesMistakesOfReadingAndPlanningTogether(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 4)
	s := b.csvSheet("1,happened,{}", "2,hppnd,", "q123,rejected,", "3,rejected,", "4,happened,ch_4")
	_, err := Preview(t.Context(), b.config(), s, 0, nil)
	require.ErrorIs(t, err, sheet.ErrInvalid)
	require.Regexp(t, `:\nline 2: .*needs a value.*\nline 3: .*hppnd.*\nline 4: .*"q123" is unknown.*\nline 6: .*JSON.*$`, err.Error())
	require.Zero(t, b.count("SELECT count(*) FROM ebb.plans"))

	_, err = Preview(t.Context(), b.config(), b.csvSheet("q123,rejected,"), 0, nil)
	require.ErrorContains(t, err, `line 2: the question "q123" is unknown`)
}

func TestSheet_NamesTheOtherLineWithTheSameResponse(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 3)
	const answer = `,happened,"{""id"":1,""code"":""ok""}"`
	plan := b.preview(b.csvSheet("1"+answer, "2"+answer, "3"+answer))
	requireReasons(t, plan, map[string]string{"1": "on line 3", "2": "on line 2", "3": "on line 2"})
}

func TestResolve_SaysWhatIsWrongWithTheResponse(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 1)
	for response, want := range map[string]string{
		"":              `^the response is missing, and must have the field id$`,
		"ch_1":          `^the response must be JSON, such as {"id": "ch_81"}$`,
		"{“id”:“ch_1”}": `^the response must be JSON, .* invalid character '“'`,
		`{"id":""}`:     `^the response needs a value in the field id$`,
		`{"code":"ok"}`: `^the response needs a value in the field id$`,
	} {
		request := resolve.Request{Action: explain.Happened, Destination: "billing", Response: response}
		err := resolve.Apply(t.Context(), b.store, eventID(1), request, by)
		require.ErrorIs(t, err, resolve.ErrUnconfirmed, response)
		require.Regexp(t, want, err.Error())
	}
}

func TestSheet_ListsMistakesAndThenWhatIsSent(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 6)
	b.cancel(3)
	plan := b.preview(b.csvSheet(
		"1,,", `2,happened,"{""id"":2,""code"":""ok""}"`, sheet.QuestionID("closed")+",rejected,", "4,not-happened,",
		`3,happened,"{""id"":3,""code"":""ok""}"`, "5,happened,{}", "q123,rejected,",
	))
	var got []string
	for _, row := range plan.Rows {
		got = append(got, fmt.Sprintf("%d %s %t", row.Line, row.Answer, row.IsMistake))
	}
	require.Equal(t, []string{
		"7 happened true", "8 rejected true", "6 happened false", "5 not-happened false", "3 happened false",
		"2  false", "4 rejected false", "0  false",
	}, got)
	require.Contains(t, plan.Rows[2].Steps[1].Undo, "3")
	require.Contains(t, plan.Rows[6].Unused, "no longer open")
}

func TestResolve_RefusesWhatTheSheetRefuses(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 1)
	const declined = `{"id":"ch_1","code":"ok","error":"expired_card"}`
	for _, request := range []resolve.Request{
		{Action: explain.Happened},
		{Action: explain.Happened, WithoutResponse: true},
		{Action: explain.Manual, Reference: "ticket 7"},
	} {
		request.Destination = "billing"
		request.Response = declined
		require.ErrorIs(t, resolve.Apply(t.Context(), b.store, eventID(1), request, by), resolve.ErrNotSuccess)
	}
	require.Equal(t, 1, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'PARKED' AND doubt <> ''"))
}

func TestSheet_SaysNothingAboutLaterAttempts(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 3)
	s := b.fillIn(answered("1", explain.NotHappened), answered("2", explain.NotHappened), answered("3", explain.NotHappened))
	resend := resolve.Request{Action: explain.NotHappened, Destination: "billing", Direction: "do"}
	require.NoError(t, resolve.Apply(t.Context(), b.store, eventID(2), resend, by))
	b.read("billing", 4, 5)
	b.timeOutCalls("billing")
	b.updateSteps("sent_until = now()", 3) // as a failover does that has lost a resend

	plan := b.preview(s)
	requireReasons(t, plan, map[string]string{"1": "had no effect", "2": "no row", "3": "no row", "4": "no row"})
	require.Contains(t, plan.Notes[0], "no longer open: 2")

	// The saved plan is no better after such a failover.
	b.updateSteps("sent_until = now()", 1)
	id, err := Start(t.Context(), b.pool, plan.ID, by)
	require.NoError(t, err)
	b.run()
	require.Equal(t, 1, b.await(id, finished).Skipped)
	_, err = Preview(t.Context(), b.config(), s, 0, nil)
	require.ErrorIs(t, err, sheet.ErrInvalid)
}

func TestSheet_StatusLeadsThroughDestinationsInOrder(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 5)
	for order := 1; order <= 4; order++ {
		require.NoError(t, b.store.Operator.ResolveHappened(t.Context(), eventID(order), "billing", saga.Do, sagastore.Resolution{}, by))
	}
	b.timeOutCalls("label")
	problems := b.problems(inspect.SagaParked)
	require.Len(t, problems, 2)
	require.Equal(t, "billing", problems[0].Impact.Destination)
	require.NotContains(t, problems[0].Fix.String(), "saga sheet")
	require.Contains(t, problems[1].Fix.Choice.Answers[0].Args, "sheet")
}

func answerAll(orders int, action explain.Action) (rows []sheet.Answer) {
	for order := 1; order <= orders; order++ {
		rows = append(rows, answered(fmt.Sprint(order), action))
	}
	return rows
}

func TestSheet_RecordedRejectionsAreNotFailures(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 5)
	id, err := b.start(b.fillIn(answerAll(5, explain.Rejected)...), 0)
	require.NoError(t, err)
	b.run()
	require.Equal(t, 5, b.await(id, finished).Succeeded)
}

func TestSheet_DeclinedCallsDoNotStopTheOperation(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 5) // too few for a compensation hold
	id, err := b.start(b.fillIn(append(answerAll(4, explain.NotHappened), happened("5", `{"id":"ch_5","code":"ok"}`))...), 0)
	require.NoError(t, err)
	b.serve(reject)
	b.run()
	done := b.await(id, finished)
	require.Equal(t, 4, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'REJECTED' AND destination = 'billing'"))
	require.Equal(t, 5, done.Succeeded)
}

func TestSheet_StoredRowsAreEncryptedAndErased(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 2)
	keys, err := keyring.Parse(base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32))))
	require.NoError(t, err)
	b.store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: encoder{}, Keyring: keys})
	require.NoError(t, err)
	s := b.fillIn(happened("1", `{"id":"secret_1","code":"ok"}`), happened("2", `{"id":"secret_2","code":"ok"}`))
	b.preview(s) // leaves a plan that never starts
	id, err := b.start(s, 0)
	require.NoError(t, err)
	require.Equal(t, 2, b.count("SELECT count(*) FROM ebb.operation_items WHERE position('secret' IN answer) = 0"))

	var erase pgx.Batch
	sagastore.QueueErase(&erase, sagastore.Erasure{Type: "order", ID: "1", Events: []uuid.UUID{uuid.UUID(eventID(1))}, At: time.Now()})
	require.NoError(t, b.pool.SendBatch(t.Context(), &erase).Close())
	require.Equal(t, 1, b.count("SELECT count(answer) FROM ebb.operation_items"))
	require.Zero(t, b.count("SELECT count(*) FROM ebb.plans"))

	b.run()
	require.Equal(t, 1, b.await(id, finished).Succeeded)
	undos := undosOf(b.plan(Selection{Action: Cancel, Filter: inspect.Filter{ID: "2"}}))
	require.Contains(t, undos["order/2"][0], "secret_2")
}

func TestSheet_OfAnEarlierVersionIsRecorded(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 1)
	calls, err := findDoubtfulCalls(t.Context(), b.config(), inspect.Predicate{})
	require.NoError(t, err)
	sum := sha256.Sum256(fmt.Appendln(nil, calls[0].Saga, calls[0].Dest, calls[0].Dir, calls[0].Epoch, calls[0].sentUntil.UnixMicro()))
	row := sheet.Answer{Question: fmt.Sprintf("q%x", sum[:10]), Action: explain.NotHappened}

	plan := b.preview(Selection{Action: Resolve, Sheet: &Sheet{Answers: []sheet.Answer{row}}})
	require.Equal(t, 1, plan.Items)
}
