package kafkaserver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/ebbline/ebb/internal/process/lifecycle"
)

// maxRequest is the maximum size of a request body, in bytes.
const maxRequest = 1 << 20

// SchemaRegistryConfig configures the embedded schema registry.
type SchemaRegistryConfig struct {
	// Path is the file that stores the schemas. The file and its directory are created if
	// necessary. Required.
	Path string

	// Logger receives log output. If nil, logging is disabled.
	Logger *slog.Logger
}

// SchemaRegistry is a running schema registry. It holds Avro schemas in memory and in a file, and never
// deletes one. Every subject is FULL_TRANSITIVE.
type SchemaRegistry struct {
	url  string
	log  *slog.Logger
	lock *os.File
	stop context.CancelFunc
	done chan error

	mu       sync.RWMutex // write-locked while a change is checked and persisted
	memory   *srfake.Registry
	file     *os.File
	writeErr error // set if a change is in memory but not in the file

	closing  sync.Once
	closeErr error
}

// StartSchemaRegistry loads the schemas in cfg.Path, starts a registry and returns once it is ready. The
// registry runs until Close is called. It listens on the previous run's port if that is free. Errors
// include [InUseError] and [CorruptError].
func StartSchemaRegistry(cfg SchemaRegistryConfig) (*SchemaRegistry, error) {
	if cfg.Path == "" {
		return nil, errors.New("embedded schema registry: missing Path")
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	r, err := startRegistry(cfg)
	if err != nil {
		return nil, fmt.Errorf("embedded schema registry: %w", err)
	}
	cfg.Logger.Debug("kafkaserver: schema registry started", "url", r.url, "path", cfg.Path)
	return r, nil
}

func startRegistry(cfg SchemaRegistryConfig) (_ *SchemaRegistry, err error) {
	r := &SchemaRegistry{
		log: cfg.Logger, memory: srfake.NewRegistry(srfake.WithGlobalCompat(sr.CompatFullTransitive)),
		done: make(chan error, 1),
	}
	if err := os.MkdirAll(filepath.Dir(cfg.Path), 0o700); err != nil {
		return nil, err
	}
	r.lock, err = lockFile(cfg.Path + ".lock")
	if err != nil {
		return nil, err
	}
	r.file, err = openChanges(cfg.Path, cfg.Logger, r.replay)
	if err != nil {
		return nil, errors.Join(err, r.lock.Close())
	}
	ln, err := listen(cfg.Path+".port", cfg.Logger)
	if err != nil {
		return nil, errors.Join(err, r.file.Close(), r.lock.Close())
	}
	r.url = "http://" + ln.Addr().String()
	ctx, stop := context.WithCancel(context.Background())
	r.stop = stop
	go func() { r.done <- lifecycle.Serve(ctx, ln, r.handler(), 5*time.Second) }()
	return r, nil
}

// URL returns the base URL for clients.
func (r *SchemaRegistry) URL() string { return r.url }

// Close stops the registry. It is safe to call more than once.
func (r *SchemaRegistry) Close() error {
	r.closing.Do(func() {
		r.stop()
		r.closeErr = errors.Join(<-r.done, r.file.Close(), r.lock.Close())
	})
	return r.closeErr
}

// handler returns the registry's API. Only reads are delegated to srfake, because it would allow
// deletions and accept any schema.
func (r *SchemaRegistry) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /", r.read)
	mux.HandleFunc("POST /subjects/{subject}", r.read) // finds a schema by its text
	mux.HandleFunc("POST /subjects/{subject}/versions", r.register)
	mux.HandleFunc("PUT /config/{subject}", r.level)
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		response(w, http.StatusMethodNotAllowed, rejection{405, "the embedded registry only supports registering and looking up schemas"})
	})
	return http.NewCrossOriginProtection().Handler(http.MaxBytesHandler(mux, maxRequest))
}

func (r *SchemaRegistry) read(w http.ResponseWriter, req *http.Request) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.ready(w) {
		r.memory.Handler().ServeHTTP(w, req)
	}
}

// ready reports whether the registry can serve requests. After a write failure it responds with
// 503.
func (r *SchemaRegistry) ready(w http.ResponseWriter) bool {
	if r.writeErr != nil {
		response(w, http.StatusServiceUnavailable, rejection{50001, "failed to write the registry file; free disk space and restart"})
	}
	return r.writeErr == nil
}

func (r *SchemaRegistry) register(w http.ResponseWriter, req *http.Request) {
	schema, ok := r.parseSchema(w, req)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !ok || !r.ready(w) {
		return
	}
	subject := req.PathValue("subject")
	before := r.versions(subject)
	if conflict := r.conflict(subject, before, schema); conflict != "" {
		response(w, http.StatusConflict, rejection{409, conflict})
		return
	}
	id, version, err := r.memory.RegisterSchema(subject, schema)
	if err != nil {
		response(w, http.StatusUnprocessableEntity, rejection{42201, err.Error()})
		return
	}
	if version > len(before) {
		written := r.write(w, change{Subject: subject, ID: id, Schema: schema})
		if !written {
			return
		}
	}
	response(w, http.StatusOK, map[string]int{"id": id, "version": version})
}

// level handles a request to set a subject's compatibility level. Only FULL_TRANSITIVE is accepted.
func (r *SchemaRegistry) level(w http.ResponseWriter, req *http.Request) {
	unsupported := rejection{42203, "the embedded registry only supports the FULL_TRANSITIVE compatibility level"}
	var want struct {
		Level sr.CompatibilityLevel `json:"compatibility"`
	}
	if err := json.NewDecoder(req.Body).Decode(&want); err != nil { // includes unknown levels
		response(w, http.StatusUnprocessableEntity, unsupported)
		return
	}

	if want.Level != sr.CompatFullTransitive {
		response(w, http.StatusUnprocessableEntity, unsupported)
		return
	}
	response(w, http.StatusOK, want)
}

// write appends a change to the file. A failure disables the registry, because a client could
// otherwise obtain an ID that was never persisted.
func (r *SchemaRegistry) write(w http.ResponseWriter, c change) bool {
	if err := appendChange(r.file, c); err != nil {
		r.writeErr = err
		r.log.Error("kafkaserver: failed to write the registry file; returning 503 until restarted", "error", err)
	}
	return r.ready(w)
}

// replay applies a change recorded by an earlier run.
func (r *SchemaRegistry) replay(c change) error {
	id, _, err := r.memory.RegisterSchema(c.Subject, c.Schema)
	if err == nil && id != c.ID {
		err = fmt.Errorf("schema was assigned ID %d, but the file has %d", id, c.ID)
	}
	return err
}

// rejection is the body of a registry error response.
type rejection struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

func response(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // the client may have disconnected
}
