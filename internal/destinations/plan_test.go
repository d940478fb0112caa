package destinations

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

type files = []yamlfile.File

// destinationFile returns the file of a destination that posts OrderCreated events to a path. extra
// holds further lines.
func destinationFile(name, path string, extra ...string) yamlfile.File {
	const text = "destination: %s\naggregate: order\non: OrderCreated\nbase_url: http://api\nidempotent: true\n" +
		"request: { url: %s }\nresult: [ { succeeded: status == 200 } ]\nundo: none\n%s\n"
	return yamlfile.File{Path: name + ".yaml", Data: fmt.Appendf(nil, text, name, path, strings.Join(extra, "\n"))}
}

// edited returns file with one replacement.
func edited(file yamlfile.File, from, to string) yamlfile.File {
	file.Data = []byte(strings.Replace(string(file.Data), from, to, 1))
	return file
}

// registry is an in-memory store of registered versions, with the sources order and trip.
type registry struct{ versions []*sagastore.Version }

func (r *registry) apply(cfg PlanConfig) Plan {
	cfg.Registered = r.versions
	cfg.Sources = sources.Set{
		{Spec: &sources.Spec{Aggregate: "order", CreatedBy: []string{"OrderCreated"}}, Number: 1},
		{Spec: &sources.Spec{Aggregate: "trip"}, Number: 1},
	}
	plan := NewPlan(cfg)
	for _, v := range plan.Next {
		if v.Removed {
			v.Destination = sagastore.Latest(r.versions)[v.Name].Destination
		}
		r.versions = append(r.versions, v)
	}
	return plan
}

// active returns the names of the active destinations, separated by spaces.
func (r *registry) active() string {
	var names []string
	for _, spec := range ActiveSpecs(r.versions) {
		names = append(names, spec.Name)
	}
	return strings.Join(names, " ")
}

// changes describes the entries that change or are refused.
func changes(plan Plan) string {
	var parts []string
	for _, e := range plan.Entries {
		if e.Err != nil {
			parts = append(parts, e.Name+" refused")
		} else if e.Action != sagastore.Unchanged {
			parts = append(parts, fmt.Sprintf("%s %s %d", e.Name, e.Action, e.Version))
		}
	}
	return strings.Join(parts, ", ")
}

func refusals(plan Plan) (err error) {
	for _, e := range plan.Entries {
		err = errors.Join(err, e.Err)
	}
	return err
}

func TestNewPlan_OldFilesRollBack(t *testing.T) {
	t.Parallel()
	var r registry
	old := PlanConfig{Files: files{destinationFile("billing", "/old")}}
	require.Equal(t, "billing added 1", changes(r.apply(old)))
	require.Empty(t, changes(r.apply(old)))
	require.Equal(t, "billing changed 2", changes(r.apply(PlanConfig{Files: files{destinationFile("billing", "/new")}})))
	require.Equal(t, "billing changed 3", changes(r.apply(old)))
}

