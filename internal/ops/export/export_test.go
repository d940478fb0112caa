package export

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestParse_KeepsEveryDigit(t *testing.T) {
	t.Parallel()
	const object = `{"amount":10.10,"meta":{"order":9007199254740993}}`
	const texts = `{"amount":"10.10","meta":{"order":"9007199254740993"}}`
	for data, want := range map[string]string{
		"[" + object + "]":     object,
		object + "\n" + object: object,
		"amount,meta.order,note\n10.10,9007199254740993,\n":          texts,
		"\ufeff\"amount\";meta.order\r\n10.10; 9007199254740993\r\n": texts,
	} {
		f, err := Parse([]byte(data), Options{Match: "meta.order"})
		require.NoError(t, err, data)
		got, err := f.Find(Call{Key: "key", IDs: []string{"9007199254740993"}}, Unknown{})
		require.NoError(t, err, data)
		require.Equal(t, want, got)
	}
}

func TestParse_RejectsUnusableFiles(t *testing.T) {
	t.Parallel()
	for data, want := range map[string]string{
		"":                                 "no rows",
		"[]":                               "no rows",
		"order\n":                          "no rows",
		"order\n1\n":                       "1 rows instead of 2",
		"order\n1\n2":                      "cut off",
		"order,id\n1,a\n2\n":               "cut off",
		`[{"order":1},{"order":2}`:         "cut off",
		"[1,2]":                            "not a JSON object",
		"PK\x03\x04\x00":                   "not CSV or JSON",
		"id\n1\n2\n":                       `no column "order"`,
		"order,order\n1,2\n3,4\n":          "two columns",
		"order,Status\n1,paid\n2,failed\n": "several values",
		"order,st\n1,ok\n2,declined\n":     "several values",
	} {
		_, err := Parse([]byte(data), Options{Match: "order", Complete: new(2), ExportedAt: time.Now()})
		require.ErrorIs(t, err, ErrInvalid, data)
		require.ErrorContains(t, err, want, data)
	}
}

func TestFind_DoesNotGuess(t *testing.T) {
	t.Parallel()
	const data = `order,type,status,id
1,charge,done,a
1,refund,done,b
2,charge,done,c
2,charge,done,d
3,refund,pending,e
Order #004,charge,done,f
,charge,done,for order 5
ORD1041,charge,done,g
7,partial_refund,done,h
8,Refund,done,i
`
	charges := []string{"type=charge", "status=done"}
	refunds := []string{"type=refund", "status=done"}
	for _, c := range []struct {
		where []string
		call  Call
		want  error
	}{
		{charges, Call{IDs: []string{"1"}}, nil},
		{charges, Call{SharedIDs: []string{"1"}}, ErrSharedID},
		{charges, Call{IDs: []string{"2"}}, ErrSeveralRows},
		{charges, Call{IDs: []string{"3"}}, ErrExcluded},
		{charges, Call{IDs: []string{"4"}}, ErrSimilarID},
		{charges, Call{IDs: []string{"5"}}, ErrSimilarID},
		{charges, Call{IDs: []string{"6"}}, ErrNoRow},
		{charges, Call{IDs: []string{"1041"}}, ErrSimilarID},
		{[]string{"status=done"}, Call{IDs: []string{"7"}}, ErrMixedTypes},
		{refunds, Call{IDs: []string{"7"}, Undo: true}, ErrExcluded},
		{refunds, Call{IDs: []string{"8"}, Undo: true}, ErrExcluded},
		{refunds, Call{IDs: []string{"1"}, Undo: true}, nil},
		{refunds, Call{IDs: []string{"2"}, Undo: true}, ErrNoRow},
		{refunds, Call{IDs: []string{"3"}, Undo: true}, ErrExcluded},
	} {
		f, err := Parse([]byte(data), Options{Match: "order", Where: c.where})
		require.NoError(t, err)
		c.call.Key = "key"
		_, err = f.Find(c.call, f.UnknownRows(map[string]bool{"1": true, "2": true, "3": true}))
		require.ErrorIs(t, err, c.want, "%+v", c)
	}
}

func TestFind_UndoNeedsTypeOrID(t *testing.T) {
	t.Parallel()
	const data = "Order,Currency,Card Type,Transaction,Type,Refund ID\n1,usd,visa,a,refund,re_1\n2,usd,amex,b,refund,re_2\n"
	for where, want := range map[string]error{
		"Currency=usd": ErrMayBeCall, "Card Type=visa": ErrMayBeCall, "Transaction=a": ErrMayBeCall, "Type=*": ErrMayBeCall,
		"Type=refund": nil, "Refund ID=*": nil,
	} {
		f, err := Parse([]byte(data), Options{Match: "Order", Where: []string{where}})
		require.NoError(t, err)
		_, err = f.Find(Call{Key: "key", IDs: []string{"1"}, Undo: true}, Unknown{})
		require.ErrorIs(t, err, want, where)
	}
}

func TestParse_CompleteExportNeedsItsTime(t *testing.T) {
	t.Parallel()
	_, err := Parse([]byte("order\n1\n"), Options{Match: "order", Complete: new(1)})
	require.ErrorContains(t, err, "needs the time")
}
