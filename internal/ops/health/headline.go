package health

import (
	"strings"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/wording"
)

const (
	captureStopped = "Change capture stopped"
	eventsMissing  = "Events may be missing"
)

// headlines holds the headline of each code. In a detail, {} stands for the subject. Nothing else is
// inserted, so that no error of another system can reach a headline.
var headlines = map[inspect.Code]wording.Headline{
	CheckFailed: {Title: "Check failed", Detail: "problems of {} may go unnoticed"},

	DatabaseUnreachable: {Title: "Database unreachable", Detail: "no other check can run without it"},
	DatabaseUnmigrated:  {Title: "Database not migrated", Detail: "services cannot start until its tables are up to date"},
	DatabaseUnwritable:  {Title: "Database rejects writes", Detail: "the services cannot store their work"},
	DatabaseLocked:      {Title: "Database locked", Detail: "the services wait for another session to release Ebb's tables"},
	DatabaseRejected:    {Title: "Database not trusted", Detail: "services wait, because it may have been restored or replaced"},
	RecoveryRunning:     {Title: "Recovery in progress", Detail: "events wait until {} has been recovered"},
	RecoveryUnfinished:  {Title: "Recovery unfinished", Detail: "nothing is delivered in the meantime"},
	FailoverUnreviewed:  {Title: "Failover needs review", Detail: "recent operator actions may have been lost"},
	FailoverUnsafe:      {Title: "Failover unsafe", Detail: "a failover could lose events of {}"},
	DatabaseSetting:     {Title: "Unsafe database setting", Detail: "the server of {} needs a change"},
	DatabaseVacuum:      {Title: "Vacuum held back", Detail: "an old transaction is slowing down the database"},
	DatabasePartitions:  {Title: "Partition missing", Detail: "a table is not prepared for the coming week"},

	KafkaUnreachable:    {Title: "Kafka unreachable", Detail: "new events wait in their outboxes"},
	TopicMissing:        {Title: "Topic missing", Detail: "no events can arrive from {}"},
	TopicReset:          {Title: eventsMissing, Detail: "{} no longer has records that Ebb has read"},
	TopicSetting:        {Title: "Unsafe topic setting", Detail: "{} may lose or reject events"},
	TopicReplication:    {Title: "Too few replicas", Detail: "{} would not survive the loss of a broker"},
	TopicExpiring:       {Title: "Events about to expire", Detail: "Kafka will soon delete unread events from {}"},
	RegistryUnreachable: {Title: "Schema registry unreachable", Detail: "events with a new schema have to wait"},
	RegistrySchemas:     {Title: "Schemas unusable", Detail: "the schema registry does not match this release"},

	gapCode(cdc.SlotLost):       {Title: eventsMissing, Detail: "{} has lost its place in the database's log"},
	gapCode(cdc.Unpublished):    {Title: eventsMissing, Detail: "the database may have withheld rows of {}"},
	gapCode(cdc.Moved):          {Title: eventsMissing, Detail: "the database of {} was restored, failed over or replaced"},
	gapCode(cdc.TopicLost):      {Title: eventsMissing, Detail: "Kafka has lost events of {}"},
	gapCode(cdc.RowsMissing):    {Title: "Events missing", Detail: "some rows of {} never reached Kafka"},
	gapCode(cdc.RowsVanished):   {Title: "Rows missing", Detail: "{} no longer has the rows of some delivered events"},
	gapCode(cdc.RecordsExpired): {Title: "Events missing", Detail: "Kafka deleted events of {} before Ebb read them"},
	gapCode(cdc.Requested):      {Title: "Recovery unfinished", Detail: "{} waits until its rows have been sent again"},
	AuditStalled:                {Title: "Audit stalled", Detail: "nothing verifies that the events of {} arrive"},

	PublicationDefect: {Title: "Publication needs repair", Detail: "the database may not pass on the events of {}"},
	SourceUnreachable: {Title: "Source unreachable", Detail: "new events of {} wait in its database"},
	SourceMapping:     {Title: "Outbox table changed", Detail: "the table of {} does not match its file"},
	SourceDiverted:    {Title: "Rows bypass the stream", Detail: "new events of {} go to a child table, which is not streamed"},
	SourceSequence:    {Title: "Outbox sequence restarted", Detail: "new events of {} get the IDs of old ones, and are not sent"},
	SourceUnfinished:  {Title: "Setup unfinished", Detail: "{} is not sending events yet"},
	SourcePriorRows:   {Title: "Earlier rows not delivered", Detail: "{} has rows from before it was added, which need a decision"},
	SourceUnused:      {Title: "No destination", Detail: "some events of {} go nowhere"},
	SourceRepeats:     {Title: "Unsafe rules for repeats", Detail: "an event of {} can take effect twice, or be ignored"},
	SourceDropsCalls:  {Title: "Calls can be dropped", Detail: "an event of {} can end without a call that it needs"},
	RolePrivileges:    {Title: "Permission missing", Detail: "Ebb's database role lacks access to {}"},
	WebhookMissing:    {Title: "Webhook missing", Detail: "{} no longer says where to post outcomes"},
	RecheckFailing:    {Title: "Webhooks not checked", Detail: "a finished call of {} may have failed since"},
	EventsMissed:      {Title: "Events missed", Detail: "{} did not receive some events"},
	EventsHeld:        {Title: "Events on hold", Detail: "recovered events of {} need a decision"},

	SlotInactive:       {Title: captureStopped, Detail: "nothing is reading {}"},
	SlotStandby:        {Title: "Standby missing", Detail: "the events of {} wait until it is back"},
	SlotStalled:        {Title: "Change capture stalled", Detail: "the reader of {} is connected, but makes no progress"},
	SlotBehind:         {Title: "Change capture behind", Detail: "events of {} arrive late"},
	SlotAtRisk:         {Title: "Change capture at risk", Detail: "the database is about to discard unread changes of {}"},
	SlotTransaction:    {Title: "Long transaction", Detail: "the database of {} cannot release its log"},
	RelayStopped:       {Title: captureStopped, Detail: "the relay cannot read {}"},
	ConnectUnreachable: {Title: "Kafka Connect unreachable", Detail: "change capture may have stopped"},
	ConnectPlugin:      {Title: "Debezium unusable", Detail: "Kafka Connect lacks a supported release"},
	ConnectorMissing:   {Title: captureStopped, Detail: "{} has no connector"},
	ConnectorStopped:   {Title: captureStopped, Detail: "the connector of {} is not running"},
	ConnectorOptions:   {Title: "Unsafe connector option", Detail: "the connector of {} was changed outside Ebb"},

	ServiceStarting: {Title: "Services starting", Detail: "work begins in a few seconds"},
	ServiceMissing:  {Title: "Service not running", Detail: "its work waits until {} is started"},
	ServiceDead:     {Title: "Service down", Detail: "a process of {} has crashed or is frozen"},
	ServiceUnready:  {Title: "Service not ready", Detail: "a process of {} cannot do all of its work"},
	ConsumerStalled: {Title: "Consumer stalled", Detail: "events are waiting for {}"},

	FileUnapplied: {Title: "File not applied", Detail: "changes to {} are not in effect"},
	FileMissing:   {Title: "File missing", Detail: "{} keeps running as it was last applied"},
	FileWaiting:   {Title: "Changes held back", Detail: "they wait for a faulty or missing file"},
	FileWatchers:  {Title: "Files in conflict", Detail: "more than one process is applying files"},
	FileNoSource:  {Title: "Source missing", Detail: "{} has nothing to deliver"},
}

