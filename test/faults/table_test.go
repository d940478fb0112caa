package faults

// fault is a row of the table.
type fault struct {
	name string
	// begin starts the fault and returns the function that ends it, or nil. The service takes
	// bookings in between.
	begin func(*installation) (end func())
	// prepare, if set, runs before Ebb is set up.
	prepare func(*installation)
	// correct, if set, edits the project's files as a developer would after status has pointed at them.
	correct func(*installation)

	harm     harm
	destroys destruction
	// Faults that have a group in common are never combined.
	group string
	// alone keeps the fault out of schedules.
	alone bool
}

// harm is the most that a fault may cost the operator.
type harm int

const (
	// repairable faults may need any command that Ebb suggests.
	repairable harm = iota
	// unattended faults need no repair, but may leave calls in doubt.
	unattended
	// harmless faults are unattended, and must never be reported as a loss.
	harmless
)

// destruction is a set of things that faults have destroyed. It decides which losses are real.
type destruction uint

const (
	sourceCommits  destruction = 1 << iota
	sourceRows                 // rows of the source's outbox
	sourceRecords              // events on their way to the source's topic, or in it
	sourceDatabase             // it was replaced by that of another environment
	ownCommits
)

// table lists the faults.
var table = append(append(streamFaults("source", sourceStream), streamFaults("own", ownStream)...), otherFaults...)

func sourceStream(in *installation) *stream { return in.source }
func ownStream(in *installation) *stream    { return in.own }

// streamFaults returns the faults that apply to any stream.
func streamFaults(kind string, pick func(*installation) *stream) []fault {
	commits := ownCommits
	var records destruction // Ebb never prunes what it could not resend
	if kind == "source" {
		commits = sourceCommits
		records = sourceRecords
	}
	on := func(begin func(*installation, *stream) func()) func(*installation) func() {
		return func(in *installation) func() { return begin(in, pick(in)) }
	}
	server := kind + " server"
	publication := kind + " publication"
	faults := []fault{
		{name: "slot dropped", begin: on(dropSlot), destroys: records},
		{name: "slot recreated", begin: on(recreateSlot), destroys: records},
		{name: "slot advanced", begin: on(advanceSlot), destroys: records},
		{name: "table leaves its publication and returns", begin: on(unpublishTable), destroys: records, group: publication},
		{name: "publication omits inserts for a while", begin: on(unpublishInserts), destroys: records, group: publication},
		{name: "publication filters rows for a while", begin: on(filterRows), destroys: records, group: publication},
		{name: "publication omits the payload for a while", begin: on(omitPayload), destroys: records, group: publication},
		{name: "publication dropped", begin: on(dropPublication), destroys: records, group: publication},
		{name: "unread records deleted", begin: on(deleteUnreadRecords), destroys: records},
		{name: "topics deleted", begin: on(deleteTopics), destroys: records},
		{name: "topics recreated", begin: on(recreateTopics), destroys: records},
		{name: "base backup restored", begin: on(restoreBaseBackup), destroys: commits | records, group: server},
		{name: "snapshot restored", begin: on(restoreSnapshot), destroys: commits | records, group: server},
		{name: "dump restored", begin: on(restoreDump), destroys: commits | records, group: server},
		{name: "lagging standby promoted", begin: on(promoteLaggingStandby), destroys: commits | records, group: server},
		{name: "switchover", begin: on(switchOver), destroys: records, group: server, harm: unattended},
		{name: "server crashes", begin: on(crashServer), group: server, harm: harmless},
		{name: "proxy keeps dead connections", begin: on(freezeConnections), harm: harmless},
	}
	for i := range faults {
		faults[i].name = kind + " " + faults[i].name
	}
	return faults
}

