package consumertest_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/consumers/consumertest"
)

// contractOf returns the contract of a handler whose file has additional keys.
func contractOf(t *testing.T, bank *Bank, h consumers.Handler[Order, Charge], keys string) consumertest.Contract {
	t.Helper()
	return consumertest.Contract{
		File:     filepath.Join(shop(t, keys, nil), paymentsFile),
		Register: func(client *consumers.Client) { consumers.Add(client, "payments", h) },
		Input:    Order{Card: "visa", Cents: 500},
		Effects:  bank.Balance,
	}
}

func refundEveryTime(_ context.Context, p Payments, c call) error {
	p.bank.balance -= c.Input.Cents
	return nil
}

// onRetry returns a handler that calls retry instead of Do for a known key.
func onRetry(retry func(*Bank, *record) (Charge, error)) altered {
	return altered{do: func(ctx context.Context, p Payments, c call) (Charge, error) {
		if r := p.bank.charges[c.IdempotencyKey]; r != nil {
			return retry(p.bank, r)
		}
		return p.Do(ctx, c)
	}}
}

func always(charge Charge, err error) func(context.Context, Payments, call) (Charge, error) {
	return func(context.Context, Payments, call) (Charge, error) { return charge, err }
}

func TestCheckContract_CatchesBrokenHandlers(t *testing.T) {
	t.Parallel()
	for want, h := range map[string]altered{
		"Do is not idempotent: a second call with the same key changed Effects from 500 to 1000": onRetry(
			func(b *Bank, r *record) (Charge, error) {
				b.balance += r.cents
				return r.Charge, nil
			}),
		`the same key returned {"id":""}, want {"id":"ch_1"}`: onRetry(func(*Bank, *record) (Charge, error) { return Charge{}, nil }),
		`the same key returned the error "duplicate"`:         onRetry(func(*Bank, *record) (Charge, error) { return Charge{}, errors.New("duplicate") }),

		"Do succeeded, but Effects is still 0":         {do: always(Charge{ID: "ch_1"}, nil)},
		`Do must succeed, but returned the error "no"`: {do: always(Charge{}, consumers.Reject(errors.New("no")))},
		"Undo succeeded, but Effects is still 500":     {undo: func(context.Context, Payments, call) error { return nil }},
		"Undo: panic: oops":                            {undo: func(context.Context, Payments, call) error { panic("oops") }},

		"Undo is not idempotent: a second call with the same key changed Effects from 0 to -500": {undo: refundEveryTime},

		`a second call with the same key returned the error "already refunded"`: {undo: func(ctx context.Context, p Payments, c call) error {
			if p.bank.balance == 0 {
				return consumers.Reject(errors.New("already refunded"))
			}
			return refundEveryTime(ctx, p, c)
		}},

		"Find returned ErrNotFound after Do": {find: always(Charge{}, consumers.ErrNotFound)},
		"before Do, want ErrNotFound":        {find: always(Charge{}, nil)},
		"Find must have no effect":           {find: func(ctx context.Context, p Payments, c call) (Charge, error) { return p.Do(ctx, c) }},
		`Find returned {"id":"ch_1"} for another key`: {find: func(_ context.Context, p Payments, _ call) (Charge, error) {
			for _, r := range p.bank.charges {
				return r.Charge, nil
			}
			return Charge{}, consumers.ErrNotFound
		}},
		`Find returned {"id":"other"} after Do`: {find: func(ctx context.Context, p Payments, c call) (Charge, error) {
			_, err := p.Find(ctx, c)
			return Charge{ID: "other"}, err
		}},
		"with a new key for an order that was undone: Do succeeded, but": {do: func(ctx context.Context, p Payments, c call) (Charge, error) {
			for _, r := range p.bank.charges {
				return r.Charge, nil
			}
			return p.Do(ctx, c)
		}},
	} {
		h.bank = NewBank()
		require.ErrorContains(t, consumertest.CheckContract(t.Context(), contractOf(t, h.bank, h, "")), want)
	}
}

func TestCheckContract_ReadOnlyStepNeedsNoEffects(t *testing.T) {
	t.Parallel()
	bank := NewBank()
	contract := contractOf(t, bank, priceList{}, "")
	const file = "{ destination: payments, on: placed, handler: go, idempotent: true, undo: none }"
	require.NoError(t, os.WriteFile(contract.File, []byte(file), 0o600))
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), contract), "if Do only reads, leave Contract.Effects unset")
	contract.Effects = nil
	require.NoError(t, consumertest.CheckContract(t.Context(), contract))

	contract.Input = Order{Card: "visa"}
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), contract), "Do must succeed")

	const capture = "{ destination: payments, on: placed, handler: go, idempotent: true, undo: none, pivot: true }"
	require.NoError(t, os.WriteFile(contract.File, []byte(capture), 0o600))
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), contract), "Effects is required")

	withUndo := contractOf(t, bank, Payments{bank}, "")
	withUndo.Effects = nil
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), withUndo), "Effects is required")
}

