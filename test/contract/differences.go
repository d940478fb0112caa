package contract

// Difference describes a way in which the relay's output may differ from Debezium's.
type Difference struct {
	Name     string // as in docs/reference/cdc-contract.md
	Debezium string
	Relay    string
}

// Names of the differences.
const (
	Timestamp    = "timestamp"
	KeylessPlace = "partition without a key"
	Copies       = "copies after a crash"
	OwnTopics    = "own topics"
	Rekeyed      = "a changed primary key"
)

// Differences lists all allowed differences. Any other difference fails the test.
var Differences = []Difference{
	{Timestamp, "when Connect read the row", "when the relay read the row"},
	{KeylessPlace, "one of the topic's, changing with the producer's batches", "one of the topic's, changing with the client's batches"},
	{Copies, "since the last offset that Connect stored", "since the last position in the state topic"},
	{OwnTopics, "`__debezium-heartbeat.<prefix>`, and Connect's three", "`ebb.relay.state`"},
	{Rekeyed, "the row once more, with the header `__debezium.oldkey` before all others", "nothing"},
}
