package health

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of the findings that need only time.
const (
	RecoveryRunning inspect.Code = "recovery.running"
	ServiceStarting inspect.Code = "service.starting"
)

func runningRecovery(reason string) inspect.Finding {
	return inspect.Finding{
		Code: RecoveryRunning, Message: "a recovery is running, because " + reason,
		Fix: suggest.Fix{Note: "wait; if the recovery needs a decision, status will say so"},
	}
}

// readStoppage returns why the services cannot use the database and what is being done about it, or nil if
// they can use it.
func (r *round) readStoppage(ctx context.Context) (*inspect.Finding, error) {
	id, err := dbidentity.ReadIdentity(ctx, r.Pool)
	if err != nil {
		return nil, err
	}
	server, serverErr := dbidentity.ReadServer(ctx, r.Pool) // a rejection is reported even if this fails
	promoted := id != nil && id.PromotedTo(server)
	rejection, err := r.readRejection(ctx, id, promoted)
	report := monitorObjection(r.instances)
	if errors.Is(err, errNoKafka) && report != "" { // the monitor has made the comparison that this process cannot
		rejection = rejectedDatabase("the database does not match Kafka", promoted)
	}
	if rejection == nil {
		return nil, err
	}
	running := isDatabaseRecovering(r.recovering, r.recoveringManually, r.instances)
	switch {
	case promoted && (running || r.hasMonitor() && report == ""): // the monitor takes a few seconds to notice a failover
		*rejection = runningRecovery("Ebb's database has failed over")
	case running:
		*rejection = runningRecovery("Ebb's database did not match Kafka")
	case r.anyInstance(hasFoundCopyInUse):
		rejection.Fix = suggest.Fix{Note: (&dbidentity.RejectedError{Code: dbidentity.InUse}).Fix()}
	}
	if report != "" && !running && (promoted || errors.Is(err, errNoKafka)) {
		rejection.Message += "; the monitor reports: " + report
	}
	return rejection, serverErr
}

// isDatabaseRecovering reports whether a recovery of Ebb's database is running, and is worth waiting for. A monitor that
// has failed keeps trying, and may hold the lock nearly all the time. running and manual are the results of recovery.Running.
func isDatabaseRecovering(running, manual []string, instances []heartbeat.Instance) bool {
	return slices.Contains(manual, "") || monitorObjection(instances) == "" && slices.Contains(running, "")
}

func isRunningMonitor(in heartbeat.Instance) bool {
	return in.Alive() && (in.Service == heartbeat.Monitor || heartbeat.RunsAll(in.Service))
}

func hasFoundCopyInUse(in heartbeat.Instance) bool {
	return isRunningMonitor(in) && in.FailsWith(heartbeat.CheckResume, heartbeat.ErrInUse)
}

func (r *round) hasMonitor() bool { return r.anyInstance(isRunningMonitor) }

// monitorObjection returns why a waiting monitor has failed to resume, or "" if none has.
func monitorObjection(instances []heartbeat.Instance) string {
	for _, in := range instances {
		reason, failed := in.FailureMessage(heartbeat.CheckResume)
		if failed && isRunningMonitor(in) {
			return reason
		}
	}
	return ""
}

// reportRunningRecovery reports a recovery that is repairing the gaps of the probe's stream. That of Ebb's database
// repairs every stream.
func (p *probe) reportRunningRecovery() {
	if p.isDatabaseStopped() {
		return
	}
	gaps := p.gaps.Of(p.sourceName())
	running := slices.Contains(p.recovering, p.sourceName()) || slices.Contains(p.recovering, "")
	if running && len(gaps) > 0 {
		p.report(runningRecovery(strings.Join(gaps.Reasons(), "; ")))
	}
}

// isDatabaseStopped reports whether the services cannot use Ebb's database. No source is recovered on its own until they
// can, so only checkIdentity may say to wait.
func (r *round) isDatabaseStopped() bool {
	rejection, _ := r.rejection() // checkIdentity reports the error
	return rejection != nil
}

// isRecoveryDue reports whether the monitor is about to recover a source that has failed over. The monitor first stores
// the gap, and then has startTimeout to begin.
func (p *probe) isRecoveryDue(a cdc.Assessment) bool {
	if p.source == nil || !a.Server.Succeeds(a.Record.Server) || !p.hasMonitor() || p.isDatabaseStopped() {
		return false
	}
	return !slices.ContainsFunc(a.Gaps, func(g cdc.Gap) bool { return g.Blocked || !g.FoundAt.IsZero() && !p.isRecent(g.FoundAt) })
}

// isHiddenFromMonitor reports whether the monitor's latest round failed to observe the probe's stream.
func (p *probe) isHiddenFromMonitor() bool {
	reported, ok := p.monitorResult(check{name: slotCheck})
	return ok && reported.Stream == nil
}

// isRecent reports whether something that began at t may still be starting.
func (r *round) isRecent(t time.Time) bool { return r.now.Sub(t).Abs() <= startTimeout }

// isStarting reports whether a process has just started, and none of its checks has really failed.
func (r *round) isStarting(in heartbeat.Instance) bool {
	return in.Alive() && r.isRecent(in.StartedAt) && in.Starting()
}

// isResuming reports whether f is to be expected for a moment, because the services are starting or a recovery
// has just finished.
func (r *round) isResuming(f inspect.Finding) bool {
	switch f.Code {
	case ServiceMissing, ServiceUnready, ConsumerStalled, inspect.SagaUnattended:
		return r.isDatabaseResuming()
	case RelayStopped, AuditStalled:
		return r.isDatabaseResuming() || r.isStreamResuming(f.Subject)
	case SlotInactive:
		isRelay := func(in heartbeat.Instance) bool { return in.Alive() && heartbeat.Streams(in.Service, true) }
		isStartingRelay := func(in heartbeat.Instance) bool { return isRelay(in) && r.isStarting(in) }
		return r.isDatabaseResuming() || r.anyInstance(isStartingRelay) || r.isStreamResuming(f.Subject) && r.anyInstance(isRelay)
	}
	return false
}

// isDatabaseResuming reports whether Ebb's database has just been recovered, and has services that will resume.
// An operator who has stopped them all must be told to start them.
func (r *round) isDatabaseResuming() bool {
	return r.isRecent(r.recovered.At) && (r.recovered.Automatic || r.anyInstance(heartbeat.Instance.Alive))
}

func (r *round) isStreamResuming(subject string) bool {
	return slices.ContainsFunc(r.closed, func(g cdc.Gap) bool { return streamSubject(g.Source) == subject && r.isRecent(g.ClosedAt) })
}

// foldStarting replaces the findings of everything that is starting or resuming with one that says to wait.
func (r *round) foldStarting(findings []inspect.Finding) []inspect.Finding {
	var rest []inspect.Finding
	var awaited []string
	for _, f := range findings {
		if f.Code != ServiceStarting && !r.isResuming(f) {
			rest = append(rest, f)
		} else if name := describeSubject(f.Subject); !slices.Contains(awaited, name) {
			awaited = append(awaited, name)
		}
	}
	if len(awaited) == 0 {
		return findings
	}
	return append(rest, withHeadline(inspect.Finding{
		Code: ServiceStarting, Subject: subjectServices, Severity: inspect.Error, CheckedAt: r.now,
		Message: "waiting for " + wording.List(awaited),
		Fix:     suggest.Fix{Note: "wait; whatever has not started after " + startTimeout.String() + " is reported with its cause"},
	}))
}