// priceList is a handler that only reads.
type priceList struct{}

func (priceList) Do(_ context.Context, c call) (Charge, error) {
	if c.Input.Cents == 0 {
		return Charge{}, errors.New("no such price")
	}
	return Charge{ID: "standard"}, nil
}

func TestCheckContract_CatchesKeysThatARestartLoses(t *testing.T) {
	t.Parallel()
	bank := NewBank()
	contract := contractOf(t, bank, nil, "")
	contract.Register = func(client *consumers.Client) {
		seen := map[string]bool{}
		consumers.Add(client, "payments", altered{Payments: Payments{bank}, undo: func(ctx context.Context, p Payments, c call) error {
			if seen[c.IdempotencyKey] {
				return nil
			}
			seen[c.IdempotencyKey] = true
			return refundEveryTime(ctx, p, c)
		}})
	}
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), contract), "Undo is not idempotent")
}

func TestCheckContract_NamesTheMissingHandler(t *testing.T) {
	t.Parallel()
	bank := NewBank()
	contract := contractOf(t, bank, nil, "")
	contract.Register = func(client *consumers.Client) { consumers.Add(client, "payouts", Payments{bank}) }
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), contract), "has the destination payments, but Register adds only payouts")
}

func TestCheckContract_ChecksOnlyWhatTheFileClaims(t *testing.T) {
	t.Parallel()
	for _, keys := range []string{"undo: { idempotent: false }", "undo: none"} {
		h := altered{Payments: Payments{NewBank()}, undo: refundEveryTime}
		require.NoError(t, consumertest.CheckContract(t.Context(), contractOf(t, h.bank, h, keys)))
	}
}

func TestCheckContract_PendingCalls(t *testing.T) {
	t.Parallel()
	bank := NewBank()
	contract := contractOf(t, bank, Payments{bank}, "")
	contract.Input = Order{Card: "needs-approval", Cents: 500}
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), contract), "make it succeed in Contract.Complete")

	hasty := altered{Payments: Payments{bank}, poll: always(Charge{ID: "ch_1"}, nil)}
	contract.Register = contractOf(t, bank, hasty, "").Register
	contract.Complete = bank.Approve
	require.ErrorContains(t, consumertest.CheckContract(t.Context(), contract), "while Do is pending, want ErrPending")

	require.NoError(t, consumertest.CheckContract(t.Context(), contractOf(t, bank, slowRefunds{Payments{bank}}, "undo: { poll: true }")))
	require.Zero(t, bank.balance)
}

// findsCharges mistakes the charge for its refund.
type findsCharges struct{ Payments }

func (findsCharges) FindUndo(context.Context, call, Charge) error { return nil }

// allowsLateDo does not stop a charge that arrives after its refund.
type allowsLateDo struct{ Payments }

func (a allowsLateDo) UndoByKey(context.Context, call) error {
	a.bank.balance = 0
	return nil
}

func TestCheckContract_OptionalUndoMethods(t *testing.T) {
	t.Parallel()
	check := func(h consumers.Handler[Order, Charge], bank *Bank, keys string) error {
		return consumertest.CheckContract(t.Context(), contractOf(t, bank, h, keys))
	}
	p := Payments{NewBank()}
	require.ErrorContains(t, check(findsCharges{p}, p.bank, ""), "the handler implements FindUndo")
	require.ErrorContains(t, check(findsCharges{p}, p.bank, "undo: { find: true }"), "FindUndo returned nil before Undo")
	require.ErrorContains(t, check(allowsLateDo{p}, p.bank, "undo: { by_key: true }"), "a Do that arrived after UndoByKey")
}

type Refund struct {
	Cents int `json:"cents"`
}

// reportsRefunds returns the amount of a refund. If it is forgetful, a repeated Undo returns no output.
type reportsRefunds struct {
	Payments
	forgetful bool
}

func (r reportsRefunds) Undo(ctx context.Context, c call, charge Charge) (Refund, error) {
	if r.forgetful && r.bank.refunded[c.IdempotencyKey] {
		return Refund{}, nil
	}
	return Refund{Cents: c.Input.Cents}, r.Payments.Undo(ctx, c, charge)
}

func TestCheckContract_ComparesTheOutputsOfUndo(t *testing.T) {
	t.Parallel()
	p := Payments{NewBank()}
	require.NoError(t, consumertest.CheckContract(t.Context(), contractOf(t, p.bank, reportsRefunds{Payments: p}, "")))

	err := consumertest.CheckContract(t.Context(), contractOf(t, p.bank, reportsRefunds{Payments: p, forgetful: true}, ""))
	require.ErrorContains(t, err, `a second call with the same key returned nil, want {"cents":`)
}