// subjectNames holds the phrases for the subjects that do not read well in a sentence.
var subjectNames = map[string]string{
	subjectDatabase: "Ebb's database",
	subjectOutbox:   "Ebb's own outbox",
	subjectKafka:    "Kafka",
	subjectRegistry: "the schema registry",
	subjectServices: "Ebb's services",
	subjectFiles:    "the source and destination files",
	subjectSagas:    "unfinished work",
}

// describeSubject returns a subject as a noun phrase.
func describeSubject(subject string) string {
	if name, ok := subjectNames[subject]; ok {
		return name
	}
	switch kind, name, _ := strings.Cut(subject, " "); {
	case name == "":
		return "the " + kind + " files"
	case kind == "service":
		return heartbeat.Program(name)
	case kind == "group":
		return "consumer group " + name
	}
	return subject
}

// withHeadline returns f with its Group, and with the Headline of its code unless it has a more specific one. They
// are the same for a finding that comes from the cache or from the monitor.
func withHeadline(f inspect.Finding) inspect.Finding {
	f.Group = groupOf(f)
	if f.Headline.Title != "" {
		return f
	}
	f.Headline = headlines[f.Code]
	f.Headline.Detail = wording.Capitalize(strings.ReplaceAll(f.Headline.Detail, "{}", describeSubject(f.Subject)))
	return f
}

func groupOf(f inspect.Finding) inspect.Group {
	switch {
	case f.Severity == inspect.Warning:
		return inspect.Warnings
	case f.Code == inspect.DestinationPaused:
		return inspect.Paused
	case f.Code == RecoveryRunning || f.Code == ServiceStarting:
		return inspect.InProgress
	case f.Retrying():
		return inspect.Retrying
	}
	return inspect.NeedsAction
}

// Section is a group with its findings.
type Section struct {
	Group    inspect.Group
	Findings []inspect.Finding
}

// Sections sorts findings into their groups, most urgent first, and omits the empty ones. Findings keep
// their order within a group.
func Sections(findings []inspect.Finding) []Section {
	var sections []Section
	for _, group := range []inspect.Group{inspect.NeedsAction, inspect.InProgress, inspect.Retrying, inspect.Paused, inspect.Warnings} {
		section := Section{Group: group}
		for _, f := range findings {
			if f.Group == group {
				section.Findings = append(section.Findings, f)
			}
		}
		if len(section.Findings) > 0 {
			sections = append(sections, section)
		}
	}
	return sections
}
