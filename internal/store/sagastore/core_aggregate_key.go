package sagastore

import (
	"cmp"
	"hash/fnv"
	"slices"
)

// Key identifies an aggregate, for example {"order", "42"}.
type Key struct {
	Type string
	ID   string
}

// String returns the reference that commands and pages accept, such as "booking/77". A type never
// contains a slash, but an ID may.
func (k Key) String() string { return k.Type + "/" + k.ID }

// hash returns the aggregate's advisory lock key. It must never change, because different releases
// must take the same locks.
func (k Key) hash() int64 {
	h := fnv.New64a()
	h.Write([]byte(k.Type))
	h.Write([]byte{0})
	h.Write([]byte(k.ID))
	return int64(h.Sum64())
}

// lockOrder deduplicates keys and sorts them into the order in which every transaction locks them.
func lockOrder(keys []Key) ([]Key, []int64) {
	type hashed struct {
		key  Key
		hash int64
	}
	all := make([]hashed, len(keys))
	for i, k := range keys {
		all[i] = hashed{k, k.hash()}
	}
	slices.SortFunc(all, func(x, y hashed) int {
		return cmp.Or(cmp.Compare(x.hash, y.hash), cmp.Compare(x.key.Type, y.key.Type), cmp.Compare(x.key.ID, y.key.ID))
	})
	all = slices.Compact(all)
	sorted := make([]Key, len(all))
	hashes := make([]int64, len(all))
	for i, h := range all {
		sorted[i] = h.key
		hashes[i] = h.hash
	}
	return sorted, slices.Compact(hashes)
}
