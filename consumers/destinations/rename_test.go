package destinations

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

func TestDir_RenameKeepsOneDestinationActive(t *testing.T) {
	t.Parallel()
	yaml := func(name, base, path, extra string) config.File {
		const text = "destination: %s\non: OrderCreated\nbase_url: %s\nidempotent: true\nrequest: { url: %s }\n" +
			"result: [ { succeeded: status == 200 } ]\nundo: none\n%s\n"
		return config.File{Path: name + ".yaml", Data: fmt.Appendf(nil, text, name, base, path, extra)}
	}
	charge := func(name, extra string) config.File { return yaml(name, "http://psp", "/v1/charges", extra) }
	pay, payments, declared := charge("pay", ""), charge("payments", ""), charge("payments", "renamed_from: pay")
	moved := yaml("payments", "http://psp", "/intents", "")
	mail := file(t, "mail", 0)
	type files = []config.File
	// Each step passes files to a process, which starts on first use. Process "first" has already
	// registered pay.
	type step struct {
		process string
		files   files
		active  string
		problem bool
	}
	for name, steps := range map[string][]step{
		"restart":           {{"new", files{payments}, "pay", true}, {"new", files{declared}, "payments", false}},
		"other address":     {{"new", files{yaml("payments", "${env:PSP}/api/v2", "/charges/", "")}, "pay", true}},
		"both":              {{"new", files{charge("payments", "distinct_from: pay")}, "pay payments", false}},
		"unrelated file":    {{"new", files{yaml("crm", "http://psp", "/v1/contacts", "")}, "crm pay", false}},
		"abandoned":         {{"new", files{payments}, "pay", true}, {"new", files{pay}, "pay", false}},
		"while running":     {{"first", files{payments}, "payments", false}, {"first", files{pay}, "pay", false}},
		"copy, then delete": {{"first", files{pay, payments}, "pay", true}, {"first", files{payments}, "payments", false}},
		"old file kept":     {{"new", files{pay, declared}, "pay", true}},
		"invalid new file":  {{"first", files{charge("payments", "after: typo")}, "pay", true}, {"first", files{payments}, "payments", false}},
		"undone":            {{"new", files{declared}, "payments", false}, {"new", files{pay}, "pay", false}},
		"renamed back": {
			{"new", files{declared}, "payments", false}, {"back", files{charge("pay", "renamed_from: payments")}, "pay", false},
		},
		"two successors": {{"first", files{declared, yaml("psp", "http://psp", "/intents", "renamed_from: pay")}, "pay", true}},
		"split":          {{"first", files{declared, charge("psp", "renamed_from: pay\ndistinct_from: payments")}, "payments psp", false}},
		"other path": {
			{"all", files{moved}, "pay", true}, {"all", files{moved, yaml("crm", "http://crm", "/deals", "")}, "pay", true},
			{"all", files{yaml("payments", "http://psp", "/intents", "renamed_from: pay")}, "payments", false},
		},
		"to a Go handler": {
			{"all", files{{Path: "p.yaml", Data: []byte("destination: payments\non: OrderCreated\nhandler: go")}}, "pay", true},
		},
		"other path, distinct":  {{"all", files{yaml("crm", "http://crm", "/deals", "distinct_from: pay")}, "crm pay", false}},
		"other path, file kept": {{"all", files{pay, moved}, "pay payments", false}},
		"old file returns": {
			{"first", files{declared}, "payments", false}, {"first", files{moved}, "payments", false},
			{"first", files{moved, pay}, "payments", true},
			{"first", files{moved, charge("pay", "distinct_from: payments")}, "pay payments", false},
		},
		"rolling": {
			{"held", files{payments}, "pay", true}, {"new", files{declared}, "payments", false}, {"held", files{payments}, "payments", false},
			{"first", files{pay}, "payments", false}, {"old", files{pay}, "payments", false}, {"alone", files{pay}, "payments", true},
		},
		"dependent updated late": {
			{"first", files{pay, file(t, "ship", 0, "pay")}, "pay ship", false},
			{"first", files{payments, file(t, "ship", 0, "pay")}, "pay ship", true},
			{"first", files{payments, file(t, "ship", 0, "payments")}, "payments ship", false},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			store, err := sagastore.Open(sagastore.Config{
				Env: testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource))), Encoder: noEncoder{},
			})
			require.NoError(t, err)
			processes := map[string]*Dir{}
			for i, s := range append([]step{{"first", files{pay}, "pay", false}}, steps...) {
				f := processes[s.process]
				if f == nil {
					f = NewDir(DirConfig{Store: store, Worker: s.process, Only: "mail", ServesAll: s.process == "all"})
					processes[s.process], f.alone = f, s.process == "alone"
					require.Error(t, f.Err())
				}
				require.NoError(t, f.register(t.Context(), append(s.files, mail)))
				require.NoError(t, f.Err())
				versions, err := store.Versions(t.Context())
				require.NoError(t, err)
				var active []string
				for _, spec := range ActiveSpecs(versions) {
					active = append(active, spec.Name)
				}
				require.ElementsMatch(t, strings.Fields("mail "+s.active), active, "step %d", i)
				require.Equal(t, s.problem, len(f.problems) > 0, "step %d: %v", i, f.problems)
			}
		})
	}
}

