package destinations

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/saga/sagastore"
)

// file returns a destination file whose content varies with n.
func file(t testing.TB, name string, n int, after ...string) config.File {
	t.Helper()
	text := fmt.Sprintf("destination: %s\non: OrderCreated\nbase_url: http://v%d\nidempotent: true\n"+
		"request: { method: POST, url: /%[1]s }\nresult: [ { succeeded: status == 200 } ]\nundo: none\n", name, n)
	for _, a := range after {
		text += "after: " + a + "\n"
	}
	return config.File{Path: name + ".yaml", Data: []byte(text)}
}

// registry is an in-memory store of registered versions.
type registry struct {
	t        testing.TB
	versions []*sagastore.Version
}

func (r *registry) put(next []*sagastore.Version) {
	all := historyOf(r.versions)
	for _, n := range next {
		require.Equal(r.t, len(all[n.Name])+1, n.Version)
	}
	r.versions = append(r.versions, next...)
}

// contents returns the n of each file registered for a destination, or -1 for a removal.
func (r *registry) contents(name string) []int {
	var out []int
	for _, v := range historyOf(r.versions)[name] {
		if v.Removed {
			out = append(out, -1)
			continue
		}
		n := 0
		for string(file(r.t, name, n).Data) != string(v.Source) {
			n++
		}
		out = append(out, n)
	}
	return out
}

// replica simulates a process with its own directory.
type replica struct {
	*registry
	seen map[string]fileState
}

// poll runs one poll, comparing files with the registered versions.
func (r *replica) poll(alone bool, files ...config.File) {
	r.t.Helper()
	f, problems := parse(files, true)
	require.Empty(r.t, problems)
	next, seen := compare(f, historyOf(r.versions), r.seen, alone)
	r.put(next)
	r.seen = seen
}

// Replicas with different files must not keep overwriting each other's version, or orders would
// alternate between the two.
func TestCompare_MixedReplicasKeepLatest(t *testing.T) {
	t.Parallel()
	reg := &registry{t: t}
	before, after := file(t, "billing", 0), file(t, "billing", 1)
	alone := &replica{registry: reg}
	alone.poll(true, before)
	beside := &replica{registry: reg}
	beside.poll(false, after)
	for range 3 {
		alone.poll(false, before)
		beside.poll(false, after)
		(&replica{registry: reg}).poll(false, before) // an old replica restarts
	}
	require.Equal(t, []int{0, 1}, reg.contents("billing"))

	// An edit is registered even if it restores earlier content.
	beside.poll(false, before)
	alone.poll(false, before)
	require.Equal(t, []int{0, 1, 0}, reg.contents("billing"))
}

// An old file that an operator restores while no process is running must take effect on restart.
func TestCompare_SoleProcessRegistersOldFile(t *testing.T) {
	t.Parallel()
	reg := &registry{t: t}
	(&replica{registry: reg}).poll(true, file(t, "billing", 0))
	(&replica{registry: reg}).poll(true, file(t, "billing", 1))
	(&replica{registry: reg}).poll(true, file(t, "billing", 0))
	require.Equal(t, []int{0, 1, 0}, reg.contents("billing"))
}

// A file that is missing at startup must not remove an active destination.
func TestCompare_RemovesOnlyOnObservedDeletion(t *testing.T) {
	t.Parallel()
	reg := &registry{t: t}
	billing, loyalty := file(t, "billing", 0), file(t, "loyalty", 0)
	first := &replica{registry: reg}
	first.poll(true, billing, loyalty)
	second := &replica{registry: reg}
	second.poll(true, billing)
	second.poll(true, billing)
	require.Equal(t, []int{0}, reg.contents("loyalty"))
	first.poll(false, billing)
	require.Equal(t, []int{0, -1}, reg.contents("loyalty"))

	// Restoring the file reactivates the destination. A replica that missed both changes does not
	// remove it again.
	first.poll(false, billing, loyalty)
	second.poll(false, billing)
	require.Equal(t, []int{0, -1, 0}, reg.contents("loyalty"))
}

// A file that fails to parse could belong to any destination.
func TestCompare_InvalidFileBlocksRemoval(t *testing.T) {
	t.Parallel()
	reg := &registry{t: t}
	r := &replica{registry: reg}
	r.poll(true, file(t, "billing", 0), file(t, "loyalty", 0))
	f, problems := parse([]config.File{file(t, "billing", 0), {Path: "other.yaml", Data: []byte("destination: [")}}, true)
	require.NotEmpty(t, problems)
	next, seen := compare(f, historyOf(reg.versions), r.seen, true)
	require.Empty(t, next)
	r.seen = seen
	r.poll(true, file(t, "billing", 0), file(t, "loyalty", 1))
	require.Equal(t, []int{0, 1}, reg.contents("loyalty"))
}

// Replicas may observe changes at different times, as with a mounted ConfigMap. Each change must be
// registered once, in order.
func TestCompare_LaggingReplicasRegisterOnce(t *testing.T) {
	t.Parallel()
	for seed := range uint64(50) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		reg := &registry{t: t}
		changes := []int{0} // in save order; -1 is a removal
		for len(changes) < 12 {
			if n := rnd.IntN(4) - 1; n != changes[len(changes)-1] {
				changes = append(changes, n)
			}
		}
		replicas, at := make([]*replica, 3), make([]int, 3)
		poll := func(i int, alone bool) {
			files := []config.File{file(t, "billing", 0)}
			if n := changes[at[i]]; n >= 0 {
				files = append(files, file(t, "loyalty", n))
			}
			replicas[i].poll(alone, files...)
		}
		for i := range replicas {
			replicas[i] = &replica{registry: reg}
			poll(i, i == 0)
		}
		for at[0]+at[1]+at[2] < 3*(len(changes)-1) {
			if i := rnd.IntN(3); at[i] < len(changes)-1 {
				at[i]++
				poll(i, false)
			}
		}
		require.Equal(t, changes, reg.contents("loyalty"), "seed %d", seed)
	}
}

// A file that conflicts with the others is skipped, and the rest are registered.
func TestDropConflicts_SkipsConflictingFiles(t *testing.T) {
	t.Parallel()
	reg := &registry{t: t}
	(&replica{registry: reg}).poll(true, file(t, "billing", 0), file(t, "shipping", 0, "billing"))
	for name, tc := range map[string]struct {
		files []config.File
		want  []string
		why   string
	}{
		"new file with an unknown dependency": {
			[]config.File{file(t, "billing", 0), file(t, "shipping", 0, "billing"), file(t, "crm", 0, "nobody"), file(t, "loyalty", 0)},
			[]string{"loyalty"}, `crm.yaml:8:8: after refers to unknown destination "nobody"`,
		},
		"removal of a dependency": {
			[]config.File{file(t, "shipping", 0, "billing"), file(t, "loyalty", 0)},
			[]string{"loyalty"}, `shipping version 1:8:8: after refers to unknown destination "billing"`,
		},
		"a circle": {
			[]config.File{file(t, "billing", 1, "shipping"), file(t, "shipping", 0, "billing"), file(t, "loyalty", 0)},
			[]string{"loyalty"}, "dependency cycle",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, problems := parse(tc.files, true)
			require.Empty(t, problems)
			all := historyOf(reg.versions)
			next, _ := compare(f, all, map[string]fileState{"billing": {1, true}, "shipping": {1, true}}, true)
			next, problems = dropConflicts(next, f, all)
			var names []string
			for _, n := range next {
				names = append(names, n.Name)
			}
			require.Equal(t, tc.want, names)
			require.Contains(t, problems[0].String(), tc.why)
		})
	}
}
