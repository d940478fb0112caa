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

func TestFolder_RenameKeepsOneDestinationActive(t *testing.T) {
	t.Parallel()
	yaml := func(name, base, path, extra string) config.File {
		const text = "destination: %s\non: OrderCreated\nbase_url: %s\nidempotent: true\nrequest: { url: %s }\nrevert: none\n%s\n"
		return config.File{Path: name + ".yaml", Data: fmt.Appendf(nil, text, name, base, path, extra)}
	}
	charge := func(name, extra string) config.File { return yaml(name, "http://psp", "/v1/charges", extra) }
	pay, payments, declared := charge("pay", ""), charge("payments", ""), charge("payments", "renamed_from: pay")
	mail := file(t, "mail", 0)
	type files = []config.File
	// A step shows files to a process, which starts on first use. Process "first" has registered pay.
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
		"reverted":          {{"new", files{declared}, "payments", false}, {"new", files{pay}, "pay", false}},
		"renamed back":      {{"new", files{declared}, "payments", false}, {"back", files{charge("pay", "renamed_from: payments")}, "pay", false}},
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
			store, err := sagastore.Open(sagastore.Config{Pool: testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), Encoder: noEncoder{}})
			require.NoError(t, err)
			processes := map[string]*Folder{}
			for i, s := range append([]step{{"first", files{pay}, "pay", false}}, steps...) {
				f := processes[s.process]
				if f == nil {
					f = NewFolder(FolderConfig{Store: store, Worker: s.process, Only: "mail"})
					processes[s.process], f.alone = f, s.process == "alone"
					require.Error(t, f.Err())
				}
				require.NoError(t, f.take(t.Context(), append(s.files, mail)))
				require.NoError(t, f.Err())
				versions, err := store.Versions(t.Context())
				require.NoError(t, err)
				var active []string
				for _, spec := range InForce(versions) {
					active = append(active, spec.Name)
				}
				require.ElementsMatch(t, strings.Fields("mail "+s.active), active, "step %d", i)
				require.Equal(t, s.problem, len(f.problems) > 0, "step %d: %v", i, f.problems)
			}
		})
	}
}
