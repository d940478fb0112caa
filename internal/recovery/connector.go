package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Connector is a source's Debezium connector, whose offsets refer to a slot that may have been lost. A nil
// *Connector means that no connector is in use.
type Connector struct {
	Name  string          `json:"name"`
	State connector.State `json:"state"`
	// OffsetsDeleted reports whether the connector's offsets were deleted, so that it starts from the
	// slot's position.
	OffsetsDeleted bool `json:"offsetsDeleted"`
	// Resumed reports whether the recovery has started the connector.
	Resumed bool `json:"resumed,omitempty"`

	client *connector.Client
	lsn    uint64
	paused bool // an operator has paused it, so the recovery does not resume it
	behind bool // its offsets were deleted although nothing was repaired
}

// NoConnectorError means that Kafka Connect has no connector with the name.
type NoConnectorError struct {
	Name   string
	Source string
}

func (e *NoConnectorError) Error() string {
	return fmt.Sprintf("connector %s does not exist in Kafka Connect; the source was left as it is. "+
		"Run %s, which creates it, or pass --connect= if you use the relay", e.Name, suggest.Recover(e.Source).Code())
}

// findConnector reads the state and position of a source's connector. It returns a [*NoConnectorError] if the
// connector does not exist.
func findConnector(ctx context.Context, client *connector.Client, name, source string) (*Connector, error) {
	status, err := client.Status(ctx, name)
	if _, ok := errors.AsType[*connector.NotFoundError](err); ok {
		// A running connector would recreate the slot and topics, and publish ahead of the lost
		// events.
		return nil, &NoConnectorError{name, source}
	}
	if err != nil {
		return nil, fmt.Errorf(
			"%w; the source was left as it is. Run %s again when the connector is available, or pass --connect= if you use the relay",
			err, suggest.Recover(source).Code())
	}
	lsn, err := client.Position(ctx, name)
	if err != nil {
		return nil, err
	}
	paused := status.Connector.State == connector.Paused
	return &Connector{Name: name, State: status.OverallState(), client: client, lsn: lsn, paused: paused}, nil
}

// CreateConnector creates the connector of a source if Kafka Connect has lost it. It stays stopped until
// the source's plan is applied. Call it before [Recovery.PlanSource], whose errors it may return too.
func (r *Recovery) CreateConnector(ctx context.Context, source string) error {
	if err := r.cfg.validateSource(ctx, source); err != nil {
		return err
	}
	if err := r.checkAdmitted(ctx); err != nil {
		return err
	}
	return createSourceConnector(ctx, r.cfg, source)
}

func createSourceConnector(ctx context.Context, cfg Config, source string) error {
	if cfg.NewConnectors == nil || !cfg.hasConnector(source) {
		return nil
	}
	_, err := cfg.Connect.Config(ctx, cfg.NewConnectors.NameOf(source))
	if _, missing := errors.AsType[*connector.NotFoundError](err); !missing {
		return nil // the plan reports any other error
	}
	return connector.CreateHalted(ctx, cfg.Connect, *cfg.NewConnectors, cfg.DSN, cfg.Stream.Sources.Get(source))
}

// hasConnector reports whether Debezium is meant to stream a source.
func (c Config) hasConnector(source string) bool {
	v := c.Stream.Sources.Get(source)
	return c.Connect != nil && slices.Contains(c.Stream.Sources.Names(), source) && v.HasStream() && !connector.NeedsRelay(v.Spec)
}

// offset returns the WAL position up to which the connector had published when it was found, or 0.
func (c *Connector) offset() uint64 {
	if c == nil {
		return 0
	}
	return c.lsn
}

// reset stops the connector and deletes its offsets, with which it would skip rows after a restore.
func (c *Connector) reset(ctx context.Context) error {
	if c == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	if err := connector.ResetOffsets(ctx, c.client, c.Name); err != nil {
		return err
	}
	c.State = connector.Stopped
	c.OffsetsDeleted = true
	c.lsn = 0
	return nil
}

// resetIfBehind resets a stopped connector whose slot the relay has read since, because Debezium would
// fail to start from its offsets.
func (c *Connector) resetIfBehind(ctx context.Context, slot cdc.Slot) error {
	if c == nil || c.State != connector.Stopped || c.lsn == 0 || c.lsn >= slot.Confirmed {
		return nil
	}
	c.behind = true
	return c.reset(ctx)
}

// mayResume reports whether the connector is stopped, and the recovery may start it once its stream has no gap.
// An operator's recovery resumes it whoever has stopped it, but the monitor's only after its own repair.
func (c *Connector) mayResume(d Decisions) bool {
	if c == nil || c.paused || c.State != connector.Stopped {
		return false
	}
	return !d.Automatic || c.OffsetsDeleted && !c.behind
}

// resume starts a connector that may resume, unless the relay streams its source instead. If the source has
// moved, or the connector has another address than the source, it returns a [republish.PendingError], because
// the connector might read from a copy.
func (c *Connector) resume(ctx context.Context, cfg Config, d Decisions, source string, moved bool) error {
	if !c.mayResume(d) {
		return nil
	}
	if err := failpoint.Hit("recover.connector"); err != nil {
		return err
	}
	instances, err := heartbeat.Instances(ctx, cfg.Pool)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(instances, func(in heartbeat.Instance) bool { return !in.Silent && heartbeat.Streams(in.Service, false) }) {
		return nil
	}
	// An earlier run may have created the connector while the source's secret named a copy.
	if !moved && !d.Automatic {
		current, err := connector.HasAddress(ctx, c.client, c.Name, cfg.Stream.Sources.Get(source).Spec)
		if err != nil {
			return err
		}
		moved = !current
	}
	if moved {
		return republish.PendingError(fmt.Sprintf("connector %s stays stopped, because it may still have the previous address; "+
			"run %s, and then %s", c.Name, suggest.Apply().Code(), suggest.RestartConnector(source).Code()))
	}
	ctx, cancel := context.WithTimeout(ctx, connector.TransitionTimeout)
	defer cancel()
	// The gaps are closed, so the monitor would not try again.
	for {
		_, err := connector.RestartOrResume(ctx, c.client, c.Name)
		if err == nil {
			c.State = connector.Running
			c.Resumed = true
			return nil
		}
		if !sleep.For(ctx, time.Second) {
			return fmt.Errorf("resume connector %s: %w; run %s", c.Name, err, suggest.RestartConnector(source).Code())
		}
	}
}

// resumeIntact is like resume, for a stream that has required no repair.
func (c *Connector) resumeIntact(ctx context.Context, cfg Config, d Decisions, source string) error {
	if c.mayResume(d) {
		if err := connector.CheckResume(ctx, cfg.Stream.Sources.Get(source).Spec, cfg.DSN, cfg.Stream.Slot); err != nil {
			return err
		}
	}
	return c.resume(ctx, cfg, d, source, false)
}

// resumed reports whether there is a connector, and the recovery has started it.
func (c *Connector) resumed() bool { return c != nil && c.Resumed }

// running reports whether there is a connector, and it is running.
func (c *Connector) running() bool { return c != nil && c.State == connector.Running }
