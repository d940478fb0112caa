package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of the findings about Ebb's processes.
const (
	ServiceMissing inspect.Code = "service.missing"
	ServiceDead    inspect.Code = "service.dead"
	ServiceUnready inspect.Code = "service.unready"
)

// checkServices reports processes that are dead, frozen or not ready, and required services that
// have no process.
func checkServices(ctx context.Context, p *probe) error {
	ready := 0
	unresponsive := slices.DeleteFunc(slices.Clone(p.instances), func(in heartbeat.Instance) bool { return !isUnresponsive(in) })
	for _, in := range p.instances {
		in = p.withoutStreamFailures(in)
		f, unhealthy := instanceFinding(in)
		if isUnresponsive(in) && len(unresponsive) > 1 {
			f = sharedSilenceFinding(unresponsive) // it is shown once, and counted for each process
		}
		if p.isStarting(in) {
			f.Code = ServiceStarting
		}
		if unhealthy {
			p.report(f)
		} else {
			ready++
		}
	}
	p.summarize("%d of %d ready", ready, len(p.instances))
	versions, err := p.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	p.reportMissingHandlers(latest)
	runsAll := func(in heartbeat.Instance) bool { return heartbeat.RunsAll(in.Service) }
	if len(latest) > 0 && !p.anyInstance(runsAll) {
		p.reportMissingServices(latest)
	}
	return nil
}

// withoutStreamFailures returns an instance without the failures that the checks of a stream account for.
func (r *round) withoutStreamFailures(in heartbeat.Instance) heartbeat.Instance {
	reported := []string{in.Failure(relayCheck(""))}
	for _, v := range r.sources.Active() {
		reported = append(reported, in.Failure(relayCheck(v.Aggregate)))
	}
	in.Failures = slices.DeleteFunc(slices.Clone(in.Failures), func(f string) bool { return slices.Contains(reported, f) })
	return in
}

func instanceFinding(in heartbeat.Instance) (f inspect.Finding, unhealthy bool) {
	name := fmt.Sprintf("%s (host %s, pid %d)", heartbeat.Program(in.Service), in.Host, in.PID)
	f = inspect.Finding{Code: ServiceDead, Subject: serviceSubject(in.Service), Since: in.SeenAt, Fix: startFix(in.Service)}
	f.Fix.Note = "check its log and restart it; if it was removed intentionally, run " + suggest.ForgetStoppedProcesses().Code()
	switch {
	case in.ExitError != "":
		f.Message = fmt.Sprintf("%s exited at %s: %s", name, formatTime(in.SeenAt), in.ExitError)
	case isUnresponsive(in):
		f.Message = name + " is not responding: no heartbeat since " + formatTime(in.SeenAt)
		f.Fix = suggest.Fix{Note: "fix the error in its log; if there is none, it is frozen, so restart it"}
	case in.Silent:
		f.Message = name + " has died or cannot reach the database: no heartbeat since " + formatTime(in.SeenAt)
	case in.FailsWithSQLState(insufficientPrivilege):
		cause := serverCauses[insufficientPrivilege]
		f = inspect.Finding{Code: ServiceUnready, Subject: f.Subject, Headline: cause.headline, Fix: cause.fix}
		f.Headline.Detail = "The role " + in.Role + " lacks access to Ebb's database"
		f.Message = name + " lacks a permission as role " + in.Role + ": " + strings.Join(in.Failures, "; ")
	case len(in.Failures) > 0:
		f = inspect.Finding{Code: ServiceUnready, Subject: f.Subject, Fix: suggest.Fix{Note: "check its log and fix the error"}}
		f.Message = name + " is not ready: " + strings.Join(in.Failures, "; ")
	}
	return f, f.Message != ""
}

// isUnresponsive reports whether a process is frozen or cannot write its heartbeats. A dead one has no session.
func isUnresponsive(in heartbeat.Instance) bool { return in.Silent && in.Connected }

