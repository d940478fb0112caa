package health

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of the findings about the reader of a slot, which is the relay or a Debezium connector.
const (
	RelayStopped       inspect.Code = "relay.stopped"
	ConnectUnreachable inspect.Code = "connect.unreachable"
	ConnectPlugin      inspect.Code = "connect.plugin"
	ConnectorMissing   inspect.Code = "connector.missing"
	ConnectorStopped   inspect.Code = "connector.stopped"
	ConnectorOptions   inspect.Code = "connector.options"
)

// relayCheck returns the name of the readiness check with which a relay reports on the stream of a
// source, or on Ebb's own if source is "".
func relayCheck(source string) string {
	if source == "" {
		return heartbeat.CheckRelay
	}
	return heartbeat.CheckSource(source)
}

// checkRelay reports why a running relay does not stream. If it takes too long to start, checkSlot reports that.
func checkRelay(_ context.Context, p *probe) error {
	name := relayCheck(p.sourceName())
	for _, in := range p.instances {
		failure, failed := in.FailureMessage(name)
		if failed && in.Alive() && !in.FailsWith(name, heartbeat.ErrStarting) {
			p.fail(RelayStopped, suggest.Fix{Note: "if the error persists, fix its cause; streaming resumes automatically"},
				"%s reports: %s", heartbeat.Program(in.Service), failure)
		}
	}
	return nil
}

// hasRelay reports whether a live process runs the relay for the subject's stream.
func (p *probe) hasRelay() bool {
	return p.anyInstance(func(in heartbeat.Instance) bool { return in.Alive() && heartbeat.Streams(in.Service, p.needsRelay()) })
}

// startTimeout is how long something may take to start: a process, the work after a recovery, or the reader of a source
// whose file has just been applied.
const startTimeout = 30 * time.Second

// isReaderStarting reports whether the subject is a source that was just added or changed, and has a reader that
// should soon stream it. A reader that fails in the meantime is still reported, with its error.
func (p *probe) isReaderStarting() bool {
	if p.source == nil || !p.isRecent(p.source.AppliedAt) {
		return false
	}
	return p.hasRelay() || p.Connect != nil && !p.needsRelay()
}

// needsRelay reports whether the subject is Ebb's own outbox, or a table that Debezium cannot read.
func (p *probe) needsRelay() bool { return p.source == nil || connector.NeedsRelay(p.source.Spec) }

// startReaderFix returns the fix that starts a reader for the subject's stream.
func (p *probe) startReaderFix() suggest.Fix {
	restart := suggest.RestartConnector(p.sourceName())
	beside := suggest.Start(heartbeat.RelayBesideDebezium)
	relay := suggest.Start(heartbeat.Relay).WithNote("or run " + suggest.Start(heartbeat.All).Code())
	switch {
	case p.hasRelay():
		return suggest.Fix{Note: "wait while the process that streams it starts; if that takes minutes, read its log"}
	case p.Connect != nil && p.needsRelay():
		return beside.WithNote(suggest.WithCompose(heartbeat.RelayBesideDebezium))
	case p.Connect != nil:
		return suggest.Run(restart)
	case p.needsRelay():
		return relay.AddNote("or, with Debezium, " + beside.Code())
	}
	return relay.AddNote("or, with Debezium, " + restart.Code())
}

