package apply_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// newEditedProject returns a project with two sources, in which every file except that of mail has been edited since it
// was applied.
func newEditedProject(t *testing.T) *project {
	t.Helper()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", tableSource("trip"))
	p.saveDestination("mail", "booking", "/mail")
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("seat", "trip", "/seats")
	p.apply()
	p.saveSource("booking", tableSource("booking")+"retention: 90d\n")
	p.saveSource("trip", tableSource("trip")+"retention: 90d\n")
	p.saveDestination("room", "booking", "/suites")
	p.saveDestination("seat", "trip", "/berths")
	return p
}

func TestRun_FaultHoldsBackItsSource(t *testing.T) {
	t.Parallel()
	const (
		nothing     = "booking:1 trip:1 mail:1 room:1 seat:1"
		onlyTrip    = "booking:1 trip:2 mail:1 room:1 seat:2"
		onlyRoomToo = "booking:1 trip:2 mail:1 room:2 seat:2"
	)
	for name, c := range map[string]struct {
		breakFile func(*project)
		want      string
	}{
		"destination cannot be parsed": {func(p *project) { save(p.t, p.cfg.Destinations, "mail", "on: [") }, nothing},
		"destination is refused": {
			func(p *project) {
				save(p.t, p.cfg.Destinations, "mail", destination("mail", "booking", "/mail")+"after: nobody\n")
			}, onlyTrip,
		},
		"destination is missing":  {func(p *project) { p.delete(p.cfg.Destinations, "mail") }, onlyTrip},
		"source cannot be parsed": {func(p *project) { p.saveSource("booking", "aggre") }, nothing},
		"source cannot be set up": {
			func(p *project) {
				p.saveSource("booking", "aggregate: booking\noutbox: {table: public.booking, database: '${env:EBB_TEST_UNSET}'}")
			},
			onlyTrip,
		},
		"source has a misspelled name": {
			func(p *project) { p.saveSource("booking", "aggregate: boking\noutbox: {table: public.booking}") }, nothing,
		},
		"source is missing": {func(p *project) { p.delete(p.cfg.Sources, "booking") }, onlyRoomToo},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newEditedProject(t)
			c.breakFile(p)
			p.cfg.DryRun = true
			predicted := p.apply()
			p.cfg.DryRun = false
			require.Equal(t, predicted, p.apply())
			require.Equal(t, c.want, p.active())
		})
	}
}

func TestRun_NamesTheFaultAndThenWhatWaitsForIt(t *testing.T) {
	t.Parallel()
	p := newEditedProject(t)
	save(t, p.cfg.Destinations, "mail", destination("mail", "booking", "/mail")+"after: nobody\n")
	p.saveDestination("crm", "booking", "/deals")
	results, err := apply.Run(t.Context(), p.cfg)
	require.NoError(t, err)
	const waiting = `the change to source booking \(\S+\), the new destination crm \(\S+\) and the change to destination room \(\S+\) ` +
		`wait for \S+/mail.yaml`
	const urgent = "revert the faulty file and every waiting one"
	require.Regexp(t, `^destination mail: .*nobody.*\n  fix: correct the file, .*\n`+waiting+`\n  fix: .*`+urgent, apply.Failures(results).Error())

	findings := p.fileFindings()
	require.Len(t, findings, 2)
	require.Equal(t, health.FileUnapplied, findings[0].Code)
	require.Equal(t, "destination mail", findings[0].Subject)
	require.Equal(t, health.FileWaiting, findings[1].Code)
	require.Regexp(t, waiting, findings[1].Message)
	require.Contains(t, findings[1].Fix.String(), urgent)

	p.saveDestination("mail", "booking", "/mail")
	p.apply()
	require.Equal(t, "booking:2 trip:2 crm:1 mail:1 room:2 seat:2", p.active())
	require.Empty(t, p.status())
}

func TestRun_MissingSourceIsReportedUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.apply()
	p.delete(p.cfg.Sources, "booking")
	require.Equal(t, []string{"source booking kept"}, p.apply())
	require.Equal(t, health.FileMissing, p.fileFindings()[0].Code)

	_, err := provision.Remove(t.Context(), p.cfg.Config, "booking", true)
	require.NoError(t, err)
	require.Empty(t, p.status())
}