var otherFaults = []fault{
	{name: "event renamed", begin: renameEvent, correct: mapRenamedEvent, group: "files"},
	{name: "cancel renamed", begin: renameCancel, correct: mapRenamedCancel, group: "files"},
	{name: "half-read records deleted", begin: deleteHalfReadRecords, destroys: sourceRecords, alone: true},
	{name: "half-read records deleted and rows pruned", begin: deleteHalfReadEvents, destroys: sourceRecords | sourceRows, alone: true},
	{name: "file maps the wrong column", begin: mapWrongColumn, group: "files"},
	{name: "deployment lacks the payment file", prepare: unchainVoucher, begin: omitPaymentFile, harm: harmless, alone: true},
	{name: "deployment lacks the outcomes section", begin: omitOutcomes, harm: harmless, alone: true},
	{name: "source removed and added again", begin: removeSource, alone: true},
	{name: "destination added behind dead connections", begin: addDestinationWhileFrozen, harm: harmless, group: "files"},
	{name: "database and Kafka lost", begin: loseDatabaseAndKafka, destroys: ownCommits | sourceRecords, group: "own server"},
	{name: "promoted copy runs during a deployment", begin: promoteCopy, harm: harmless, alone: true},
	{name: "snapshot copy runs during a deployment", begin: startSnapshotCopy, harm: harmless, alone: true},
	{name: "own standby promoted after an outage", begin: promoteAfterOutage, harm: unattended, alone: true},
	{name: "own base backup restored after an outage", begin: restoreAfterOutage, harm: unattended, alone: true},
	{name: "own standby promoted before a ticket", prepare: sellTickets, begin: promoteMidVoucher, harm: unattended, alone: true},
	{name: "own standby promoted before an email", prepare: sendEmails, begin: promoteMidVoucher, harm: unattended, alone: true},
	{name: "own standby promoted before a charge", prepare: sendEmails, begin: promoteMidCharge, harm: unattended, alone: true},
	{name: "own standby promoted after its zone fails", prepare: forbidResends, begin: failZone, harm: unattended, alone: true},
	{name: "address points at a sandbox", prepare: makeVoucherVoidable, begin: callSandbox, alone: true},
	{name: "Kafka lost", begin: loseKafka, destroys: sourceRecords},
	{name: "Kafka loses its latest records", begin: rewindKafka, destroys: sourceRecords},
	{name: "consumer groups moved to the end", begin: skipUnreadRecords},
	{name: "partitions added", begin: addPartitions},
	{name: "outbox rebuilt", begin: rebuildOutbox, destroys: sourceRecords, group: "table lock"},
	{name: "rows routed to a child table", begin: routeRowsToChildTable, destroys: sourceRecords, alone: true},
	{name: "own database read-only", begin: makeReadOnly, alone: true},
	{name: "rows from before Ebb reinserted", prepare: writeHistory, begin: reinsertHistory, alone: true},
	{name: "outbox without a time reloaded", prepare: writeUntimedHistory, begin: reloadOutbox, alone: true},
	{name: "rows from before Ebb overtaken by a create", prepare: writeCanceledHistory, begin: rebookAndReinsertHistory, alone: true},
	{name: "production's dump restored into staging", begin: restoreProductionDump, destroys: sourceDatabase, alone: true},
	{name: "replayed charge declined", prepare: acceptDeclines, begin: declineReplayedCharge, alone: true},
	{name: "first recovery lacks the key", prepare: useEncryptionKey, begin: recoverWithoutKey, destroys: ownCommits, alone: true},
	{name: "publication recreated and rows pruned", begin: pruneBehindRecreatedPublication, destroys: sourceRecords | sourceRows, alone: true},
	{name: "payload omitted and rows pruned", begin: pruneBehindIncompleteRow, destroys: sourceRecords | sourceRows, alone: true},
	{name: "slot lost and recovery killed", begin: killRecoveryAfter(dropSlot), destroys: sourceRecords, alone: true},
	{name: "records expire and recovery killed", begin: killRecoveryAfter(deleteUnreadRecords), destroys: sourceRecords, alone: true},
	{name: "erased booking canceled", begin: cancelErasedBooking, harm: unattended, alone: true},
	{name: "slot lost during overlapping transactions", prepare: useTransactionTime, begin: dropSlotDuringOverlap, destroys: sourceRecords},
	{name: "slot lost and rows pruned", begin: dropSlotAndPrune, destroys: sourceRecords | sourceRows},
	{name: "Kafka proxy keeps dead connections", begin: freezeKafka, harm: harmless},
	{name: "registry hangs", begin: freezeRegistry, harm: harmless},
	{name: "services killed during a call", begin: killDuringCall, harm: harmless},

	{name: "Ebb's data expires", begin: expireAggregates, harm: harmless, alone: true},
	{name: "read records expire", begin: expireReadRecords, harm: harmless, destroys: sourceRecords},
	{name: "customer erased", begin: eraseCustomer, harm: harmless},
	{name: "destination added", begin: addDestination, harm: harmless, group: "files"},
	{name: "slow transaction", begin: commitSlowly, harm: harmless, group: "table lock"},
	{name: "delivered rows pruned", begin: pruneDeliveredRows, harm: harmless, destroys: sourceRows},
}
