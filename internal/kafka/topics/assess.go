package topics

// TopicPartition identifies a partition.
type TopicPartition struct {
	Topic     string
	Partition int32
}

// Position is how far a partition has been read or written, as stored outside Kafka.
type Position struct {
	// TopicID identifies the topic to which Next refers. It is zero only if the broker reports no IDs, as
	// before Kafka 2.8 (KIP-516), and then matches only zero. A caller that has not stored the ID passes
	// the observed one, and cannot detect every recreation.
	TopicID [16]byte
	// Next is the offset that follows the last record.
	Next int64
	// Invalid is set if the position was once found to be Truncated or Recreated. The flag has to be
	// stored, because new records hide a truncation. For example, if a partition is read up to offset 10,
	// truncated at 8 and then grows to 12, its offsets no longer show that 8 and 9 were replaced.
	Invalid bool
}

// Verdict is what has become of a [Position].
type Verdict string

// Verdict values. If several apply, [Assess] returns the one that is listed last.
const (
	// Intact means that the partition has every record from the position onward.
	Intact Verdict = "intact"
	// Expired means that Kafka has deleted the record at the position, as retention does.
	Expired Verdict = "expired"
	// Truncated means that the partition ends before the position, or once did.
	Truncated Verdict = "truncated"
	// Recreated means that the topic was deleted, and another one has its name.
	Recreated Verdict = "recreated"
	// Missing means that the topic does not exist.
	Missing Verdict = "missing"
)

// Resumable reports whether the position's offset still refers to the same sequence of records. If it
// does not, a reader that resumed there would skip records that it has never seen.
func (v Verdict) Resumable() bool { return v == Intact || v == Expired }

// Assess returns the verdict on a position in one partition of a topic. It performs no I/O.
//
// was must be read before now is observed. Otherwise a reader could advance past the observed end, and
// its partition would look truncated.
//
// For example, if a partition has the records 5 to 9, position 4 is Expired, positions 5 to 10 are
// Intact, and position 11 is Truncated. A partition that the topic lacks counts as empty.
func Assess(was Position, now Topic, partition int32) Verdict {
	if verdict := AssessID(was.TopicID, now); verdict != Intact {
		return verdict
	}
	bounds := now.Partitions[partition]
	switch {
	case was.Invalid, was.Next > bounds.End:
		return Truncated
	case was.Next < bounds.Start:
		return Expired
	}
	return Intact
}

// AssessID is like [Assess] for a caller that has stored only a topic's ID. It returns Missing, Recreated
// or Intact.
func AssessID(was [16]byte, now Topic) Verdict {
	switch {
	case !now.Exists:
		return Missing
	case was != now.ID:
		return Recreated
	}
	return Intact
}
