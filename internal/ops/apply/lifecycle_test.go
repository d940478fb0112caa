package apply_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
)

// followUp returns the file of a destination that depends on the destination room in an earlier event.
func followUp(eventType string) string {
	return strings.Replace(destination("bill", "booking", "/bills"), "on: placed", "on: "+eventType, 1) + "after: room\non_rejected: park\n"
}

func bookingSource(uniqueBy string) string {
	return sourceWithoutRules("booking") + "created_by: placed\nunique_by: { " + uniqueBy + " }\n"
}

func TestRun_KeepsUniqueByOfFollowUp(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", bookingSource("placed: once"))
	p.saveDestination("room", "booking", "/rooms")
	save(t, p.cfg.Destinations, "bill", followUp("ended"))
	p.apply()
	require.Equal(t, "booking:1", p.active())
	require.Contains(t, p.problems(), "needs unique_by for ended")

	p.saveSource("booking", bookingSource("placed: once, ended: once"))
	p.apply()
	require.Equal(t, "booking:2 bill:1 room:1", p.active())
	require.Empty(t, p.problems())

	// The source cannot drop the rule, whether or not the pass sees the destination's file.
	p.saveSource("booking", bookingSource("placed: once, left: once"))
	onlySources := &project{t, p.cfg}
	onlySources.cfg.Destinations = apply.Dir{}
	require.Contains(t, onlySources.apply(), "source booking failed")
	require.Contains(t, p.apply(), "source booking failed")
	require.Contains(t, p.problems(), "it does not match its destinations")

	// Nor can it while the destination's new file is refused.
	save(t, p.cfg.Destinations, "bill", followUp("departed"))
	p.apply()
	require.Equal(t, "booking:2 bill:1 room:1", p.active())

	save(t, p.cfg.Destinations, "bill", followUp("left"))
	p.apply()
	require.Equal(t, "booking:3 bill:2 room:1", p.active())
	require.Empty(t, p.problems())
}

func TestRun_KeepsCreatedByOfFollowUp(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", bookingSource("placed: once, ended: once"))
	p.saveDestination("room", "booking", "/rooms")
	save(t, p.cfg.Destinations, "bill", followUp("ended"))
	p.apply()
	p.saveSource("booking", tableSource("booking"))
	require.Contains(t, p.apply(), "source booking failed")
	require.Contains(t, p.problems(), "without created_by")
}

func TestRun_BlamesTheSourceForACreateEventThatItAdds(t *testing.T) {
	t.Parallel()
	p := newEditedProject(t)
	p.saveSource("booking", sourceWithoutRules("booking")+"created_by: imported\nunique_by: {imported: once, placed: id}\n")
	for name, path := range map[string]string{"mail": "/mail", "room": "/suites"} {
		save(t, p.cfg.Destinations, name, destination(name, "booking", path)+"on_rejected: park\n")
	}
	require.Subset(t, p.apply(), []string{"source booking failed", "destination room waiting"})
}

func TestRun_RequiresUniqueByForCreates(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", bookingSource("plcaed: once"))
	require.Equal(t, []string{"source booking failed"}, p.apply())
	require.Contains(t, p.problems(), "unique_by is required for the create event placed")
}

func TestCheck_ReportsUniqueBy(t *testing.T) {
	t.Parallel()
	const cancels = "canceled_by: dropped\n"
	for name, c := range map[string]struct{ source, err, warning string }{
		"complete":                {source: bookingSource("placed: once, dropped: once, ended: once") + cancels},
		"attempts":                {source: bookingSource("placed: $.try, dropped: $.try, ended: id") + cancels},
		"no rule for the create":  {source: bookingSource("ended: once"), err: "unique_by is required for the create event placed"},
		"no rule for a follow-up": {source: bookingSource("placed: once"), err: "needs unique_by for ended"},
		"unused rule": {
			source:  bookingSource("placed: once, ended: once, dropped: once, droped: once") + cancels,
			warning: `unique_by has no effect on droped, which no destination receives (did you mean "dropped"?)`,
		},
		"one cancel for several attempts": {
			source: bookingSource("placed: $.try, dropped: once, ended: id") + cancels, err: "second attempt would be ignored",
		},
		"no rule for the cancel": {source: bookingSource("placed: once, ended: id") + cancels, err: "required for the cancel event dropped"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := writeProject(t, map[string]string{
				"sources/booking.yaml": c.source,
				"consumers/room.yaml":  destination("room", "booking", "/rooms"),
				"consumers/bill.yaml":  followUp("ended"),
			})
			checked, err := apply.Check(apply.CheckConfig{Paths: []string{root}})
			if c.err != "" {
				require.ErrorContains(t, err, c.err)
				return
			}
			require.NoError(t, err)
			if c.warning == "" {
				require.Empty(t, checked.Files[0].Warnings)
				return
			}
			require.Len(t, checked.Files[0].Warnings, 1)
			require.Contains(t, checked.Files[0].Warnings[0].String(), c.warning)
		})
	}
}
