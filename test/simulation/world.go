package simulation

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// Run is a story that has been played.
type Run struct {
	// Story has the moves that were possible. Those that a Close has made precede it.
	Story story.Story
	// Notes says what followed each move, by its index.
	Notes map[int][]string
	// Failures holds the first violation of each order. Later ones could be mere consequences.
	Failures []Failure
	Orders   int
	// Reached holds what Ebb has shown, such as "status undone", "code held" and "action retry".
	Reached map[string]bool
}

// Failure is a violation, with the index of the move that revealed it.
type Failure struct {
	oracle.Violation
	Move int
	// Causes lists what was unusual about an order of an example, such as "deploy change-order" or "skip capture". It is
	// sorted. Once the story has been shrunk, these are what the failure needs.
	Causes []string
}

// String returns the story's file, with the notes as comments.
func (r Run) String() string { return r.Story.Annotated(r.Notes) }

// Trace returns the moves, each followed by what could be seen from outside: the calls in their order, the published
// outcomes and the statuses. It has no stored fields or times, so only a change of behavior changes it.
func (r Run) Trace() string { return r.Story.AnnotatedMoves(r.Notes) }

// world is Ebb and everything around it during one story.
type world struct {
	*Simulator
	inspect.StatusConfig
	run     Run
	project story.Project
	moment  oracle.Moment
	orders  []*order
	// events identifies the event of each saga.
	events map[saga.ID]story.Call

	topic   []sagastore.Record
	readers []*reader

	endpoints  map[string]*endpoint.Endpoint
	operations *bulk.Runner
	workers
	apis
	// previewing is set while Ebb's transactions are rolled back, so that what it publishes does not count.
	previewing bool
}

// order is the driver's view of an order.
type order struct {
	*oracle.Order
	// changed is set if the order must be read again, and failed once it has broken a promise.
	changed, failed bool
	summary         string
	// published holds the outcomes that have not been noted yet.
	published []publication
}

// publication is an outcome that Ebb has published for one of an order's events.
type publication struct {
	event     int
	eventType string
}

func (o *order) key() sagastore.Key {
	return sagastore.Key{Type: story.SourceName, ID: strconv.Itoa(o.Number)}
}

// Play plays a story from an empty database. A broken promise is not an error; see Run.Failures.
func (s *Simulator) Play(ctx context.Context, st story.Story) (Run, error) {
	if st.Example != "" {
		return s.playCheckout(ctx, st)
	}
	w, err := s.newWorld(ctx, st.Seed, st.Project)
	if err != nil {
		return Run{}, err
	}
	err = w.play(ctx, st.Moves...)
	return w.run, err
}

func (s *Simulator) newWorld(ctx context.Context, seed uint64, p story.Project) (*world, error) {
	if _, err := s.parse(p); err != nil {
		return nil, err
	}
	w, err := s.newEmptyWorld(ctx, story.Story{Seed: seed, Project: p})
	if err != nil {
		return nil, err
	}
	if err := w.applyFiles(ctx); err != nil {
		return nil, err
	}
	return w, w.startReaders(ctx)
}

// newEmptyWorld returns the world of a story without moves, before any file is applied.
func (s *Simulator) newEmptyWorld(ctx context.Context, st story.Story) (*world, error) {
	if err := s.reset(ctx); err != nil {
		return nil, err
	}
	w := &world{
		Simulator: s, project: st.Project, events: map[saga.ID]story.Call{}, endpoints: map[string]*endpoint.Endpoint{},
		workers: newWorkers(), apis: newAPIs(),
		run: Run{Story: st, Notes: map[int][]string{}, Reached: map[string]bool{}},
	}
	w.project.Destinations = slices.Clone(st.Destinations) // edits must not change the story
	w.Env = process.Env{Pool: s.pool, Namespace: names.Default, Logger: slog.New(slog.DiscardHandler)}
	var err error
	w.Store, err = sagastore.Open(sagastore.Config{Env: w.Env, Encoder: w, DisableJitter: true})
	if err != nil {
		return nil, err
	}
	w.operations = bulk.New(bulk.Config{Env: w.Env, Store: w.Store})
	return w, nil
}

// errImpossible means that a move does not apply to the world as it is, and has changed nothing.
var errImpossible = errors.New("the move is impossible")

