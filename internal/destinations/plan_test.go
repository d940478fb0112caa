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

// definitions is an in-memory store of registered versions, with the sources order and trip.
type definitions struct{ versions []*sagastore.Version }

func (defs *definitions) apply(cfg PlanConfig) Plan {
	cfg.Registered = defs.versions
	cfg.Sources = sources.Set{
		{Spec: sourceWithRules("order", "OrderCreated"), Number: 1},
		{Spec: sourceWithRules("trip"), Number: 1},
	}
	plan := NewPlan(cfg)
	for _, v := range next(plan) {
		if v.Removed {
			v.Destination = sagastore.Latest(defs.versions)[v.Name].Destination
		}
		defs.versions = append(defs.versions, v)
	}
	return plan
}

// next returns the versions of a plan that no fault holds back.
func next(plan Plan) []*sagastore.Version {
	var versions []*sagastore.Version
	for _, e := range plan.Entries {
		if e.Next != nil && len(plan.FaultsOf(e.Source)) == 0 {
			versions = append(versions, e.Next)
		}
	}
	return versions
}

// active returns the names of the active destinations, separated by spaces.
func (defs *definitions) active() string {
	var names []string
	for _, spec := range ActiveSpecs(defs.versions) {
		names = append(names, spec.Name)
	}
	return strings.Join(names, " ")
}

