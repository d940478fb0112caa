package contract

// Difference describes a way in which the relay's output may differ from Debezium's.
type Difference struct {
	Name     string // as in docs/reference/cdc-contract.md
	Debezium string
	Relay    string
}

// Names of the differences.
const (
	Timestamp        = "timestamp"
	KeylessPartition = "partition without a key"
	Duplicates       = "duplicates after a crash"
	InternalTopics   = "internal topics"
	Rekeyed          = "a changed primary key"
)

// Differences lists all allowed differences. Any other difference fails the test.
var Differences = []Difference{
	{Timestamp, "when Connect read the row", "when the relay read the row"},
	{KeylessPartition, "any partition; varies with the producer's batches", "any partition; varies with the client's batches"},
	{Duplicates, "since the last offset that Connect stored", "since the last position in the state topic"},
	{InternalTopics, "`__debezium-heartbeat.<prefix>` and Connect's three internal topics", "`ebb.relay.state`"},
	{Rekeyed, "a second record for the row, with `__debezium.oldkey` as the first header", "nothing"},
}
