package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// StreamResult is what the repair of one stream found and restored.
type StreamResult struct {
	republish.Report
	Connector *Connector `json:"connector,omitempty"`
	// Error explains why the recovery is unfinished.
	Error string `json:"error,omitempty"`
	// Comparison is set only by [SourcePlan.Preview].
	Comparison

	err error
	// held is set if events are held, or could not be listed.
	held error
}

// Err returns an error if the stream still requires a recovery or could not be checked.
func (out *StreamResult) Err() error { return errors.Join(out.err, out.held, out.failure) }

func (out *StreamResult) fail(err error) {
	out.err = fmt.Errorf("%s: %w", audit.StreamName(out.Source), err)
	out.Error = err.Error()
}

func isPending(err error) bool {
	_, pending := errors.AsType[republish.PendingError](err)
	return pending
}

// streamPlan is what is wrong with one stream. Call preview or apply, and then close.
type streamPlan struct {
	cfg       Config
	stream    *republish.Stream
	connector *Connector

	// err is why the stream or its connector could not be checked.
	err error
}

// planStream finds the gaps of a stream. It reads no rows and changes nothing.
func planStream(ctx context.Context, cfg Config, s *republish.Stream, c *Connector) *streamPlan {
	return &streamPlan{cfg: cfg, stream: s, connector: c, err: s.Find(ctx, c.offset())}
}

func (p *streamPlan) hasGap() bool { return len(p.stream.Report.Reasons) > 0 }

// preview adds the rows and the losses to the report. It returns errRequired unless the repair was merely
// requested.
func (p *streamPlan) preview(ctx context.Context) error {
	if p.err != nil {
		return p.err
	}
	if !p.hasGap() {
		return p.stream.CheckNewRows()
	}
	if err := p.stream.Preview(ctx); err != nil {
		return err
	}
	if r := p.stream.Report; r.Detected || r.LostCount+r.HeldCount > 0 {
		return errRequired
	}
	return p.stream.CheckNewRows()
}

// apply repairs the stream if it has a gap, and resumes its connector.
func (p *streamPlan) apply(ctx context.Context, d Decisions) error {
	if p.err != nil {
		return p.err
	}
	s := p.stream
	if !p.hasGap() {
		storeErr := s.StoreLocation(ctx)
		connectorErr := p.connector.resetIfBehind(ctx, s.Slot())
		if connectorErr == nil {
			connectorErr = p.connector.resumeIntact(ctx, p.cfg, d, s.Report.Source)
		}
		return errors.Join(s.CheckNewRows(), storeErr, connectorErr)
	}
	if err := p.checkEventKey(ctx, d); err != nil {
		return err
	}
	if err := p.recordBackfill(ctx, d); err != nil {
		return err
	}
	p.cfg.progress(1, 2, "restoring "+audit.StreamName(s.Report.Source))
	unfinished := s.Apply(ctx, d.AcceptLoss, func() error { return p.connector.reset(ctx) })
	if !s.Report.Finished {
		return unfinished
	}
	recordErr := p.recordRepair(ctx, d)
	resumeErr := p.connector.resume(ctx, p.cfg, d, s.Report.Source, s.Report.MayBeCopy)
	return errors.Join(unfinished, s.CheckNewRows(), recordErr, resumeErr)
}

// close closes the stream's connections, and returns the result. err is that of preview or apply.
func (p *streamPlan) close(err error) *StreamResult {
	p.stream.Close()
	out := &StreamResult{Report: p.stream.Report, Connector: p.connector}
	if err != nil {
		out.fail(err)
	}
	return out
}

// recordRepair adds a repair to the audit log.
func (p *streamPlan) recordRepair(ctx context.Context, d Decisions) error {
	r := p.stream.Report
	action := "recover"
	if d.AcceptLoss && r.LostCount+len(r.Periods) > 0 {
		action = "recover and accept loss"
	}
	target := "source:" + r.Source
	if r.Source == "" {
		target = cdc.OwnOutbox
	}
	if err := sagastore.RecordAction(ctx, p.cfg.Pool, action, target, d.auditInfo()); err != nil {
		return fmt.Errorf("the stream was recovered, but the audit log does not show it: %w", err)
	}
	return nil
}

func (d Decisions) auditInfo() sagastore.Action {
	return sagastore.Action{Who: cmp.Or(d.Who, "unknown"), Reason: cmp.Or(d.Reason, "no reason given")}
}
