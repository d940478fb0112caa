package bulk

const (
	// maxCanaryItems is the maximum number of items tried, one at a time, for a first success.
	maxCanaryItems = 3
	// maxBatchLog2 is the base-2 logarithm of the maximum batch size.
	maxBatchLog2 = 10
)

// batchResults counts a batch's items by their first response after release.
type batchResults struct {
	succeeded, failed int
	// scheduled counts items that wait for a delay. They say nothing about the destination.
	scheduled int
	// pending counts items that can be sent and have no response yet. It excludes items that wait
	// for a callback, an operator or another step of the same aggregate.
	pending int
}

// pace decides how to proceed after a lane's latest batch (0 if none) has been fully released. It
// returns the batch to run and the number of items to release, or stop if the batch failed. Zero
// items means that the caller must wait for responses.
func pace(batch int, a batchResults) (nextBatch, items int, stop bool) {
	switch {
	case batch == 0:
		return 1, 1, false
	case a.pending > 0:
		return batch, 0, false
	case a.succeeded > 0, a.failed == 0 && (batch > 1 || a.scheduled > 0):
		return batch + 1, 1 << min(batch, maxBatchLog2), false
	case a.failed >= maxCanaryItems:
		return batch, 0, true
	case a.scheduled > 0: // the batch has made too few calls to judge, so extend it
		return batch, min(a.scheduled, 1<<maxBatchLog2), false
	case batch > 1:
		return batch, 0, true
	}
	return 1, 1, false // try another item
}