// play makes the moves that are possible, and adds them to the run.
func (w *world) play(ctx context.Context, moves ...story.Move) error {
	for _, m := range moves {
		if m.At != "" && w.project.Destination(m.At) == nil {
			continue
		}
		err := w.makeMove(ctx, m)
		if errors.Is(err, errImpossible) {
			continue
		}
		w.run.Story.Moves = append(w.run.Story.Moves, m)
		if err != nil {
			return fmt.Errorf("seed %d, move %d: %w", w.run.Story.Seed, len(w.run.Story.Moves), err)
		}
	}
	return nil
}

// makeMove makes a move. If that can give Ebb work, it lets Ebb do it.
func (w *world) makeMove(ctx context.Context, m story.Move) error {
	switch m.Kind {
	case story.Answer:
		w.answers[m.Call] = append(w.answers[m.Call], m.What)
	case story.Delay, story.Crash:
		w.mishaps[m.Call] = append(w.mishaps[m.Call], m.Kind)
	case story.Break:
		w.outages = append(w.outages, m)
	case story.Repair:
		w.outages = slices.DeleteFunc(w.outages, func(outage story.Move) bool { return outage.At == m.At })
	case story.Stall:
		w.reader(m.At).stalled = true
	case story.Decide:
		return w.decide(m)
	case story.Look:
		return w.look(ctx, m)
	case story.Status:
		return w.readStatus(ctx)
	case story.Act:
		return w.act(ctx, m)
	case story.ActAll:
		return w.actByFilter(ctx, m)
	case story.Calm:
		return w.calm(ctx)
	case story.Close:
		return w.closeOrders(ctx)
	default:
		if err := w.giveWork(ctx, m); err != nil {
			return err
		}
		return w.workAndCheck(ctx)
	}
	return nil
}

func (w *world) giveWork(ctx context.Context, m story.Move) error {
	switch m.Kind {
	case story.Write:
		return w.write(m)
	case story.Callback:
		return w.sendCallback(ctx, w.latestRecord(m.Call))
	case story.Reverse:
		return w.reverse(ctx, m)
	case story.Arrive:
		return w.arrive(m.Call)
	case story.CatchUp:
		w.reader(m.At).stalled = false
		return nil
	case story.Wait:
		return w.wait(ctx, m.For)
	case story.Edit:
		return w.edit(ctx, m)
	case story.Choose:
		return w.choose(ctx, m.At, m, func() bool { return true })
	case story.Pause, story.Resume:
		return w.setPaused(ctx, m.At, m.Kind == story.Pause)
	case story.Connect:
		return w.changeConnection(m.What)
	case story.Release:
		return w.releaseHold(ctx, m.At)
	}
	return fmt.Errorf("unknown move %q", m.Kind)
}

// order returns the order with a number, or nil.
func (w *world) order(number int) *order {
	for _, o := range w.orders {
		if o.Number == number {
			return o
		}
	}
	return nil
}

func (w *world) nextMoment() oracle.Moment {
	w.moment++
	return w.moment
}

// note adds a line about an order to the current move.
func (w *world) note(order int, format string, args ...any) {
	move := len(w.run.Story.Moves)
	w.run.Notes[move] = append(w.run.Notes[move], fmt.Sprintf("order %d: ", order)+fmt.Sprintf(format, args...))
}

// report adds a violation to the run, unless it is nil or its order already has one.
func (w *world) report(v *oracle.Violation) {
	if v == nil || w.order(v.Order).failed {
		return
	}
	w.order(v.Order).failed = true
	w.run.Failures = append(w.run.Failures, Failure{Violation: *v, Move: len(w.run.Story.Moves)})
	w.note(v.Order, "BROKEN %s: %s", v.Signature, v.Detail)
}

// hash returns random bytes that depend only on the seed and the values. Unlike the numbers of a generator, they stay
// the same when shrinking removes other moves.
func (w *world) hash(values ...any) [sha256.Size]byte {
	return sha256.Sum256(fmt.Appendln(nil, w.run.Story.Seed, values))
}

// rank is like hash, but returns a number.
func (w *world) rank(values ...any) uint32 {
	sum := w.hash(values...)
	return binary.BigEndian.Uint32(sum[:])
}

// sagaID returns the ID of an event, which is a UUIDv4.
func (w *world) sagaID(order, event int) saga.ID {
	sum := w.hash(order, event)
	sum[6] = sum[6]&0x0f | 0x40
	return saga.ID(sum[:16])
}

// callOf returns the story's name for a step.
func (w *world) callOf(id saga.ID, destination, direction string) story.Call {
	c := w.events[id]
	c.At = destination
	c.Undo = direction == saga.Undo.String()
	return c
}

func directionOf(c story.Call) saga.Direction {
	if c.Undo {
		return saga.Undo
	}
	return saga.Do
}
