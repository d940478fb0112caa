package apply_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// insertBooking writes a create event with the given ID and payload.
func (p *project) insertBooking(id int, payload string) {
	p.t.Helper()
	_, err := p.cfg.Pool.Exec(p.t.Context(), "INSERT INTO public.booking VALUES ($1, '7', 'placed', $2)", id, payload)
	require.NoError(p.t, err)
}

func TestRun_KeepsAWorkingMapping(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.saveDestination("room", "booking", "/rooms")
	p.apply()
	p.insertBooking(1, `{"ref": 7}`)

	p.saveSource("booking", tableSource("booking")+"fields: {key: $.oo}")
	p.saveDestination("room", "booking", "/suites")
	require.Equal(t, []string{"source booking failed", "destination room waiting"}, p.apply())
	require.Equal(t, "booking:1 room:1", p.active())
	require.Contains(t, p.problems(), "the mapping matches 0 of 1 recent rows")

	p.saveSource("booking", tableSource("booking")+"fields: {key: $.ref}")
	require.Equal(t, []string{"source booking changed", "destination room changed"}, p.apply())
	require.Empty(t, p.problems())
}

func TestRun_AcceptsFilesIfTheActiveMappingMatchesNoRowEither(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	source := tableSource("booking") + "fields: {key: $.ref}\n"
	p.saveSource("booking", source)
	p.apply()
	p.insertBooking(1, `{}`)
	require.Equal(t, []string{"source booking unchanged"}, p.apply())

	p.saveSource("booking", source+"ignore: viewed")
	require.Equal(t, []string{"source booking changed"}, p.apply())
}

func TestWatcher_AppliesAMappingOnceARowMatches(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("booking", tableSource("booking"))
	p.watch()
	p.awaitActive("booking:1")
	p.insertBooking(1, `{}`)

	p.saveSource("booking", tableSource("booking")+"fields: {key: $.ref}")
	p.awaitProblems("the mapping matches 0 of 1 recent rows")
	require.Equal(t, "booking:1", p.active())

	p.insertBooking(2, `{"ref": 7}`)
	p.awaitActive("booking:2")
	p.awaitProblems("^$")
}