// changes describes the entries that change, wait or are refused.
func changes(plan Plan) string {
	var parts []string
	for _, e := range plan.Entries {
		switch {
		case e.Err != nil:
			parts = append(parts, e.Name+" refused")
		case e.Next == nil:
		case len(plan.FaultsOf(e.Source)) > 0:
			parts = append(parts, e.Name+" waits")
		default:
			parts = append(parts, fmt.Sprintf("%s %s %d", e.Name, e.Action, e.Next.Version))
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
	var defs definitions
	old := PlanConfig{Files: files{destinationFile("billing", "/old")}}
	require.Equal(t, "billing added 1", changes(defs.apply(old)))
	require.Empty(t, changes(defs.apply(old)))
	require.Equal(t, "billing changed 2", changes(defs.apply(PlanConfig{Files: files{destinationFile("billing", "/new")}})))
	require.Equal(t, "billing changed 3", changes(defs.apply(old)))
}

// ofTrip returns a file for the source trip instead of order.
func ofTrip(file yamlfile.File) yamlfile.File {
	return edited(file, "aggregate: order", "aggregate: trip")
}

// Each case also adds crm to the source order and hotel to the source trip, which shows how far its fault reaches.
func TestNewPlan_FaultHoldsBackItsSource(t *testing.T) {
	t.Parallel()
	billing := destinationFile("billing", "/charges")
	shipping := destinationFile("shipping", "/labels", "after: billing")
	mail := destinationFile("mail", "/mail")
	halfWritten := yamlfile.File{Path: "mail.yaml", Data: []byte("destination: [")}
	copied := edited(billing, "/charges", "/other")
	copied.Path = "a-copy.yaml"
	const keep, prune = false, true
	const none, order, all = "crm added 1, hotel added 1", "crm waits, hotel added 1", "crm waits, hotel waits"
	for name, tc := range map[string]struct {
		prune        bool
		files        files
		want, reason string
	}{
		"missing file": {keep, files{billing, shipping}, order, ""},
		"pruned file":  {prune, files{billing, shipping}, none + ", mail removed 2", ""},
		"declared rename": {
			keep, files{billing, shipping, destinationFile("sms", "/sms", "renamed_from: mail")}, none + ", mail removed 2, sms added 1", "",
		},
		"invalid file":    {keep, files{billing, shipping, halfWritten}, all + ", mail refused", "mail.yaml:1:"},
		"unreadable file": {keep, files{billing, shipping, {Path: "mail.yaml", Err: errors.New("denied")}}, all + ", mail refused", "denied"},
		"prune beside an invalid file": {
			prune, files{billing, shipping, {Path: "other.yaml"}}, all + ", mail waits, other refused", "other.yaml:1:",
		},
		"dependency on an invalid file": {
			keep, files{billing, edited(shipping, "after: billing", "after: sms"), mail, {Path: "sms.yaml"}},
			all + ", shipping waits, sms refused", "sms.yaml:1:",
		},
		"unknown source": {
			keep, files{billing, shipping, edited(mail, "aggregate: order", "aggregate: orders")}, all + ", mail refused", `did you mean "order"?`,
		},
		"omitted source": {
			keep, files{billing, shipping, edited(mail, "aggregate: order\n", "")}, all + ", mail refused", "aggregate is required",
		},
		"other source": {keep, files{billing, shipping, ofTrip(mail)}, none + ", mail changed 2", ""},
		"refused file that changes its source": {
			keep, files{billing, ofTrip(shipping), mail}, all + ", shipping refused", "belongs to the source order",
		},
		"other source, beside a missing file": {keep, files{billing, ofTrip(mail)}, all + ", mail waits", ""},
		"renamed to another source, beside a missing file": {
			keep, files{billing, ofTrip(destinationFile("sms", "/sms", "renamed_from: mail"))}, all + ", mail waits, sms waits", "",
		},
		"unknown dependency": {
			keep, files{billing, shipping, mail, destinationFile("sms", "/sms", "after: nobody")},
			order + ", sms refused", `sms.yaml:9:8: after refers to unknown destination "nobody"`,
		},
		"removal of a dependency": {
			prune, files{shipping, mail}, "billing waits, " + order + ", shipping refused",
			"the other changes would make it invalid: shipping.yaml:9:8: after refers to unknown",
		},
		"cycle": {keep, files{destinationFile("billing", "/charges", "after: shipping"), shipping, mail}, "billing refused, " + order, "cycle"},
		"one name in two files": {
			keep, files{copied, billing, shipping, mail}, "billing refused, billing refused, " + order, "defined twice",
		},
		"redact without a key": {
			keep, files{billing, shipping, destinationFile("mail", "/mail", "redact: { body: [$.address] }")},
			order + ", mail refused", "EBB_ENCRYPTION_KEY",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var defs definitions
			defs.apply(PlanConfig{Files: files{billing, shipping, mail}})
			added := files{destinationFile("crm", "/deals"), ofTrip(destinationFile("hotel", "/rooms"))}
			plan := defs.apply(PlanConfig{Files: append(added, tc.files...), Prune: tc.prune})
			require.Equal(t, tc.want, changes(plan))
			if tc.reason == "" {
				require.NoError(t, refusals(plan))
				return
			}
			require.ErrorContains(t, refusals(plan), tc.reason)
		})
	}
}

func TestNewPlan_KeepsADestinationForEachCreateEvent(t *testing.T) {
	t.Parallel()
	var defs definitions
	billing := destinationFile("billing", "/charges")
	defs.apply(PlanConfig{Files: files{billing}})

	plan := defs.apply(PlanConfig{Files: files{ofTrip(destinationFile("hotel", "/rooms"))}, Prune: true})
	require.Equal(t, "billing refused, hotel added 1", changes(plan))
	require.ErrorIs(t, refusals(plan), sagastore.ErrEmptyPlan)

	const later = "OrderUpdated\non_rejected: compensate"
	mail := edited(destinationFile("mail", "/mail"), "OrderCreated", later)
	plan = defs.apply(PlanConfig{Files: files{edited(billing, "OrderCreated", later), mail}, Prune: true})
	require.Equal(t, "billing refused, hotel removed 2, mail waits", changes(plan))
	require.ErrorIs(t, refusals(plan), sagastore.ErrEmptyPlan)
}

// A second source makes a file invalid that omits its aggregate, although nobody has touched it.
func TestNewPlan_RegisteredFileHoldsNothingBack(t *testing.T) {
	t.Parallel()
	billing := edited(destinationFile("billing", "/charges"), "aggregate: order\n", "")
	defs := definitions{versions: next(NewPlan(PlanConfig{Files: files{billing}, Sources: activeSources("order")}))}
	plan := defs.apply(PlanConfig{Files: files{billing, destinationFile("crm", "/deals", "after: billing")}})
	require.Equal(t, "billing refused, crm added 1", changes(plan))
}

func TestNewPlan_ExemptFileMayBeAbsent(t *testing.T) {
	t.Parallel()
	var defs definitions
	defs.apply(PlanConfig{Files: files{destinationFile("billing", "/charges")}})
	plan := defs.apply(PlanConfig{
		Files:       files{destinationFile("crm", "/deals")},
		NeedsNoFile: func(s *config.Spec) bool { return s.Name == "billing" },
	})
	require.Equal(t, "crm added 1", changes(plan))
}

func TestNewPlan_LeavesSkippedDestinationsAlone(t *testing.T) {
	t.Parallel()
	var defs definitions
	defs.apply(PlanConfig{Files: files{destinationFile("billing", "/charges")}})
	plan := defs.apply(PlanConfig{
		Files: files{destinationFile("billing", "/new"), destinationFile("crm", "/deals")},
		Skip:  func(s *config.Spec) bool { return s.Name == "billing" },
	})
	require.Equal(t, "crm added 1", changes(plan))
}

// The invalid source file may be the one that a destination names, or make its omitted aggregate ambiguous.
func TestNewPlan_BlamesNoDestinationForAnInvalidSourceFile(t *testing.T) {
	t.Parallel()
	plan := NewPlan(PlanConfig{
		Files:        files{edited(destinationFile("billing", "/charges"), "aggregate: order\n", ""), ofTrip(destinationFile("hotel", "/rooms"))},
		Sources:      activeSources("order"),
		SourceFaults: []Fault{{Subject: "trip.yaml"}},
	})
	require.Equal(t, "billing waits, hotel waits", changes(plan))
	require.Equal(t, []Fault{{Subject: "trip.yaml"}}, plan.Faults)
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
	// Each step applies files to a store that starts with pay.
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
			{keep, files{pay, edited(moved, "OrderCreated", "OrderUpdated\non_rejected: park")}, "pay payments", accepted},
			{keep, files{moved}, "pay payments", refused},
			{prune, files{moved}, "payments", accepted},
		},
		"edited to take over the call": {
			{keep, files{pay, destinationFile("payments", "/trial")}, "pay payments", accepted},
			{keep, files{destinationFile("payments", "/trial")}, "pay payments", accepted},
			{keep, files{moved}, "pay payments", refused},
			{prune, files{moved}, "payments", accepted},
		},
		"other event":   {{keep, files{edited(moved, "OrderCreated", "OrderUpdated")}, "pay", refused}},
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
			var defs definitions
			for i, s := range slices.Insert(steps, 0, step{keep, files{pay}, "pay", accepted}) {
				plan := defs.apply(PlanConfig{Files: s.files, Prune: s.prune})
				require.Equal(t, s.active, defs.active(), "step %d", i)
				isHeldBack := strings.Contains(changes(plan), "waits")
				require.Equal(t, s.refused, isHeldBack || refusals(plan) != nil, "step %d: %v", i, refusals(plan))
			}
		})
	}
}
