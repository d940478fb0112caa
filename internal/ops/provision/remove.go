package provision

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// readerTimeout is how long Remove waits for a slot's reader to catch up, and then to disconnect.
const readerTimeout = 10 * time.Second

// CleanupError indicates that a source is unregistered, but that its slot or publication remains.
type CleanupError struct {
	Reason string
	// SQL holds the statements that drop them, to be run in the service's database.
	SQL []string
}

func (e *CleanupError) Error() string {
	return fmt.Sprintf("cleanup is incomplete: %s. Run `ebb source remove` again, or run this in the service's database:\n\n  %s",
		e.Reason, strings.Join(e.SQL, "\n  "))
}

// Remove unregisters a source, and drops its connector, slot and publication. Unless force is set,
// it changes nothing if the slot may hold rows that were not streamed, or the source has a gap. With
// force, it accepts that loss. It returns the version that records the removal, also with a
// [*CleanupError]. Repeating it completes the cleanup.
func Remove(ctx context.Context, cfg Config, aggregate string, force bool) (*sources.Version, error) {
	unlock, err := lock(ctx, cfg, aggregate)
	if err != nil {
		return nil, err
	}
	defer unlock()
	j, err := newRemoval(ctx, cfg, aggregate)
	if err != nil {
		return nil, err
	}
	defer j.close(ctx)
	unreachable := j.openStream(ctx)
	if !force {
		if err := j.checkRemoval(ctx, unreachable); err != nil {
			return nil, err
		}
	}
	removed := &sources.Version{Spec: j.spec, Number: j.previous.Number, Removed: true}
	if j.active() {
		change, err := cfg.Store.Definitions.RemoveSource(ctx, aggregate)
		if err != nil {
			return nil, err
		}
		removed.Number = change.Version
	}
	if err := cdc.CloseGapsOf(ctx, cfg.Pool, aggregate, cdc.Accepted); err != nil { // no recovery could close them now
		return nil, err
	}
	if !j.spec.HasStream() {
		return removed, nil
	}
	if cfg.Connect != nil {
		_, err := connector.ApplySource(ctx, cfg.Connect, cfg.Connectors, cfg.DSN, removed, connector.ApplyOptions{})
		unreachable = errors.Join(unreachable, err)
	}
	return removed, j.dropStream(ctx, unreachable)
}

// CheckRemove returns the error with which [Remove] would refuse a source without force. It changes
// nothing.
func CheckRemove(ctx context.Context, cfg Config, aggregate string) error {
	j, err := newRemoval(ctx, cfg, aggregate)
	if err != nil {
		return err
	}
	defer j.close(ctx)
	return j.checkRemoval(ctx, j.openStream(ctx))
}

func newRemoval(ctx context.Context, cfg Config, aggregate string) (*job, error) {
	set, err := sources.Load(ctx, cfg.Pool)
	if err != nil {
		return nil, err
	}
	previous := set.Get(aggregate)
	if previous.Number == 0 {
		return nil, fmt.Errorf("%w: %s; see `ebb source list`", sagastore.ErrNoSource, aggregate)
	}
	return &job{Config: cfg, previous: previous, spec: previous.Spec}, nil
}

// openStream connects to the source's database and reads the state of its stream, if it has one.
func (j *job) openStream(ctx context.Context) error {
	if !j.spec.HasStream() {
		return nil
	}
	if err := j.connect(ctx); err != nil {
		return err
	}
	return j.readStream(ctx)
}

// checkRemoval fails if the removal could lose rows. unreachable is the error of openStream.
func (j *job) checkRemoval(ctx context.Context, unreachable error) error {
	if !j.active() {
		return nil
	}
	if err := j.checkStreamed(ctx, unreachable); err != nil {
		return fmt.Errorf("%w. %s", err, suggest.Ask("Do the rows that were not streamed still need delivery?",
			suggest.Answer{If: "they may", Note: "solve that problem first, and then repeat the command"},
			suggest.ForceRemoveSource(j.spec.Aggregate).If("they do not").WithNote("they are then never delivered")))
	}
	return nil
}

func (j *job) checkStreamed(ctx context.Context, unreachable error) error {
	if unreachable != nil {
		return unreachable
	}
	open, err := cdc.OpenGaps(ctx, j.Pool)
	if err != nil {
		return err
	}
	if reasons := open.Of(j.spec.Aggregate).Reasons(); len(reasons) > 0 {
		return reject("%s, so events may be missing; run %s", strings.Join(reasons, "; "), suggest.Recover(j.spec.Aggregate).Code())
	}
	if !j.spec.HasStream() {
		return nil
	}
	if err := j.checkRegisteredStream(ctx); err != nil {
		return err
	}
	streamed, err := j.await(ctx, func() (bool, error) {
		backlog, err := j.stream.HasBacklog(ctx, j.conn)
		return !backlog, err
	})
	if err == nil && !streamed {
		return reject("table %s has rows that were not streamed: pause the service's writes and let the relay or connector catch up",
			j.spec.Outbox.Table)
	}
	return err
}

// await polls done for as long as the slot has a reader, up to readerTimeout.
func (j *job) await(ctx context.Context, done func() (bool, error)) (bool, error) {
	for deadline := time.Now().Add(readerTimeout); ; {
		ok, err := done()
		if err != nil {
			return ok, err
		}
		if ok || time.Now().After(deadline) {
			return ok, nil
		}
		if err := j.readStream(ctx); err != nil {
			return false, err
		}
		if !j.stream.Slot.Active() {
			return done()
		}
		if !sleep.For(ctx, 250*time.Millisecond) {
			return false, ctx.Err()
		}
	}
}

func (j *job) dropStream(ctx context.Context, err error) error {
	stream := j.spec.Stream(j.Slot)
	statements := []string{dropSlotSQL(stream.Slot), "DROP PUBLICATION IF EXISTS " + stream.Publication + ";"}
	if err == nil && j.stream.Slot.Ours() {
		var released bool
		released, err = j.await(ctx, func() (bool, error) { return j.tryDropSlot(ctx) })
		if err == nil && !released {
			err = errors.New("the slot is still in use; with Debezium, set EBB_CONNECT_URL so that its connector is deleted")
		}
	}
	if err != nil {
		return &CleanupError{Reason: err.Error(), SQL: statements}
	}
	if _, err := j.conn.Exec(ctx, statements[1]); err != nil {
		return &CleanupError{Reason: err.Error(), SQL: statements[1:]}
	}
	return nil
}

// tryDropSlot drops the slot unless it has a reader.
func (j *job) tryDropSlot(ctx context.Context) (bool, error) {
	err := cdc.DropSlot(ctx, j.conn, j.stream.Slot.Name)
	if cdc.IsSlotInUse(err) {
		return false, nil
	}
	return err == nil, err
}