func TestNewPlan_RefusesOnlyWhatIsAtFault(t *testing.T) {
	t.Parallel()
	billing := destinationFile("billing", "/charges")
	shipping := destinationFile("shipping", "/labels", "after: billing")
	mail := destinationFile("mail", "/mail")
	crm := destinationFile("crm", "/deals")
	halfWritten := yamlfile.File{Path: "mail.yaml", Data: []byte("destination: [")}
	copied := edited(billing, "/charges", "/other")
	copied.Path = "a-copy.yaml"
	otherEvent := func(file yamlfile.File) yamlfile.File { return edited(file, "OrderCreated", "OrderUpdated") }
	for name, tc := range map[string]struct {
		files        files
		want, reason string
	}{
		"deleted file":    {files{billing, shipping}, "mail removed 2", ""},
		"no files":        {nil, "billing refused, mail refused, shipping refused", "no destination subscribes"},
		"invalid file":    {files{billing, shipping, halfWritten, crm}, "crm added 1, mail refused", "mail.yaml:1:"},
		"unreadable file": {files{billing, shipping, {Path: "mail.yaml", Err: errors.New("denied")}}, "mail refused", "denied"},
		"invalid file of an unknown destination": {
			files{billing, shipping, {Path: "other.yaml"}}, "mail refused, other refused", "an invalid or refused file may be meant to replace it",
		},
		"unknown dependency": {
			files{billing, shipping, mail, crm, destinationFile("sms", "/sms", "after: nobody")},
			"crm added 1, sms refused", `sms.yaml:9:8: after refers to unknown destination "nobody"`,
		},
		"unknown source": {
			files{billing, shipping, edited(mail, "aggregate: order", "aggregate: orders"), crm},
			"crm added 1, mail refused", `did you mean "order"?`,
		},
		"removal of a dependency": {files{shipping}, "billing refused, mail removed 2", `shipping.yaml:9:8: after refers to unknown`},
		"cycle": {
			files{destinationFile("billing", "/charges", "after: shipping"), shipping, mail, crm}, "billing refused, crm added 1", "cycle",
		},
		"one name in two files": {files{copied, billing, shipping, mail, crm}, "billing refused, billing refused, crm added 1", "defined twice"},
		"redact without a key": {
			files{billing, shipping, destinationFile("mail", "/mail", "redact: { body: [$.address] }"), crm},
			"crm added 1, mail refused", "EBB_ENCRYPTION_KEY",
		},
		"refused change that may replace a deleted file": {
			files{billing, destinationFile("shipping", "/shipments", "after: nobody")}, "mail refused, shipping refused", "unknown destination",
		},
		"create event without a destination": {
			files{otherEvent(billing), otherEvent(shipping), otherEvent(mail), edited(crm, "aggregate: order", "aggregate: trip")},
			"billing refused, crm added 1, mail refused, shipping refused", "no destination subscribes",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var r registry
			r.apply(PlanConfig{Files: files{billing, shipping, mail}})
			plan := r.apply(PlanConfig{Files: tc.files, Prune: true})
			require.Equal(t, tc.want, changes(plan))
			if tc.reason != "" {
				require.ErrorContains(t, refusals(plan), tc.reason)
			}
		})
	}
}

func TestNewPlan_LeavesSkippedDestinationsAlone(t *testing.T) {
	t.Parallel()
	var r registry
	r.apply(PlanConfig{Files: files{destinationFile("billing", "/charges"), destinationFile("mail", "/mail")}})
	plan := r.apply(PlanConfig{
		Files: files{destinationFile("billing", "/new"), edited(destinationFile("crm", "/deals"), "aggregate: order", "aggregate: trip")},
		Prune: true,
		Skip:  func(s *config.Spec) bool { return s.Aggregate == "order" },
	})
	require.Equal(t, "crm added 1", changes(plan))
	require.Len(t, plan.Entries, 1)
}

// With two source files of which one is invalid, the valid one is not the only source.
func TestNewPlan_DoesNotGuessAggregateBesideInvalidSource(t *testing.T) {
	t.Parallel()
	cfg := PlanConfig{
		Files:   files{edited(destinationFile("billing", "/charges"), "aggregate: order\n", "")},
		Sources: sources.Set{{Spec: &sources.Spec{Aggregate: "order"}, Number: 1}},
	}
	require.Equal(t, "billing added 1", changes(NewPlan(cfg)))
	cfg.SourcesIncomplete = true
	require.ErrorContains(t, refusals(NewPlan(cfg)), "aggregate is required")
}