// sharedSilenceFinding describes several unresponsive processes, which are unlikely to have frozen independently.
// checkWrites finds their common cause, unless it concerns a role that this process does not use.
func sharedSilenceFinding(instances []heartbeat.Instance) inspect.Finding {
	var programs []string
	for _, in := range instances {
		programs = append(programs, heartbeat.Program(in.Service))
	}
	return inspect.Finding{
		Code:     ServiceDead,
		Since:    instances[0].SeenAt,
		Headline: wording.Headline{Title: "Heartbeats stopped", Detail: "Several processes are connected to the database, but write nothing"},
		Message:  "no heartbeat from " + wording.List(slices.Compact(programs)),
		Fix: suggest.Fix{Note: "read their logs, or run `ebb status` with their `EBB_DSN` to test their role; " +
			"if neither shows an error, they are frozen, so restart them"},
	}
}

// startFix returns the fix that starts a service.
func startFix(service string) suggest.Fix {
	if service == heartbeat.Library {
		return suggest.Fix{Note: "start the program that calls `ebb.Run`"}
	}
	if heartbeat.HandlersOf(service) != nil {
		return suggest.Fix{Note: "start the program that registers the handler with `consumers.Add`"}
	}
	return suggest.Start(service).WithNote(suggest.WithCompose(service))
}

// isAboutAllServices reports whether the subject of a finding is a process that runs all services.
func isAboutAllServices(f inspect.Finding) bool {
	service, isService := strings.CutPrefix(f.Subject, serviceSubject(""))
	return isService && heartbeat.RunsAll(service)
}

// hasStarted reports whether a service has a process, even a dead one.
func (r *round) hasStarted(service string) bool {
	return r.anyInstance(func(in heartbeat.Instance) bool { return in.Service == service })
}

// mayRead reports whether a service may consume for a destination, or for the compensator's groups if
// destination is "". It errs toward true, because a process keeps a renamed destination's old name.
func mayRead(service, destination string) bool {
	switch {
	case heartbeat.RunsAll(service):
		return true
	case destination == "":
		return service == heartbeat.Compensator
	}
	return strings.HasPrefix(service, heartbeat.Consumer("")) || heartbeat.HandlersOf(service) != nil
}

func (p *probe) reportMissing(service, message string) {
	fix := explain.StartHint(service) // no heartbeat says whether it runs alone or in `ebb run all`
	if heartbeat.HandlersOf(service) != nil {
		fix = startFix(service)
	}
	p.report(inspect.Finding{Code: ServiceMissing, Subject: serviceSubject(service), Message: message, Fix: fix})
}

func (p *probe) reportMissingServices(latest map[string]*sagastore.Version) {
	unserved := slices.DeleteFunc(slices.Sorted(maps.Keys(latest)), func(name string) bool {
		serves := func(in heartbeat.Instance) bool { return destinations.IsServedBy(latest, name, in) }
		return latest[name].Removed || destinations.IsHandler(latest[name]) || p.anyInstance(serves)
	})
	if len(unserved) > 0 {
		p.reportMissing(heartbeat.Consumer(""), "no consumer is running for "+strings.Join(unserved, ", "))
	}
	if !p.hasStarted(heartbeat.Compensator) {
		p.reportMissing(heartbeat.Compensator, "no compensator is running")
	}
	if !p.hasStarted(heartbeat.Monitor) && p.slots == nil { // the monitor's first heartbeat may follow its first round
		p.reportMissing(heartbeat.Monitor, "no monitor is running, so lost events and stalled consumers go unnoticed")
	}
}

// reportMissingHandlers reports the Go handlers that no live process serves.
func (p *probe) reportMissingHandlers(latest map[string]*sagastore.Version) {
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		serves := func(in heartbeat.Instance) bool {
			return in.Alive() && destinations.IsServedBy(latest, name, in)
		}
		if v := latest[name]; !v.Removed && destinations.IsHandler(v) && !p.anyInstance(serves) {
			p.reportMissing(heartbeat.Handlers([]string{name}), "no process serves the Go handler "+name)
		}
	}
}
