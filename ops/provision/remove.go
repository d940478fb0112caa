package provision

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// readerTimeout is how long Remove waits for a slot's reader to catch up, and then to disconnect.
const readerTimeout = 10 * time.Second

// Removal is the result of Remove.
type Removal struct {
	// Remaining holds the SQL that drops what Remove could not, to be run in the service's database.
	// Reason says why.
	Remaining []string
	Reason    error
}

// Remove unregisters a source, and drops its slot and publication. Unless
// force is set, it changes nothing if the slot may hold rows that were not streamed. Repeating it
// completes the cleanup.
func Remove(ctx context.Context, cfg Config, aggregate string, force bool) (Removal, error) {
	unlock, err := lock(ctx, cfg, aggregate)
	if err != nil {
		return Removal{}, err
	}
	defer unlock()
	set, err := sources.Load(ctx, cfg.Pool)
	if err != nil {
		return Removal{}, err
	}
	j := &job{Config: cfg, previous: set.Get(aggregate), spec: set.Get(aggregate).Spec}
	defer j.close(ctx)
	if j.previous.Number == 0 {
		return Removal{}, fmt.Errorf("%w: %s; see `ebb source list`", sagastore.ErrNoSource, aggregate)
	}
	var unreachable error
	if j.spec.HasStream() {
		if unreachable = j.connect(ctx); unreachable == nil {
			unreachable = j.readStream(ctx)
		}
		if j.active() && !force {
			if err := j.checkStreamed(ctx, unreachable); err != nil {
				return Removal{}, fmt.Errorf("%w; to discard unstreamed rows, run %s", err, suggest.ForceRemoveSource(aggregate).Code())
			}
		}
	}
	if j.active() {
		if _, err := cfg.Store.RemoveSource(ctx, aggregate); err != nil {
			return Removal{}, err
		}
	}
	if !j.spec.HasStream() {
		return Removal{}, nil
	}
	return j.dropStream(ctx, unreachable), nil
}

func (j *job) checkStreamed(ctx context.Context, unreachable error) error {
	if unreachable != nil {
		return unreachable
	}
	if err := j.checkRegisteredStream(ctx); err != nil {
		return err
	}
	streamed, err := j.await(ctx, func() (bool, error) {
		backlog, err := j.hasBacklog(ctx)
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
		if ok, err := done(); ok || err != nil || !j.slot.active || time.Now().After(deadline) {
			return ok, err
		}
		if !sleep.For(ctx, 250*time.Millisecond) {
			return false, ctx.Err()
		}
		if err := j.readStream(ctx); err != nil {
			return false, err
		}
	}
}

func (j *job) dropStream(ctx context.Context, err error) Removal {
	stream := j.spec.Stream(j.Slot)
	statements := []string{dropSlotSQL(stream.Slot), "DROP PUBLICATION IF EXISTS " + stream.Publication + ";"}
	if err == nil && j.slot.ours {
		var released bool
		if released, err = j.await(ctx, func() (bool, error) { return j.tryDropSlot(ctx) }); err == nil && !released {
			err = errors.New("the slot is still in use; with Debezium, first run `ebb admin connector apply` to delete the source's connector")
		}
	}
	if err != nil {
		return Removal{Remaining: statements, Reason: err}
	}
	if _, err := j.conn.Exec(ctx, statements[1]); err != nil {
		return Removal{Remaining: statements[1:], Reason: err}
	}
	return Removal{}
}

// tryDropSlot drops the slot unless it has a reader.
func (j *job) tryDropSlot(ctx context.Context) (bool, error) {
	_, err := j.conn.Exec(ctx, dropSlotSQL(j.spec.Stream(j.Slot).Slot))
	if j.slot.active = slotInUse(err); j.slot.active {
		return false, nil
	}
	return err == nil, err
}
