package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/sleep"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/schemas"
)

// schemaWait waits for the ids of a role's schemas: without them no event can be published, so no call may be made
// either. Once they are known the registry is not needed.
type schemaWait struct {
	registry *schemas.Client
	known    chan struct{} // closed when the ids are known

	mu   sync.Mutex
	err  error // of the last attempt
	lost error // of the last refresh that reached the registry
}

func newSchemaWait(registry *schemas.Client) *schemaWait {
	return &schemaWait{registry: registry, known: make(chan struct{}), err: errors.New("not asked yet")}
}

// run queries the registry until the ids are known. It returns an error if the registry answers but lacks them: waiting
// would not help.
func (w *schemaWait) run(ctx context.Context) error {
	err := w.registry.Await(ctx, func(err error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.err = err
	})
	if err == nil {
		close(w.known)
	}
	return err
}

// actor is run as an actor of a role: it returns only when ctx ends.
func (w *schemaWait) actor(ctx context.Context) error {
	if err := w.run(ctx); err != nil {
		return err
	}
	for sleep.For(ctx, schemaRefreshInterval) {
		if err := w.registry.Refresh(ctx); !isAny[*schemas.UnavailableError](err) {
			w.mu.Lock()
			w.lost = err
			w.mu.Unlock()
		}
	}
	return nil
}

const schemaRefreshInterval = 10 * time.Second

// current is the readiness check. It also fails while the registry has lost the schemas.
func (w *schemaWait) current(ctx context.Context) error {
	if err := w.check(ctx); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lost
}

// after runs a part of a role once the ids are known.
func (w *schemaWait) after(run func(ctx context.Context) error) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-w.known:
			return run(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// check fails until the ids are known.
func (w *schemaWait) check(context.Context) error {
	select {
	case <-w.known:
		return nil
	default:
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return waitingError{w.err}
}

// waitingError says what the role waits for.
type waitingError struct{ error }

func (e waitingError) Error() string {
	return "waiting for the schema registry, nothing is lost: " + e.error.Error()
}

// guard refuses changes until the ids are known, since their events could not be written. Reads are served.
func (w *schemaWait) guard(next http.Handler) http.Handler {
	return changesOnceOpen(next, w.check, problem{"schemas-unknown", "The schema registry is not available",
		"the ids of the event schemas are not known yet, so that nothing can be changed and nothing was; try again"})
}

// problem is why changes are answered with 503.
type problem struct{ kind, title, detail string }

// changesOnceOpen responds to changes with the problem until check returns none. Reads are served.
func changesOnceOpen(next http.Handler, check func(context.Context) error, why problem) http.Handler {
	return http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet || r.Method == http.MethodHead || check(r.Context()) == nil {
			next.ServeHTTP(rw, r)
			return
		}
		rw.Header().Set("Content-Type", "application/problem+json")
		rw.Header().Set("Retry-After", "1")
		rw.WriteHeader(http.StatusServiceUnavailable)
		_ = json.NewEncoder(rw).Encode(map[string]any{
			"type": "urn:ebb:problem:" + why.kind, "title": why.title, "status": http.StatusServiceUnavailable,
			"detail": why.detail, "instance": r.URL.Path,
		})
	})
}

// publishing holds the flags of roles that write events.
type publishing struct {
	SchemaFile string `help:"Keep what the schema registry has answered in this file, to start on it while the registry is unavailable." env:"EBB_SCHEMA_FILE" placeholder:"FILE" type:"path"`
}

// on returns the addresses with the file of known schemas.
func (p publishing) on(w where) where {
	w.schemaFile = p.SchemaFile
	return w
}

// recordFlags describe the records of an outbox that is not Ebb's.
type recordFlags struct {
	HeaderID      string `help:"Header of the event's id." default:"id" env:"EBB_HEADER_ID" placeholder:"NAME"`
	HeaderType    string `help:"Header of the event's type." default:"eventType" env:"EBB_HEADER_TYPE" placeholder:"NAME"`
	HeaderVersion string `help:"Header of the aggregate's version; if named, every record must have it, else records without aggregateVersion are in the order of their partition." env:"EBB_HEADER_VERSION" placeholder:"NAME"`
	HeaderTime    string `help:"Header of the time at which the event was made." env:"EBB_HEADER_TIME" placeholder:"NAME"`
	HeaderTrace   string `help:"Header of the trace context." default:"traceparent" env:"EBB_HEADER_TRACE" placeholder:"NAME"`
	EventType     string `help:"Type of records without a type header, for topics of one type." env:"EBB_EVENT_TYPE" placeholder:"TYPE"`
}

func (f recordFlags) envelope() inbox.Envelope {
	return inbox.Envelope{ID: f.HeaderID, Type: f.HeaderType, EventType: f.EventType, Version: f.HeaderVersion, Time: f.HeaderTime, TraceParent: f.HeaderTrace}
}