// checkConnector checks Kafka Connect and the connector of a stream.
func checkConnector(ctx context.Context, p *probe) error {
	switch {
	case p.hasRelay():
		return skip("the relay streams it")
	case p.needsRelay():
		return skip("only the relay can stream it")
	case p.Connect == nil:
		return unconfigured("no Kafka Connect URL is configured (--connect)")
	}
	name := p.source.Stream(p.Slot).Connector
	contact, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	status, err := p.Connect.Status(contact, name)
	if _, missing := errors.AsType[*connector.NotFoundError](err); missing {
		p.fail(ConnectorMissing, suggest.Run(suggest.Apply()), "connector %s does not exist, so no events are published", name)
		return p.reportPlugin(ctx)
	}
	if err != nil {
		p.result.Findings = append(p.result.Findings, inspect.Finding{ // the same for every stream
			Code: ConnectUnreachable, Subject: "connect", Severity: inspect.Error, Message: oneLine(err), CheckedAt: p.now,
			Fix: suggest.Fix{Note: "start Kafka Connect, or correct `--connect` or `EBB_CONNECT_URL`; events wait in their outboxes"},
		})
		return nil
	}
	p.reportConnectorState(name, status)
	if status.IsRunning() {
		if _, err := p.Connect.Position(ctx, name); err != nil { // the monitor needs it to find gaps
			return err
		}
	}
	if err := p.reportPlugin(ctx); err != nil {
		return err
	}
	return p.reportConnectorOptions(ctx, name)
}

func (p *probe) reportConnectorState(name string, s connector.Status) {
	restart := suggest.Run(suggest.RestartConnector(p.sourceName()))
	switch trace := s.Failure(); {
	case s.IsRunning():
	case s.Halted():
		p.fail(ConnectorStopped, restart, "connector %s is %s; the slot retains new events until it resumes", name, s.OverallState())
	case trace == "" && p.isReaderStarting():
	case trace == "": // it is starting, and a restart would only delay it
		wait := suggest.Fix{Note: "wait while it starts; if that takes minutes, read the log of Kafka Connect"}
		p.fail(ConnectorStopped, wait, "connector %s is not running (%s, %d tasks)", name, s.OverallState(), len(s.Tasks))
	case connector.SlotGone(trace):
		p.fail(ConnectorStopped, p.recoverFix(p.sourceName()), "connector %s has lost its slot: %s", name, connector.Cause(trace))
	default:
		p.fail(ConnectorStopped, restart.AddNote("after fixing the cause; the monitor gives up after three identical failures"),
			"connector %s failed: %s", name, connector.Cause(trace))
	}
}

// reportPlugin reports a Debezium release that is missing, or known to lose rows on restart.
func (p *probe) reportPlugin(ctx context.Context) error {
	version, err := p.Connect.Version(ctx)
	if _, missing := errors.AsType[*connector.MissingPluginError](err); missing {
		install := suggest.Fix{Note: "install debezium-connector-postgres in the worker's plugin.path and restart the worker"}
		p.fail(ConnectPlugin, install, "%s", err)
		return nil
	}
	if err != nil {
		return err
	}
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return fmt.Errorf("parse Debezium version %q: %w", version, err)
	}
	if major < 3 || major == 3 && minor < 7 {
		resend := suggest.RecoverSince(p.sourceName(), time.Time{})
		upgrade := suggest.Fix{Note: "install Debezium 3.7.0.Final or later, then run " + resend.Code()}
		p.fail(ConnectPlugin, upgrade,
			"Debezium %s loses rows from interleaved transactions on restart", version)
	}
	return nil
}

// reportConnectorOptions compares a connector's options with those that `ebb apply` generates.
func (p *probe) reportConnectorOptions(ctx context.Context, name string) error {
	have, err := p.Connect.Config(ctx, name)
	if err != nil {
		return err
	}
	want, err := p.sourceConnector(ctx)
	if err != nil {
		return err
	}
	for _, change := range want.UnsafeOptions(have) {
		p.fail(ConnectorOptions, suggest.Run(suggest.Apply()),
			"option %s of connector %s is %q, expected %q: events may be lost, altered or delayed",
			change.Key, name, change.Before, change.After)
	}
	return nil
}

func (p *probe) sourceConnector(ctx context.Context) (connector.Config, error) {
	db, err := p.database(ctx)
	if err != nil {
		return connector.Config{}, err
	}
	layout, err := cdc.ReadLayout(ctx, db, p.source.Spec)
	if err != nil {
		return connector.Config{}, err
	}
	return connector.Settings{Namespace: p.Namespace, Slot: p.Slot}.ForSource(layout)
}
