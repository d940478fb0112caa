package apply_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// payout returns the file of a destination that depends on no other.
func payout(eventType string) string {
	return strings.Replace(destination("payout", "booking", "/payouts"), "on: placed", "on: "+eventType, 1) + "on_rejected: park\n"
}

// checkFiles checks a project's files against the given versions.
func (p *project) checkFiles(registered apply.Registered) (apply.Checked, error) {
	return apply.Check(apply.CheckConfig{Sources: p.cfg.Sources, Destinations: p.cfg.Destinations, Registered: registered})
}

// checkAgainstRegistered checks a project's files against its registered versions.
func (p *project) checkAgainstRegistered() error {
	p.t.Helper()
	registered, err := apply.ReadRegistered(p.t.Context(), p.cfg.Store)
	require.NoError(p.t, err)
	_, err = p.checkFiles(registered)
	return err
}

func TestCheck_RequiresRuleForEveryCallButNotices(t *testing.T) {
	t.Parallel()
	const (
		topic   = "aggregate: booking\ntopic: bookings\n"
		missing = "the source booking needs unique_by for shipped"
	)
	notice := strings.Replace(payout("shipped"), "on_rejected: park", "on_rejected: ignore", 1)
	for name, c := range map[string]struct{ source, payout, want string }{
		"a rule":             {bookingSource("placed: once, shipped: id"), payout("shipped"), ""},
		"no rule":            {bookingSource("placed: once"), payout("shipped"), missing},
		"one of two types":   {bookingSource("placed: once"), payout("[placed, shipped]"), missing},
		"an ignored type":    {bookingSource("placed: once") + "ignore: shipped\n", payout("shipped"), missing},
		"without created_by": {tableSource("booking"), payout("shipped"), missing},
		"a topic":            {topic + "unique_by: {placed: id}", payout("shipped"), missing},
		"a notice":           {bookingSource("placed: once"), notice, ""},
		"an optional pivot":  {bookingSource("placed: once"), notice + "pivot: true\n", missing},
		"a typo": {
			bookingSource("placed: once, shipped: once"), payout("shippd"),
			"(did you mean \"shipped\"? If not, add `\"shippd\": RULE` under unique_by",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := writeProject(t, map[string]string{
				"sources/booking.yaml":  c.source,
				"consumers/room.yaml":   destination("room", "booking", "/rooms"),
				"consumers/payout.yaml": c.payout,
			})
			_, err := apply.Check(apply.CheckConfig{Paths: []string{root}})
			if c.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, c.want)
		})
	}
}

func TestRun_RefusesDestinationWithoutRule(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", bookingSource("placed: once, shipped: once"))
	p.saveDestination("room", "booking", "/rooms")
	save(t, p.cfg.Destinations, "payout", payout("shippd"))
	require.Subset(t, p.apply(), []string{"destination payout failed", "destination room waiting"})
	require.Contains(t, p.problems(), `did you mean "shipped"?`)
}

const oldSourceKeys = "canceled_by: dropped\n"

// newProjectWithOldRules returns a project as an earlier release has registered it. Its cancel has the rule once
// although there can be several attempts, and its payout has no rule.
func newProjectWithOldRules(t *testing.T) *project {
	t.Helper()
	p := newProject(t)
	text := bookingSource("placed: $.try, dropped: once") + oldSourceKeys
	p.saveSource("booking", text)
	source, err := sources.Parse("booking.yaml", []byte(text))
	require.NoError(t, err)
	require.NoError(t, provision.Apply(t.Context(), p.cfg.Config, source).Err)

	var versions []*sagastore.Version
	for name, text := range map[string]string{"room": destination("room", "booking", "/rooms"), "payout": payout("shipped")} {
		save(t, p.cfg.Destinations, name, text)
		spec, err := config.Parse(name+".yaml", []byte(text))
		require.NoError(t, err)
		spec.Rules.MaxAttempts++ // that release derived other rules from the same text
		versions = append(versions, &sagastore.Version{Destination: endpoint.Destination(spec), Version: 1})
	}
	_, err = p.cfg.Store.Definitions.Register(t.Context(), versions)
	require.NoError(t, err)
	return p
}

func TestRun_AcceptsUnchangedFilesWithOldRules(t *testing.T) {
	t.Parallel()
	p := newProjectWithOldRules(t)
	_, err := p.checkFiles(apply.Registered{})
	require.Error(t, err, "a new installation refuses these files")
	require.NoError(t, p.checkAgainstRegistered())

	for range 2 {
		results, err := apply.Run(t.Context(), p.cfg)
		require.NoError(t, err)
		require.NoError(t, apply.Failures(results))
		var warnings []string
		for _, r := range results {
			warnings = append(warnings, r.Warnings...)
		}
		require.Regexp(t, "second attempt would be ignored.*needs unique_by for shipped", strings.Join(warnings, " "))
		require.Empty(t, p.problems())
	}

	p.saveDestination("room", "booking", "/suites")
	require.NoError(t, p.checkAgainstRegistered())
	require.Contains(t, p.apply(), "destination room changed")
}

func TestRun_RefusesChangedFilesWithOldRules(t *testing.T) {
	t.Parallel()
	p := newProjectWithOldRules(t)
	save(t, p.cfg.Destinations, "payout", payout("shipped")+"timeout: 9s\n")
	require.ErrorContains(t, p.checkAgainstRegistered(), "needs unique_by for shipped")
	require.Contains(t, p.apply(), "destination payout failed")

	save(t, p.cfg.Destinations, "payout", payout("shipped"))
	for rules, want := range map[string]string{
		"placed: $.try, dropped: once, shipped: once": "second attempt would be ignored",
		"placed: $.try, dropped: $.try":               "needs unique_by for shipped",
	} {
		p.saveSource("booking", bookingSource(rules)+oldSourceKeys)
		require.ErrorContains(t, p.checkAgainstRegistered(), want)
		require.Contains(t, p.apply(), "source booking failed")
		require.Contains(t, p.problems(), want)
	}

	p.saveSource("booking", bookingSource("placed: $.try, dropped: $.try, shipped: once")+oldSourceKeys)
	require.NoError(t, p.checkAgainstRegistered())
	require.Contains(t, p.apply(), "source booking changed")
	require.Empty(t, p.problems())
}
