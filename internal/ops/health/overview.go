package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording"
)

// Indicator is the state of something in a few plain words, such as "Kafka reachable".
type Indicator struct {
	Text string
	Tone Tone
	// Note is a phrase with a figure or a reason, such as "12 unread records". It may be empty.
	Note string
	// AsOf is the time up to which Text is known to be true, or zero if it describes the present.
	AsOf time.Time
}

// Source is the state of an active source.
type Source struct {
	*sources.Version
	// TopicName is the topic that carries its events.
	TopicName string
	// Audit says whether its events are accounted for, and Coverage has the particulars.
	Audit    Indicator
	Coverage audit.Coverage
	// DeadLetters is the number of open dead letters in its topic.
	DeadLetters int64
	// Stream is nil if the source has no table, or if its slot could not be read.
	Stream *Stream
	// LastEvent is the time of the latest record in its topic. It is zero if the topic is empty, and nil if
	// it could not be read.
	LastEvent *time.Time
	// RepairUnconfirmed reports whether the source has no error, but no new event has arrived since its last repair.
	// That is no finding, because the source may be idle.
	RepairUnconfirmed bool
	// Findings holds those of [Status.Findings] that are about the source or its topic.
	Findings []inspect.Finding
}

// Stream is the state of an outbox's replication slot.
type Stream struct {
	Slot string `json:"slot"`
	// Reader is "Ebb's relay" or "Debezium", or "" if nothing reads the slot.
	Reader string `json:"reader,omitempty"`
	// LagBytes is the amount of WAL that the reader has not confirmed. It is nil if the slot is missing or lost.
	LagBytes *uint64 `json:"lagBytes,omitempty"`
}

// Lag returns LagBytes in readable units, such as "1.5 MiB", or "" if it is unknown.
func (s Stream) Lag() string {
	if s.LagBytes == nil {
		return ""
	}
	return formatBytes(*s.LagBytes)
}

// Current reports whether the slot has a reader that keeps up.
func (s Stream) Current() bool { return s.Reader != "" && *s.LagBytes <= maxCurrentLag }

// maxCurrentLag is the lag up to which a stream counts as up to date. A reader confirms its position only
// every few seconds, so on a busy server it is always somewhat behind.
const maxCurrentLag = 128 << 20

// indicators describes the database, change capture, Kafka and the services. It takes all findings, including
// those that another one explains.
func (r *round) indicators(all []inspect.Finding) []Indicator {
	database := Indicator{Text: "Database reachable", Tone: Good}
	isDatabaseError := func(f inspect.Finding) bool { return f.Subject == subjectDatabase && f.Severity == inspect.Error }
	if i := slices.IndexFunc(all, isDatabaseError); i >= 0 {
		database = Indicator{Text: all[i].Headline.Title, Tone: Bad}
	}
	return []Indicator{database, r.captureIndicator(all), r.kafkaIndicator(all), r.servicesIndicator(all)}
}

func (r *round) kafkaIndicator(all []inspect.Finding) Indicator {
	switch {
	case hasCode(all, KafkaUnreachable):
		return Indicator{Text: "Kafka unreachable", Tone: Bad}
	case r.KafkaClient == nil:
		return Indicator{Text: "Kafka not checked", Tone: Neutral}
	}
	kafka := Indicator{Text: "Kafka reachable", Tone: Good}
	if snapshot, err := r.lag(); err == nil { // checkTopics reports the error
		kafka.Note = wording.Quantity(snapshot.unread(), "unread record")
	}
	return kafka
}

// captureIndicator describes the worst of all streams.
func (r *round) captureIndicator(all []inspect.Finding) Indicator {
	stopped := slices.ContainsFunc(all, stopsStream) || hasCode(all, streamStoppers...) ||
		hasCode(all, RelayStopped, ConnectorStopped, SlotStandby, SlotStalled, KafkaUnreachable)
	behind := hasCode(all, SlotAtRisk)
	unknown := false
	for _, got := range r.results {
		switch {
		case got.Check != slotCheck:
		case got.Stream == nil:
			unknown = true
		case got.Stream.Reader == "":
			stopped = true
		case !got.Stream.Current():
			behind = true
		}
	}
	switch {
	case isCaptureRecovering(all):
		return Indicator{Text: "Change capture recovering", Tone: Warn}
	case stopped:
		return Indicator{Text: captureStopped, Tone: Bad}
	case hasCode(all, PublicationDefect) || slices.ContainsFunc(all, isGap):
		return Indicator{Text: "Change capture needs repair", Tone: Bad}
	case behind:
		return Indicator{Text: "Change capture behind", Tone: Warn}
	case unknown:
		return Indicator{Text: "Change capture not checked", Tone: Neutral}
	}
	return Indicator{Text: "Change capture up to date", Tone: Good}
}

// isCaptureRecovering reports whether a recovery is running, and accounts for all problems of the streams.
func isCaptureRecovering(all []inspect.Finding) bool {
	roots := rootCauses(all)
	streamProblems := slices.Concat(streamStoppers, notStreaming, []inspect.Code{PublicationDefect, KafkaUnreachable})
	return hasCode(roots, RecoveryRunning) && !hasCode(roots, streamProblems...) && !slices.ContainsFunc(roots, isGap)
}

