package destinations

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPlan_RequiresOnRejectedAfterTheCreate(t *testing.T) {
	t.Parallel()
	const withoutCreates = "unique_by: { Placed: id, Returned: id }\n"
	for name, c := range map[string]struct{ source, on, keys, want string }{
		"a create":              {lifecycle, "Placed", "", ""},
		"a refund":              {lifecycle, "Returned", "", "on_rejected is required, because other runs on Returned"},
		"a fee for a cancel":    {lifecycle, "Canceled", "", "runs on Canceled"},
		"a capture":             {lifecycle, "Shipped", "after: pay", "runs on Shipped"},
		"a create and a change": {lifecycle, "[Placed, Shipped]", "", "runs on Shipped"},
		"a debt":                {lifecycle, "Returned", parks, ""},
		"the default is stated": {lifecycle, "Returned", "on_rejected: compensate", ""},
		"no created_by":         {withoutCreates, "Returned", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := files{bareFileOn("pay", "order", "Placed", ""), bareFileOn("other", "order", c.on, c.keys)}
			requireRefusal(t, NewPlan(PlanConfig{Files: all, Sources: orderSource(t, c.source)}), c.want)
		})
	}
}

// requireRefusal requires that a refusal contains want, or that there is none if want is empty.
func requireRefusal(t *testing.T, plan Plan, want string) {
	t.Helper()
	if want == "" {
		require.NoError(t, refusals(plan))
		return
	}
	require.ErrorContains(t, refusals(plan), want)
}

func TestPlan_RefusesACallThatIsSwitchedOff(t *testing.T) {
	t.Parallel()
	const (
		off     = "when: false\n"
		notice  = "on_rejected: ignore\n"
		refused = "run `ebb destination pause pre-pay"
	)
	for name, c := range map[string]struct{ prepay, other, want string }{
		"alone":                        {off, "", refused},
		"quoted":                       {`when: "false"`, "", refused},
		"a notice":                     {off + notice, "", ""},
		"another condition":            {"when: event.total > 0", "", ""},
		"a guard":                      {off, "when: '!has(from.`pre-pay`)'", ""},
		"a guard and more":             {off, "when: 'event.total > 0 && !has(from.`pre-pay`)'", ""},
		"a guard in a notice":          {off, notice + "when: '!has(from.`pre-pay`)'", refused},
		"a guard against another call": {off, "when: '!has(from.stock)'", refused},
		"a guard or more":              {off, "when: 'event.total > 0 || !has(from.`pre-pay`)'", ""},
		"a negated member":             {off, "when: '!from.`pre-pay`.declined'", refused},
		"a missing member":             {off, "when: '!has(from.`pre-pay`.error)'", refused},
		"a negated guard":              {off, "when: '!(event.total == 0 || !has(from.`pre-pay`))'", refused},
		"the advice names the guard":   {off, "", "the condition !has(from.`pre-pay`);"},
		"a capture that needs it":      {off, "when: has(from.`pre-pay`)", refused},
		"a call that runs after it":    {off, "after: pre-pay", refused},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := files{
				fileOn("stock", "order", "Placed", ""), fileOn("pre-pay", "order", "Placed", c.prepay), fileOn("other", "order", "Shipped", c.other),
			}
			requireRefusal(t, NewPlan(PlanConfig{Files: all, Sources: orderSource(t, lifecycle)}), c.want)
		})
	}
}

func TestPlan_KeepsTheGuardOfACallThatIsSwitchedOff(t *testing.T) {
	t.Parallel()
	prepay := fileOn("prepay", "order", "Placed", "when: false")
	cfg := PlanConfig{
		Files:   files{prepay, fileOn("postpay", "order", "Shipped", "when: '!has(from.prepay)'")},
		Sources: orderSource(t, lifecycle),
	}
	cfg.Registered = next(NewPlan(cfg))

	cfg.Files = files{prepay}
	cfg.Prune = true
	requireRefusal(t, NewPlan(cfg), "no destination stands in for it")
}