// If the old and the new name were both active, every call would be made twice.
func TestNewPlan_RenameKeepsOneDestinationActive(t *testing.T) {
	t.Parallel()
	charge := func(name string, extra ...string) yamlfile.File {
		return destinationFile(name, "/v1/charges", extra...)
	}
	pay := charge("pay")
	payments := charge("payments")
	declared := charge("payments", "renamed_from: pay")
	moved := destinationFile("payments", "/intents")
	ship := func(after string) yamlfile.File { return destinationFile("ship", "/labels", "after: "+after) }
	handler := yamlfile.File{Path: "p.yaml", Data: []byte("destination: payments\naggregate: order\non: OrderCreated\nhandler: go")}
	const keep, prune = false, true
	const accepted, refused = false, true
	// Each step applies files to a registry that starts with pay.
	type step struct {
		prune   bool
		files   files
		active  string
		refused bool
	}
	for name, steps := range map[string][]step{
		"undeclared":    {{keep, files{payments}, "pay", refused}, {keep, files{declared}, "payments", accepted}},
		"other address": {{keep, files{edited(destinationFile("payments", "/charges/"), "http://api", "${env:PSP}/api/v2")}, "pay", refused}},
		"other path": {
			{keep, files{moved}, "pay", refused},
			{keep, files{destinationFile("payments", "/intents", "renamed_from: pay")}, "payments", accepted},
		},
		"to a Go handler": {{keep, files{handler}, "pay", refused}},
		"distinct":        {{keep, files{pay, charge("payments", "distinct_from: pay")}, "pay payments", accepted}},
		"other provider": {
			{keep, files{charge("payments", "distinct_from: pay")}, "pay", refused},
			{prune, files{charge("payments", "distinct_from: pay")}, "payments", accepted},
		},
		"from a Go handler": {
			{prune, files{handler}, "payments", accepted},
			{keep, files{charge("psp")}, "payments", refused},
			{keep, files{handler, charge("psp")}, "payments psp", accepted},
		},
		"beside a missing file": {
			{keep, files{pay, destinationFile("mail", "/mail")}, "mail pay", accepted},
			{keep, files{declared}, "mail pay", refused},
			{keep, files{declared, destinationFile("mail", "/mail")}, "mail payments", accepted},
		},
		"edited to take over the event": {
			{keep, files{pay, edited(moved, "OrderCreated", "OrderUpdated")}, "pay payments", accepted},
			{keep, files{moved}, "pay payments", refused},
			{prune, files{moved}, "payments", accepted},
		},
		"edited to take over the call": {
			{keep, files{pay, destinationFile("payments", "/trial")}, "pay payments", accepted},
			{keep, files{destinationFile("payments", "/trial")}, "pay payments", accepted},
			{keep, files{moved}, "pay payments", refused},
			{prune, files{moved}, "payments", accepted},
		},
		"other event":   {{keep, files{edited(moved, "OrderCreated", "OrderUpdated")}, "pay payments", accepted}},
		"old file kept": {{keep, files{pay, moved}, "pay payments", accepted}},
		"abandoned":     {{keep, files{payments}, "pay", refused}, {keep, files{pay}, "pay", accepted}},
		"pruned":        {{prune, files{payments}, "pay", refused}, {prune, files{declared}, "payments", accepted}},
		"replaced":      {{prune, files{moved}, "payments", accepted}},
		"copy, then delete": {
			{prune, files{pay, payments}, "pay", refused}, {prune, files{declared}, "payments", accepted},
		},
		"declared, old file kept": {{prune, files{pay, declared}, "pay", refused}},
		"invalid new file": {
			{prune, files{charge("payments", "after: typo")}, "pay", refused}, {prune, files{declared}, "payments", accepted},
		},
		"beside a refused file": {{prune, files{moved, destinationFile("crm", "/deals", "after: typo")}, "pay", refused}},
		"undone": {
			{keep, files{declared}, "payments", accepted}, {keep, files{pay}, "payments", refused}, {prune, files{pay}, "pay", accepted},
		},
		"renamed back": {
			{keep, files{declared}, "payments", accepted}, {keep, files{charge("pay", "renamed_from: payments")}, "pay", accepted},
		},
		"two successors": {{prune, files{declared, destinationFile("psp", "/intents", "renamed_from: pay")}, "pay", refused}},
		"split":          {{prune, files{declared, charge("psp", "renamed_from: pay", "distinct_from: payments")}, "payments psp", accepted}},
		"old file returns": {
			{prune, files{declared}, "payments", accepted}, {prune, files{moved}, "payments", accepted},
			{prune, files{moved, pay}, "payments", refused},
			{prune, files{moved, charge("pay", "distinct_from: payments")}, "pay payments", accepted},
		},
		"dependent updated late": {
			{prune, files{pay, ship("pay")}, "pay ship", accepted},
			{prune, files{declared, ship("pay")}, "pay ship", refused},
			{prune, files{declared, ship("payments")}, "payments ship", accepted},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var r registry
			for i, s := range slices.Insert(steps, 0, step{keep, files{pay}, "pay", accepted}) {
				plan := r.apply(PlanConfig{Files: s.files, Prune: s.prune})
				require.Equal(t, s.active, r.active(), "step %d", i)
				require.Equal(t, s.refused, refusals(plan) != nil, "step %d: %v", i, refusals(plan))
			}
		})
	}
}
