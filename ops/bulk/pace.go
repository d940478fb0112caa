package bulk

const (
	// tries is the maximum number of items tried, one at a time, for a first success.
	tries = 3
	// largest is the base-2 logarithm of the maximum batch size.
	largest = 10
)

// answers counts a batch's items by their first response after release.
type answers struct {
	succeeded, failed int
	// awaited counts items that can be sent and have no response yet. It excludes items blocked by
	// other steps of the same order.
	awaited int
}

// next decides how to proceed after the latest batch (0 if none) has been fully released. It
// returns the batch to run and the number of items to release, or stop if the batch failed. Zero
// items means that the caller must wait for responses.
func next(batch int, a answers) (nextBatch, items int, stop bool) {
	switch {
	case batch == 0:
		return 1, 1, false
	case a.awaited > 0:
		return batch, 0, false
	case a.succeeded > 0, batch > 1 && a.failed == 0:
		return batch + 1, 1 << min(batch, largest), false
	case batch > 1, a.failed >= tries:
		return batch, 0, true
	}
	return 1, 1, false // try another item
}