// servicesIndicator counts a required service that has no process as one that is not ready.
func (r *round) servicesIndicator(all []inspect.Finding) Indicator {
	total := len(r.instances)
	ready := total
	for _, f := range all {
		switch f.Code {
		case ServiceMissing:
			total++
		case ServiceDead, ServiceUnready, ServiceStarting:
			ready--
		}
	}
	switch {
	case total == 0:
		return Indicator{Text: "No services running", Tone: Neutral}
	case ready == 0:
		return Indicator{Text: "No services ready", Tone: Bad}
	case ready < total:
		return Indicator{Text: fmt.Sprintf("%d of %d services ready", ready, total), Tone: Bad}
	}
	return Indicator{Text: wording.Quantity(total, "service") + " ready", Tone: Good}
}

// sourceStates describes the active sources, given the rest of the status.
func (r *round) sourceStates(s Status) []Source {
	work, _ := r.work() // checkSteps reports the error
	var states []Source
	for _, v := range r.sources.Active() {
		state := Source{Version: v, TopicName: v.Topic(r.Namespace)}
		state.DeadLetters = work.DeadLetters[state.TopicName]
		subject := streamSubject(v.Aggregate)
		for _, got := range r.results {
			if got.Subject == subject {
				state.Stream = cmp.Or(got.Stream, state.Stream)
				state.LastEvent = cmp.Or(got.LastEvent, state.LastEvent)
			}
		}
		for _, f := range s.Findings {
			if f.Subject == subject || f.Subject == "connector "+v.Aggregate || f.Subject == "topic "+state.TopicName {
				state.Findings = append(state.Findings, f)
			}
		}
		if i := slices.IndexFunc(s.Coverage, func(c audit.Coverage) bool { return c.Source == v.Aggregate }); i >= 0 {
			state.Coverage = s.Coverage[i]
		}
		state.Audit = auditIndicator(state.Coverage, state.Findings, state.DeadLetters)
		state.Audit.Note = cmp.Or(state.Audit.Note, state.Coverage.Reason)
		state.RepairUnconfirmed = Count(state.Findings, inspect.Error) == 0 && r.isRepairUnconfirmed(state)
		if state.RepairUnconfirmed && state.Audit.Tone == Good {
			state.Audit = Indicator{Text: "Repair not confirmed yet", Tone: Neutral, Note: "no new event has arrived since"}
		}
		states = append(states, state)
	}
	return states
}

// UnlistedSourceFindings returns the findings about sources that are not in s.Sources, such as one that was
// removed with an open gap, or whose first file is invalid.
func (s Status) UnlistedSourceFindings() []inspect.Finding {
	return slices.DeleteFunc(slices.Clone(s.Findings), func(f inspect.Finding) bool {
		kind, name, _ := strings.Cut(f.Subject, " ")
		return kind != "source" || slices.ContainsFunc(s.Sources, func(source Source) bool { return source.Aggregate == name })
	})
}

// auditIndicator says whether the events of a source with some findings and dead letters are accounted for. It gives
// no number of events, because the audit does not count rows.
func auditIndicator(c audit.Coverage, findings []inspect.Finding, deadLetters int64) Indicator {
	switch {
	case slices.ContainsFunc(findings, isGap) || hasCode(findings, TopicReset):
		return Indicator{Text: eventsMissing, Tone: Bad}
	case hasCode(findings, RecoveryRunning):
		return Indicator{Text: headlines[RecoveryRunning].Title, Tone: Warn}
	case deadLetters > 0:
		return Indicator{Text: "Events not delivered", Tone: Bad, Note: wording.Quantity(deadLetters, "dead letter")}
	case hasCode(findings, SourcePriorRows):
		return Indicator{Text: headlines[SourcePriorRows].Title, Tone: Bad}
	case c.State == audit.Stalled:
		return Indicator{Text: "Audit stalled", Tone: Bad}
	case c.State == audit.Unauditable:
		return Indicator{Text: "Not audited", Tone: Neutral}
	case c.Through.IsZero():
		return Indicator{Text: "Not audited yet", Tone: Neutral}
	case !c.ExpiredBefore.IsZero():
		return Indicator{Text: "Recent events accounted for", Tone: Warn, AsOf: c.Through}
	case Count(findings, inspect.Error) > 0:
		return Indicator{Text: "Earlier events accounted for", Tone: Warn, AsOf: c.Through}
	}
	return Indicator{Text: "All events accounted for", Tone: Good, AsOf: c.Through}
}

func hasCode(findings []inspect.Finding, codes ...inspect.Code) bool {
	return slices.ContainsFunc(findings, func(f inspect.Finding) bool { return slices.Contains(codes, f.Code) })
}

func isGap(f inspect.Finding) bool { return strings.HasPrefix(string(f.Code), gapPrefix) }