func TestRun_MissingFileFailsOnlyIfAChangeWaits(t *testing.T) {
	t.Parallel()
	p := newEditedProject(t)
	p.apply()
	p.delete(p.cfg.Destinations, "mail")
	p.saveDestination("seat", "trip", "/seats")
	require.Subset(t, p.apply(), []string{"destination mail kept", "destination seat changed"})
	require.Regexp(t, "^destination mail has no file, .*$", p.problems())

	p.saveSource("booking", tableSource("booking"))
	require.Subset(t, p.apply(), []string{"destination mail failed", "source booking waiting"})
	require.Equal(t, health.FileMissing, p.fileFindings()[0].Code)

	onlySources := &project{t, p.cfg}
	onlySources.cfg.Destinations = apply.Dir{}
	require.Contains(t, onlySources.apply(), "source booking changed")

	p.saveDestination("room", "booking", "/rooms")
	p.cfg.Prune = true
	require.Subset(t, p.apply(), []string{"destination mail removed", "destination room changed"})
	require.Empty(t, p.problems())
}

func TestRun_ReplacesASourceOnlyWithAPrune(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.apply()
	p.saveSource("booking", "aggregate: stay\noutbox: {table: public.booking}\nunique_by: {placed: id}")
	p.saveDestination("room", "stay", "/rooms")
	require.Equal(t, []string{"source booking failed", "destination room waiting"}, p.apply())
	require.Contains(t, p.problems(), "from booking to stay (to replace the source, start with `ebb apply --prune --dry-run`)")

	p.cfg.Prune = true
	p.apply()
	require.Equal(t, "stay:1 room:2", p.active())
}

func TestRun_RegistersANewSourceBesideAFault(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveSource("trip", "aggre")
	p.saveDestination("room", "booking", "/rooms")
	p.saveDestination("seat", "trip", "/seats")
	require.Equal(t, []string{"source booking added", "source trip failed", "destination room waiting", "destination seat waiting"}, p.apply())
}

func TestRun_KeepsTheDestinationsOfASourceThatCannotBeRemoved(t *testing.T) {
	t.Parallel()
	p := newEditedProject(t)
	_, err := p.cfg.Pool.Exec(t.Context(), "INSERT INTO trip VALUES (1); CHECKPOINT")
	require.NoError(t, err)
	p.delete(p.cfg.Sources, "trip")
	p.delete(p.cfg.Destinations, "seat")
	p.cfg.Prune = true
	p.cfg.DryRun = true // it does not wait for the stream
	require.Subset(t, p.apply(), []string{"source trip failed", "destination seat waiting", "destination room changed"})
}

func TestRun_MayLackFileUnlessTheProjectHasItsSource(t *testing.T) {
	t.Parallel()
	p := newEditedProject(t)
	p.cfg.MayLackFile = func(s *config.Spec) bool { return s.Name == "mail" }
	p.delete(p.cfg.Destinations, "mail")
	require.Contains(t, p.apply(), "destination room waiting")
	p.delete(p.cfg.Sources, "booking")
	require.Subset(t, p.apply(), []string{"destination mail kept", "destination room changed"})
}

// A watcher repeats a pass for as long as a file fails, and such a retry skips what has succeeded.
func TestWatcher_HoldsChangesBackUntilTheSourceIsSetUp(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := newProject(t)
	p.saveSource("stay", tableSource("stay"))
	p.saveDestination("bed", "stay", "/beds")
	p.watch()
	p.awaitProblems(`(?s)^source stay .*\nthe new destination bed .* waits for \S+/stay.yaml`)
	_, err := p.cfg.Pool.Exec(t.Context(), "CREATE TABLE public.stay (LIKE booking)")
	require.NoError(t, err)
	p.awaitActive("stay:1 bed:1")
	p.awaitProblems("^$")
}

func TestMoveExample_DoesNotChargeTwiceIfItsGuardIsFaulty(t *testing.T) {
	t.Parallel()
	for name, flaw := range map[string]string{"typo": "whne: true\n", "refused": "after: nobody\n", "missing": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, flowtest.Files{
				"consumers/audit.yaml": auditFile("order.placed"),
				postpayPath:            exampleFile(t, postpayPath, `"!has(from.prepay)"`, "true"),
			})
			files := maps.Clone(s.files)
			files[prepayPath] = exampleFile(t, prepayPath)
			files[postpayPath] = exampleFile(t, postpayPath) + flaw
			if flaw == "" {
				delete(files, postpayPath)
			}
			err := s.register(files)
			require.ErrorContains(t, err, "the new destination prepay")
			require.True(t, strings.HasPrefix(err.Error(), "destination postpay: "), err)
			s.place("open", "")
			s.ship("open", "postpay")

			// Once both files are applied, an operator decides whether prepay needs the order.
			require.NoError(t, s.deploy(flowtest.Files{prepayPath: files[prepayPath], postpayPath: exampleFile(t, postpayPath)}))
			require.Equal(t, []string{"open"}, s.missedEvents().Aggregates)
		})
	}
}
