package health

import (
	"context"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
)

// Subjects of the findings about the installation. Others name a source, a destination, a service,
// a topic or a consumer group.
const (
	subjectDatabase = "database"
	subjectOutbox   = "outbox" // Ebb's own stream
	subjectKafka    = "kafka"
	subjectRegistry = "registry"
	subjectServices = "services"
	subjectFiles    = "files"
	subjectSagas    = "sagas"
)

// These stand for several subjects in the catalog.
const (
	eachSource = "each-source"
	eachStream = "each-stream" // Ebb's own outbox, and each source that has a table
)

func serviceSubject(service string) string { return "service " + service }

// check looks for one kind of problem.
type check struct {
	name    string
	subject string
	run     func(context.Context, *probe) error
	// maxAge is how long the result of a slow check is reused, unless it has an error.
	maxAge time.Duration
	// monitored marks a check that may need access which only the monitor has.
	monitored bool
}

// slotCheck names the check that observes each [Stream].
const slotCheck = "slot"

// catalog lists all checks. Findings appear in this order, so causes precede their effects.
var catalog = []check{
	{name: "writes", subject: subjectDatabase, run: checkWrites},
	{name: "connections", subject: subjectDatabase, run: checkConnections},
	{name: "identity", subject: subjectDatabase, run: checkIdentity},
	{name: "failovers", subject: subjectDatabase, run: checkFailovers},
	{name: "settings", subject: subjectDatabase, run: checkSettings},
	{name: "pooler", subject: subjectDatabase, run: checkPooler, maxAge: time.Minute},
	{name: "vacuum", subject: subjectDatabase, run: checkHorizon, maxAge: time.Minute},
	{name: "partitions", subject: subjectDatabase, run: checkPartitions, maxAge: time.Minute},

	{name: "connection", subject: subjectKafka, run: checkKafka},
	{name: "topics", subject: subjectKafka, run: checkTopics},
	{name: "topic settings", subject: subjectKafka, run: checkTopicSettings, maxAge: time.Minute, monitored: true},
	{name: "replication", subject: subjectKafka, run: checkReplication, maxAge: time.Minute, monitored: true},
	{name: "schemas", subject: subjectRegistry, run: checkSchemas, maxAge: time.Minute, monitored: true},

	{name: "table", subject: eachSource, run: checkTable, monitored: true},
	{name: "routing", subject: eachSource, run: checkRouting, monitored: true},
	{name: "sequence", subject: eachSource, run: checkSequence, monitored: true},
	{name: "gaps", subject: subjectOutbox, run: checkGaps},
	{name: "gaps", subject: eachSource, run: checkGaps},
	{name: slotCheck, subject: eachStream, run: checkSlot, monitored: true},
	{name: "progress", subject: eachStream, run: checkProgress, monitored: true},
	{name: "server", subject: eachSource, run: checkSourceServer, maxAge: time.Minute, monitored: true},
	{name: "lossless", subject: eachStream, run: checkLossless, maxAge: time.Minute, monitored: true},
	{name: "role", subject: eachStream, run: checkRole, maxAge: time.Minute, monitored: true},
	{name: "relay", subject: eachStream, run: checkRelay},
	{name: "connector", subject: eachStream, run: checkConnector, monitored: true},
	{name: "topic", subject: eachSource, run: checkSourceTopic},
	{name: "subscribers", subject: eachSource, run: checkSubscribers},
	{name: "repeats", subject: eachSource, run: checkRepeats},
	{name: "dropped calls", subject: eachSource, run: checkDroppedCalls},
	{name: "audit", subject: subjectOutbox, run: checkAudit},
	{name: "audit", subject: eachSource, run: checkAudit},
	{name: "prior rows", subject: eachSource, run: checkPriorRows, monitored: true},
	{name: "webhook", subject: eachSource, run: checkWebhook},

	{name: "processes", subject: subjectServices, run: checkServices},
	{name: "consumers", subject: subjectKafka, run: checkStalls},
	{name: "expiry", subject: subjectKafka, run: checkExpiry, maxAge: time.Minute, monitored: true},
	{name: "files", subject: subjectFiles, run: checkFiles},
	{name: "steps", subject: subjectSagas, run: checkSteps},
	{name: "missed events", subject: subjectSagas, run: checkMissed, maxAge: time.Minute},
	{name: "held events", subject: subjectSagas, run: checkHeld},
	{name: "rechecks", subject: subjectSagas, run: checkRechecks},
	{name: "retention", subject: subjectSagas, run: describeRetention, maxAge: time.Minute},
}

