package testkit

// The topics of the empty namespace.
const (
	TopicPrefix       = "outbox.event."
	TopicOrder        = TopicPrefix + "order"
	TopicCompensation = TopicPrefix + "compensation"
	TopicSaga         = TopicPrefix + "saga"
	TopicStep         = TopicPrefix + "step"
	TopicJournal      = TopicPrefix + "ebb-journal"
)
