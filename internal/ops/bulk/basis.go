package bulk

import "github.com/ebbline/ebb/internal/saga"

// basis is what the preview of an item rests on.
//
// For a cancel, and for the undoing of a saga, the work is not enough. A shipment or a refund that has no undo adds none,
// but may change the operator's mind. Only those items have a History.
type basis struct {
	// Fingerprint and History are those of the previewed saga.Impact.
	Fingerprint string `json:"fingerprint"`
	History     string `json:"history,omitempty"`
	// DeadLetter is the ID of the undelivered event that the preview of a cancel has listed, or 0.
	DeadLetter int64 `json:"deadLetter,omitempty"`
}

// hasOnlyFingerprint reports whether the rest of the preview is unknown, as for a cancel that release 0.3 has planned.
func (b basis) hasOnlyFingerprint() bool { return b.History == "" }

// hasOtherHistory reports whether the aggregate is known to have had an event or a result since the preview.
func (b basis) hasOtherHistory(impact saga.Impact) bool {
	return !b.hasOnlyFingerprint() && impact.History != b.History
}