// notStreaming lists the symptoms of a stream that does not deliver. Each explains the later ones.
var notStreaming = []inspect.Code{RelayStopped, ConnectorStopped, SlotInactive, SlotStalled, SlotBehind, AuditStalled}

// streamStoppers lists what stops a stream, other than a gap.
var streamStoppers = []inspect.Code{SourceUnreachable, SourceMapping, SourceUnfinished, ConnectorMissing}

// noWork lists the symptoms of services that cannot work.
var noWork = slices.Concat(notStreaming, []inspect.Code{ServiceStarting, ServiceUnready, ConsumerStalled, inspect.SagaUnattended})

// noDatabase lists the symptoms of services that cannot use Ebb's database.
var noDatabase = slices.Concat(noWork, []inspect.Code{ServiceDead, ServiceMissing, TopicReset, CheckFailed})

// explains reports whether cause accounts for f, so that solving it is the only useful action.
func explains(cause, f inspect.Finding) bool {
	if cause.Severity == inspect.Warning && f.Severity == inspect.Error {
		return false
	}
	isAny := func(codes ...inspect.Code) bool { return slices.Contains(codes, f.Code) }
	switch cause.Code {
	case DatabaseUnreachable, DatabaseUnwritable, DatabaseLocked, DatabaseRejected, RecoveryUnfinished:
		return isAny(noDatabase...)
	case RecoveryRunning: // whatever it fails to repair is reported when it ends
		if cause.Subject == subjectDatabase {
			return isAny(noDatabase...) || isGap(f) || isAny(FailoverUnreviewed) || f.Code == RecoveryRunning && f.Subject != subjectDatabase
		}
		return cause.Subject == f.Subject && (isGap(f) || isAny(notStreaming...) || isAny(SourceUnfinished))
	case KafkaUnreachable:
		return isAny(noWork...)
	case ConnectUnreachable:
		return f.Subject != subjectOutbox && isAny(SlotInactive, SlotStalled, SlotBehind)
	case ServiceMissing, ServiceDead:
		if f.Code == AuditStalled {
			return cause.Subject == serviceSubject(heartbeat.Monitor) || isAboutAllServices(cause)
		}
		sameService := slices.Equal(cause.Fix.Args, f.Fix.Args) || isAboutAllServices(cause)
		return f.Code == inspect.SagaUnattended && sameService
	case RegistryUnreachable:
		return isAny(ServiceUnready, ConsumerStalled, inspect.DestinationBlocked)
	}
	if cause.Subject != f.Subject {
		return false
	}
	if cause.Code == gapCode(cdc.Moved) && f.Code == gapCode(cdc.SlotLost) { // the slot stayed on the old server
		return true
	}
	// A missing standby explains a slot's lag. No other finding hides it, because every repair would wait for the standby too.
	if cause.Code == SlotStandby {
		return isAny(SlotStalled, SlotBehind, AuditStalled)
	}
	if i := slices.Index(notStreaming, cause.Code); i >= 0 {
		return isAny(notStreaming[i+1:]...)
	}
	return (stopsStream(cause) || slices.Contains(streamStoppers, cause.Code)) && isAny(notStreaming...)
}

// repeats reports whether two findings say the same. Several checks may notice one running recovery, or one
// error of the database's server.
func repeats(f, other inspect.Finding) bool {
	if stopsEverything(f) && stopsEverything(other) && f.Headline == other.Headline {
		return true
	}
	return f.Code == other.Code && (f.Message == other.Message || f.Code == RecoveryRunning && f.Subject == other.Subject)
}

// rootCauses returns the findings that no other one explains, without duplicates.
func rootCauses(all []inspect.Finding) []inspect.Finding {
	roots := []inspect.Finding{} // never null in JSON
	for _, f := range all {
		explained := slices.ContainsFunc(all, func(cause inspect.Finding) bool { return explains(cause, f) })
		repeated := slices.ContainsFunc(roots, func(root inspect.Finding) bool { return repeats(root, f) })
		if !explained && !repeated {
			roots = append(roots, f)
		}
	}
	return roots
}
