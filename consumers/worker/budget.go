package worker

import (
	"sync/atomic"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// DefaultMemoryBudget is the default of ProcessConfig.MemoryBudget.
const DefaultMemoryBudget = 48 << 20

// ingestCopies is how many times a record is in memory while it is stored: as fetched, decoded,
// rendered, and encoded for the database.
const ingestCopies = 4

// splitBudget gives a quarter of a process's budget to fetched records, and half of the rest each to
// the records being stored and to claimed steps.
func splitBudget(total int64) (records *groupconsumer.Budget, claims int64) {
	buffered := total / 4
	claims = (total - buffered) / 2
	return groupconsumer.NewBudget(buffered, max(claims/ingestCopies, 1)), claims
}

// Budget returns the budget that every Kafka consumer that stores records in this process must use.
func (p *Process) Budget() *groupconsumer.Budget { return p.records }

// unknownClaimSize is assumed for a caller that has not seen an event yet.
const unknownClaimSize = 64 << 10

// claimSize estimates the memory of a caller's next claims, which is unknown until they are loaded.
type claimSize struct{ bytes atomic.Int64 }

func (s *claimSize) get() int64 {
	if n := s.bytes.Load(); n > 0 {
		return n
	}
	return unknownClaimSize
}

// observe adds the mean size of a batch. The estimate rises immediately and falls gradually.
func (s *claimSize) observe(total, count int) {
	if count > 0 {
		mean := int64(total/count) + 1
		before := s.bytes.Load()
		s.bytes.Store(max(mean, before-(before-mean)/4))
	}
}

// observeClaims counts a request twice, because it is held both encoded and rendered.
func (s *claimSize) observeClaims(claimed []sagastore.Claimed) {
	total := 0
	for i := range claimed {
		total += len(claimed[i].EventBody) + 2*len(claimed[i].Content)
	}
	s.observe(total, len(claimed))
}

// observeEvents assumes that each request is as large as its event.
func (s *claimSize) observeEvents(records []sagastore.Record) {
	var total, count int
	for i := range records {
		if e := records[i].Event; e != nil && e.Body != nil {
			total += 3 * len(e.Body)
			count++
		}
	}
	s.observe(total, count)
}

// affordable returns how many more claims fit in the process's budget. So that a slow destination
// cannot starve the others, a caller may always use an equal share, and always hold one claim.
func (c *caller) affordable() int {
	size := c.size.get()
	held := c.unstored.Load()
	var others int64
	busy := int64(1) // includes c
	for _, peer := range c.peers.all() {
		if n := peer.unstored.Load(); n > 0 && peer != c {
			others += n * peer.size.get()
			busy++
		}
	}
	return int(max(max(c.budget-others, c.budget/busy)/size, 1) - held)
}
