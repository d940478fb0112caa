// Package failover runs `ebb recover` without an operator after a standby was promoted.
//
// A database has failed over if its timeline has advanced and its system identifier is the same. A
// point-in-time restore looks the same and is recovered in the same way. Any other change of server
// waits for an operator. So does a database that may be a copy: one at an address that no service has
// used, or one that lacks more than a minute of results. For a source, see [cdc.Assessment.MayBeCopy].
//
//	Ebb's database   [Recoverer.RecoverDatabase], while the services wait
//	a source         [Recoverer.WatchSources], while the services run
//
// A Recoverer never accepts a loss or releases a held event. If a recovery needs such a decision, the
// database or source stays stopped, and the Recoverer leaves it to the operator.
//
// # Lossless failovers
//
// A new primary cannot prove that it has every commit. An operator can declare that it does, which
// has the effect of --nothing-lost. The declaration applies only if the replication slot was
// synchronized from the old primary, because a restored backup has no slot, and only if neither Kafka
// nor the timeline's history contradicts it.
//
// A standby that has lost commits has the same history file and last checkpoint as after a clean
// switchover, so only a declaration can tell them apart. Without it, every step that is open at a
// planned switchover is in doubt, including the whole backlog of a paused destination.
package failover
