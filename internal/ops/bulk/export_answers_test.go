package bulk

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/export"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// fromExport returns the selection that answers for the charges in doubt from a complete CSV file.
func (b *bundle) fromExport(csv string, o export.Options) Selection {
	b.Helper()
	o.Complete = new(strings.Count(csv, "\n") - 1)
	require.NoError(b, b.pool.QueryRow(b.Context(), "SELECT clock_timestamp()").Scan(&o.ExportedAt))
	file, err := export.Parse([]byte(csv), o)
	require.NoError(b, err)
	return Selection{
		Action: Resolve, Filter: inspect.Filter{Destination: "billing", Direction: "do"},
		Resolution: resolve.Request{Action: explain.Happened}, Export: file,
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

func (b *bundle) timeOutCalls(dest string) {
	b.Helper()
	for {
		var results []sagastore.AttemptResult
		for _, c := range b.claim(dest, saga.Do, sagastore.Prepared{Content: []byte(`["POST","","/charges",null,{}]`)}).Claimed {
			results = append(results, sagastore.AttemptResult{Claimed: c, Worker: "w", Result: saga.Result{Outcome: saga.OutcomeUnknown}})
		}
		if len(results) == 0 {
			return
		}
		_, err := b.store.Steps.Record(b.Context(), results)
		require.NoError(b, err)
	}
}

func TestExport_AnswersFor700Orders(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const n, firstID = 700, 1<<62 + 1
	b := setupCharges(t, n)
	csv := "Key,Charge ID,Code\nanother shop,7,ok\n"
	unsent := map[string]int{}
	for order := 1; order <= n; order++ {
		key := b.key(eventID(order), "billing", saga.Do, 1)
		if order%7 == 0 {
			unsent[key] = 1
			continue
		}
		csv += fmt.Sprintf("%s,%d,ok\n", strings.ToUpper(key), firstID+order)
	}
	plan := b.preview(b.fromExport(csv, export.Options{Match: "Key", Field: []string{"id=Charge ID", "code=Code"}}))
	require.Equal(t, "Resolve 700 steps (600 answered by a row, 100 to send if still needed), and leave 0 in doubt", plan.Summary)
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

func TestExport_LeavesUnusableRowsInDoubt(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 7)
	const csv = "order,id,code,error\n1,ch_1,ok,\n2,,ok,\n3,ch_3,,\n4,ch_4,ok,expired_card\n5,ch_5,ok,\n6,ch_5,ok,\n"
	want := map[string]string{
		"1": "took effect", "2": "lacks response.id", "3": "which label reads", "4": "not a success",
		"5": "same object", "6": "same object", "7": "had no effect",
	}
	plan := b.preview(b.fromExport(csv, export.Options{Match: "order"}))
	require.Len(t, plan.Aggregates, len(want))
	for _, order := range plan.Aggregates {
		require.Contains(t, order.Steps[0].Reason, want[order.AggregateID])
	}
	require.Equal(t, 2, plan.Items)
}

func TestExport_WrongFileSendsNothing(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 3)
	b.read("billing", 4, 5)
	for csv, want := range map[string]string{
		"order,id,code\n4,ch_4,ok\n":               "confirms none",
		"order,id,code\n1,a,ok\n,b,ok\n":           "row 2 has no value",
		"order,parcel\n1,p_1\n":                    "confirms none",
		"order,id,code\nch_1,1,ok\n":               "no idempotency key or ID",
		"order,id,code\n1,2,ok\n4,3,ok\n":          "names more of the calls",
		"order,id,code\n1,a,ok\n9.0072E+15,b,ok\n": "rounded",
		"order,id,code\n1,a,ok\nx,b,ok\ny,c,ok\n":  "most rows",
	} {
		_, err := Preview(t.Context(), b.config(), b.fromExport(csv, export.Options{Match: "order"}), 0, nil)
		require.ErrorIs(t, err, export.ErrInvalid, csv)
		require.ErrorContains(t, err, want, csv)
	}
}

func TestExport_ChargeIsNotTakenForItsRefund(t *testing.T) {
	t.Parallel()
	b := setupInDoubt(t, 1)
	b.loseRefunds(1)
	s := b.fromExport("order,id,status\n1,TXN-1,paid\n", export.Options{Match: "order", Where: []string{"status=paid"}})
	s.Direction = "undo"
	_, err := Preview(t.Context(), b.config(), s, 0, nil)
	require.ErrorContains(t, err, export.ErrMayBeCall.Error())
}

func TestExport_StatusLeadsThroughDestinationsInOrder(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 5)
	for order := 1; order <= 4; order++ {
		require.NoError(t, b.store.Operator.ResolveHappened(t.Context(), eventID(order), "billing", saga.Do, sagastore.Resolution{}, by))
	}
	b.timeOutCalls("label")
	problems := b.problems(inspect.SagaParked)
	require.Len(t, problems, 2)
	require.Equal(t, "billing", problems[0].Impact.Destination)
	require.NotContains(t, problems[0].Fix.String(), "--export")
	require.Contains(t, problems[1].Fix.Choice.Answers[0].Args, "--export")
}

func TestExport_SaysNothingAboutLaterCalls(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 3)
	s := b.fromExport("order,id,code\n1,ch_1,ok\n", export.Options{Match: "order"})
	resend := resolve.Request{Action: explain.NotHappened, Destination: "billing", Direction: "do"}
	require.NoError(t, resolve.Apply(t.Context(), b.store, eventID(2), resend, by))
	b.read("billing", 4, 5)
	b.timeOutCalls("billing")

	want := map[string]string{"1": "took effect", "2": "take a new export", "3": "had no effect", "4": "take a new export"}
	plan := b.preview(s)
	require.Len(t, plan.Aggregates, len(want))
	for _, order := range plan.Aggregates {
		require.Contains(t, order.Steps[0].Reason, want[order.AggregateID])
	}
}

func TestExport_RecordedRejectionsAreNotFailures(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 5)
	file, err := export.Parse([]byte("order\n1\n2\n3\n4\n5\n"), export.Options{Match: "order"})
	require.NoError(t, err)
	id, err := b.start(Selection{
		Action: Resolve, Filter: inspect.Filter{Destination: "billing", Direction: "do"},
		Resolution: resolve.Request{Action: explain.Rejected}, Export: file,
	}, 0)
	require.NoError(t, err)
	b.run()
	require.Equal(t, 5, b.await(id, finished).Succeeded)
}

func TestExport_DeclinedCallsDoNotStopTheOperation(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 5) // too few for a compensation hold
	id, err := b.start(b.fromExport("order,id,code\n5,ch_5,ok\n", export.Options{Match: "order"}), 0)
	require.NoError(t, err)
	b.serve(reject)
	b.run()
	done := b.await(id, finished)
	require.Equal(t, 4, b.count("SELECT count(*) FROM ebb.steps WHERE state = 'REJECTED' AND destination = 'billing'"))
	require.Equal(t, 5, done.Succeeded)
}

func TestExport_StoredRowsAreEncryptedAndErased(t *testing.T) {
	t.Parallel()
	b := setupCharges(t, 2)
	keys, err := keyring.Parse(base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32))))
	require.NoError(t, err)
	b.store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: encoder{}, Keyring: keys})
	require.NoError(t, err)
	s := b.fromExport("order,id,code\n1,secret_1,ok\n2,secret_2,ok\n", export.Options{Match: "order"})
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
