package sagastore

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/time/rate"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/saga"
)

// ReadyChannel is the NOTIFY channel that announces newly claimable steps. The payload is `<token>
// <direction> <destination>`, where the token lets the sender ignore its own notifications.
const ReadyChannel = "ebb_ready"

// queue identifies a destination's work in one direction.
type queue struct {
	destination string
	direction   saga.Direction
}

// hub wakes workers that are waiting for work, directly in this process and through NOTIFY in
// others. Wake-ups may be lost, so workers also poll.
type hub struct {
	token string

	mu      sync.Mutex
	waiting map[queue][]chan struct{}
	dirty   map[queue]bool // pending NOTIFY to other processes
	remote  chan struct{}
}

func newHub() *hub {
	return &hub{token: rand.Text(), waiting: map[queue][]chan struct{}{}, dirty: map[queue]bool{}, remote: make(chan struct{}, 1)}
}

// Subscribe returns a channel that is signaled whenever the destination may have steps to claim in
// the given direction, and a function that unsubscribes.
func (w *Workers) Subscribe(destination string, dir saga.Direction) (<-chan struct{}, func()) {
	q := queue{destination, dir}
	ch := make(chan struct{}, 1)
	h := w.hub
	h.mu.Lock()
	defer h.mu.Unlock()
	h.waiting[q] = append(h.waiting[q], ch)
	return ch, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.waiting[q] = slices.DeleteFunc(h.waiting[q], func(c chan struct{}) bool { return c == ch })
	}
}

// ready wakes local workers and schedules a notification to other processes.
func (h *hub) ready(queues map[queue]bool) {
	if len(queues) == 0 {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for q := range queues {
		h.wake(q)
		h.dirty[q] = true
	}
	signal(h.remote)
}

func (h *hub) wake(q queue) {
	for _, ch := range h.waiting[q] {
		signal(ch)
	}
}

func (h *hub) wakeAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for q := range h.waiting {
		h.wake(q)
	}
}

func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Listen receives wake-ups from other processes until ctx is canceled. It reconnects automatically
// and then wakes all workers, because notifications are lost while it is disconnected.
func (w *Workers) Listen(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { w.notifyLoop(ctx) })
	for ctx.Err() == nil {
		w.listenFailures.Observe(ctx, w.log, w.listen(ctx), msgListenFailed)
		sleep.For(ctx, 250*time.Millisecond)
	}
}

// msgListenFailed is logged while Listen is disconnected. This is harmless because workers also
// poll.
const msgListenFailed = "failed to listen for notifications"

func (w *Workers) listen(ctx context.Context) error {
	pooled, err := w.pool.Acquire(ctx)
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	conn := pooled.Hijack()
	defer conn.Close(context.WithoutCancel(ctx))
	if _, err := conn.Exec(ctx, "LISTEN "+ReadyChannel); err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	w.listenFailures.Observe(ctx, w.log, nil, msgListenFailed)
	w.hub.wakeAll()
	for {
		n, err := awaitNotification(ctx, conn)
		if err != nil {
			return fmt.Errorf("listen: %w", err)
		}
		token, rest, _ := strings.Cut(n.Payload, " ")
		direction, destination, _ := strings.Cut(rest, " ")
		dir, err := saga.ParseDirection(direction)
		if err != nil {
			continue
		}
		if token == w.hub.token {
			continue // sent by this process
		}
		w.hub.mu.Lock()
		w.hub.wake(queue{destination, dir})
		w.hub.mu.Unlock()
	}
}

// awaitNotification returns the next notification. It pings the server while it waits, because a dead
// connection is as silent as an idle one.
func awaitNotification(ctx context.Context, conn *pgx.Conn) (*pgconn.Notification, error) {
	for {
		brief, cancel := context.WithTimeout(ctx, pgsession.ResponseTimeout/2)
		n, err := conn.WaitForNotification(brief)
		cancel()
		if !pgconn.Timeout(err) || ctx.Err() != nil {
			return n, err
		}
		if err := conn.Ping(ctx); err != nil {
			return nil, err
		}
	}
}

// Each NOTIFY is a separate transaction, so a busy process sends one per notifyInterval. After a quiet period it
// sends up to notifyBurst at once, because one order needs several if its steps run in different processes.
const (
	notifyInterval = 10 * time.Millisecond
	notifyBurst    = 4
)

// notifyLoop notifies other processes of new work. It runs outside the transactions that created
// the work, because a NOTIFY inside them would serialize commits across the database.
func (w *Workers) notifyLoop(ctx context.Context) {
	limiter := rate.NewLimiter(rate.Every(notifyInterval), notifyBurst)
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.hub.remote:
		}
		if err := w.hub.notify(ctx, w.pool); err != nil && ctx.Err() == nil {
			w.log.DebugContext(ctx, "NOTIFY failed; other processes will poll", "error", err)
		}
		sleep.For(ctx, limiter.Reserve().Delay()) // coalesce notifications
	}
}

// notifyNow synchronously notifies other processes of an operator action, because the command exits
// before notifyLoop would run.
func (w *Workers) notifyNow(ctx context.Context) {
	if err := w.hub.notify(ctx, w.pool); err != nil {
		w.log.DebugContext(ctx, "NOTIFY failed; other processes will poll", "error", err)
	}
}

func (h *hub) notify(ctx context.Context, pool *pgxpool.Pool) error {
	h.mu.Lock()
	payloads := make([]string, 0, len(h.dirty))
	for q := range h.dirty {
		payloads = append(payloads, h.token+" "+q.direction.String()+" "+q.destination)
	}
	clear(h.dirty)
	h.mu.Unlock()
	_, err := pool.Exec(ctx, "SELECT pg_notify($1, p) FROM unnest($2::text[]) AS p", ReadyChannel, payloads)
	return err
}
