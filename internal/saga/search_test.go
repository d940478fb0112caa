package saga_test

import (
	"bytes"
	"fmt"
	"hash/maphash"
	"strings"
)

// search explores every history of a world, shortest first.
type search struct {
	b     *bounds
	width int
	keys  []byte
	from  []uint32
	by    []uint32
	table []seen
	seed  maphash.Seed
}

// seen is a hash table entry that holds a key's hash and the world's 1-based index.
type seen struct{ hash, world uint32 }

// outcome is the result of a search.
type outcome struct {
	states, actions int
	violation       string
	trace           []string
	stopped         bool
}

func (o outcome) String() string {
	if o.violation == "" {
		return fmt.Sprintf("%d states, %d actions, no violation", o.states, o.actions)
	}
	return fmt.Sprintf("%s, after %d steps (%d states seen):\n  %s", o.violation, len(o.trace)-1, o.states, strings.Join(o.trace, "\n  "))
}

// explore searches until it has visited every state, found a violation or exceeded limit states.
func explore(b *bounds, limit int) outcome {
	s := &search{b: b, table: make([]seen, 1<<16), seed: maphash.MakeSeed()}
	w := newWorld(b)
	w.visited = &stores{byForm: map[string]*store{}, next: map[uint64]transition{}}
	w.intern()
	start := w.encode(nil)
	s.width = len(start)
	s.add(start, 0, 0)
	var list []action
	var key []byte
	out := outcome{}
	for i := 0; i < len(s.from); i++ {
		if len(s.from) > limit {
			out.stopped = true
			break
		}
		w.decode(s.key(i))
		if !b.outcomes {
			w.checkStore()
		}
		if violation := w.checkInvariants(); violation != "" {
			return s.fail(w, out, i, violation)
		}
		now := w.environment
		at := w.at
		list = w.actions(list[:0])
		rest := true
		for _, m := range list {
			w.environment = now
			w.enter(at)
			w.apply(m)
			key = w.encode(key[:0])
			if w.violation != "" {
				j := s.append(key, uint32(i), m.pack())
				return s.fail(w, out, j, w.violation)
			}
			out.actions++
			rest = rest && (m.optional() || bytes.Equal(key, s.key(i)))
			s.add(key, uint32(i), m.pack())
		}
		if rest {
			w.environment = now
			w.enter(at)
			if violation := w.stuck(); violation != "" {
				return s.fail(w, out, i, violation)
			}
		}
	}
	out.states = len(s.from)
	return out
}

func (s *search) key(i int) []byte { return s.keys[i*s.width : (i+1)*s.width] }

// add records a world unless it has already been visited.
func (s *search) add(key []byte, from, by uint32) {
	hash := uint32(maphash.Bytes(s.seed, key))
	h := s.free(hash, key)
	if s.table[h].world != 0 {
		return
	}
	s.table[h] = seen{hash, uint32(s.append(key, from, by) + 1)}
	if len(s.from)*2 > len(s.table) {
		old := s.table
		s.table = make([]seen, 2*len(old))
		for _, e := range old {
			if e.world != 0 {
				s.table[s.free(e.hash, nil)] = e
			}
		}
	}
}

// free returns the table slot that holds key, or the empty slot in which to insert it.
func (s *search) free(hash uint32, key []byte) uint32 {
	mask := uint32(len(s.table) - 1)
	h := hash & mask
	for s.table[h].world != 0 && !(s.table[h].hash == hash && bytes.Equal(s.key(int(s.table[h].world-1)), key)) {
		h = (h + 1) & mask
	}
	return h
}

func (s *search) append(key []byte, from, by uint32) int {
	s.keys = append(s.keys, key...)
	s.from = append(s.from, from)
	s.by = append(s.by, by)
	return len(s.from) - 1
}

// fail reports the shortest history that leads to state i.
func (s *search) fail(w *world, out outcome, i int, violation string) outcome {
	out.violation = violation
	out.states = len(s.from)
	w.decode(s.key(i))
	out.trace = append(out.trace, "final state: "+strings.ReplaceAll(strings.TrimSpace(w.String()), "\n", "\n    "))
	for i != 0 {
		out.trace = append(out.trace, unpack(s.by[i]).String())
		i = int(s.from[i])
	}
	for x, y := 0, len(out.trace)-1; x < y; x, y = x+1, y-1 {
		out.trace[x], out.trace[y] = out.trace[y], out.trace[x]
	}
	return out
}
