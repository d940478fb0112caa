package apply_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func TestCheck_WarnsOfANoticeThatDelaysAnOutcome(t *testing.T) {
	t.Parallel()
	const notice = "on_rejected: ignore, undo: none"
	for name, c := range map[string]struct{ mail, pay, want string }{
		"default retries":   {mail: "on: [placed, noted], " + notice, want: "the outcome of placed waits for up to 24 h"},
		"long retries":      {mail: "on: placed, retry: { max_elapsed: 2h }, " + notice, want: "waits for up to 2 h"},
		"short retries":     {mail: "on: placed, retry: { max_elapsed: 1h }, " + notice},
		"its own event":     {mail: "on: noted, " + notice},
		"only notices":      {mail: "on: placed, " + notice, pay: notice},
		"an undo":           {mail: "on: placed, on_rejected: ignore"},
		"a fatal rejection": {mail: "on: placed, undo: none"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			flowtest.Files{
				"sources/order.yaml":  "{ aggregate: order, topic: orders, unique_by: { placed: id } }",
				"consumers/mail.yaml": "{ destination: mail, handler: go, idempotent: true, " + c.mail + " }",
				"consumers/pay.yaml":  "{ destination: pay, handler: go, idempotent: true, on: placed, " + c.pay + " }",
			}.Write(t, dir)
			checked, err := apply.Check(apply.CheckConfig{Paths: []string{dir}})
			require.NoError(t, err)
			var warnings []string
			for _, file := range checked.Files {
				for _, warning := range file.Warnings {
					warnings = append(warnings, warning.String())
				}
			}
			if c.want == "" {
				require.Empty(t, warnings)
				return
			}
			require.Len(t, warnings, 1)
			require.Contains(t, warnings[0], c.want)
		})
	}
}