func TestApply_CarriesLineagePauseAndHold(t *testing.T) {
	t.Parallel()
	spec := func(name, path, extra string) []*config.Spec {
		const text = "destination: %s\non: OrderCreated\nbase_url: http://psp\nidempotent: true\nrequest: { url: %s }\n" +
			"result: [ { succeeded: status == 200 } ]\nundo: none\n%s\n"
		s, err := config.Parse(name+".yaml", fmt.Appendf(nil, text, name, path, extra))
		require.NoError(t, err)
		return []*config.Spec{s}
	}
	pay, moved, mail := spec("pay", "/charges", ""), spec("payments", "/intents", "renamed_from: pay"), spec("mail", "/mail", "")
	type steps = [][]*config.Spec
	for name, c := range map[string]struct {
		steps  steps
		former string // of the last file
	}{
		"renamed":       {steps{moved}, "pay"},
		"undone":        {steps{moved, pay}, "payments"},
		"deleted first": {steps{nil, spec("payments", "/charges", "")}, "pay"},
		"second rename": {steps{moved, spec("psp", "/psp", "renamed_from: pay")}, "pay payments"},
		"distinct":      {steps{nil, spec("payments", "/charges", "distinct_from: pay")}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, pool, by := t.Context(), testkit.Pool(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource)),
				sagastore.Action{Who: "ops", Reason: "outage"}
			store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: noEncoder{}})
			require.NoError(t, err)
			_, err = Apply(ctx, store, pay, sagastore.Replace)
			require.NoError(t, err)
			require.NoError(t, store.Pause(ctx, "pay", 0, by))
			_, err = pool.Exec(ctx, "INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('pay', true, 'failures')")
			require.NoError(t, err)
			for _, files := range c.steps {
				_, err = Apply(ctx, store, append(files, mail...), sagastore.Replace)
				require.NoError(t, err)
			}
			versions, err := store.Versions(ctx)
			require.NoError(t, err)
			latest, current, inherits := sagastore.Latest(versions), c.steps[len(c.steps)-1][0].Name, c.former != ""
			require.Equal(t, c.former, strings.Join(latest[current].FormerNames, " "))
			require.Equal(t, inherits, Serves(latest, "pay", current))
			expect := func(paused bool) {
				t.Helper()
				backlog, err := store.BacklogOf(ctx, current)
				require.NoError(t, err)
				require.Equal(t, []bool{paused, inherits}, []bool{backlog.Paused, backlog.OnHold})
			}
			expect(inherits)
			require.NoError(t, store.Resume(ctx, "pay", by))
			expect(false)
			require.NoError(t, store.Pause(ctx, "pay", 0, by))
			expect(inherits)
		})
	}
}
