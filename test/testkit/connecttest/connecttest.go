// Package connecttest provides a fake Kafka Connect REST API that simulates a single worker with
// the Debezium plugin. See test/contract/compose for tests against a real worker.
//
// This package is not a supported API, and can change in any release.
package connecttest

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/ebbline/ebb/debezium/connector"
)

// Server is a fake Kafka Connect worker. Hold its lock when modifying fields.
type Server struct {
	sync.Mutex
	URL string

	Configs  map[string]map[string]string
	Statuses map[string]connector.Status
	// Invalid maps option names to the validation errors to return.
	Invalid map[string]string
	// NoPlugin removes Debezium's plugin from the worker.
	NoPlugin bool
	// Version is the plugin version.
	Version string
	// Rebalancing is the number of upcoming requests that return 409.
	Rebalancing int
	// NotFoundCount is the number of upcoming status requests that return 404, as happens just after a
	// connector is created.
	NotFoundCount int
	// StartupTrace, if set, makes tasks fail on startup with this stack trace.
	StartupTrace string
	// LSN is the WAL position in the connector's offsets.
	LSN uint64
	// Calls records the method and path of every request.
	Calls []string
}

// Start starts a Server that is closed when the test finishes.
func Start(t testing.TB) *Server {
	t.Helper()
	s := &Server{Configs: map[string]map[string]string{}, Statuses: map[string]connector.Status{}, Version: "3.7.0.Final"}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /connector-plugins", s.plugins)
	mux.HandleFunc("PUT /connector-plugins/{class}/config/validate", s.validate)
	mux.HandleFunc("GET /connectors/{name}/config", s.withConnector(func(w http.ResponseWriter, _ *http.Request, name string) {
		writeJSON(w, http.StatusOK, s.Configs[name])
	}))
	mux.HandleFunc("POST /connectors", s.create)
	mux.HandleFunc("PUT /connectors/{name}/config", s.put)
	mux.HandleFunc("GET /connectors/{name}/status", s.withConnector(s.status))
	mux.HandleFunc("POST /connectors/{name}/restart", s.withConnector(s.restart))
	mux.HandleFunc("PUT /connectors/{name}/pause", s.withConnector(s.transition(connector.Paused)))
	mux.HandleFunc("PUT /connectors/{name}/resume", s.withConnector(s.transition(connector.Running)))
	mux.HandleFunc("PUT /connectors/{name}/stop", s.withConnector(func(w http.ResponseWriter, _ *http.Request, name string) {
		st := s.Statuses[name]
		st.Connector.State = connector.Stopped
		st.Tasks = nil
		s.Statuses[name] = st
		w.WriteHeader(http.StatusNoContent)
	}))
	mux.HandleFunc("GET /connectors/{name}/offsets", s.withConnector(func(w http.ResponseWriter, _ *http.Request, _ string) {
		writeJSON(w, http.StatusOK, map[string]any{"offsets": []any{map[string]any{"offset": map[string]uint64{"lsn": s.LSN}}}})
	}))
	mux.HandleFunc("DELETE /connectors/{name}/offsets", s.withConnector(func(w http.ResponseWriter, _ *http.Request, name string) {
		if s.Statuses[name].Connector.State != connector.Stopped {
			writeError(w, http.StatusBadRequest, "Connectors must be in the STOPPED state before their offsets can be modified")
			return
		}
		writeJSON(w, http.StatusOK, map[string]string{"message": "The offsets for this connector have been reset successfully"})
	}))
	mux.HandleFunc("DELETE /connectors/{name}", s.withConnector(func(w http.ResponseWriter, _ *http.Request, name string) {
		delete(s.Configs, name)
		delete(s.Statuses, name)
		w.WriteHeader(http.StatusNoContent)
	}))
	srv := httptest.NewServer(s.intercept(mux))
	t.Cleanup(srv.Close)
	s.URL = srv.URL
	return s
}

// Fail marks the connector's only task as failed.
func (s *Server) Fail(name, trace string) {
	s.Lock()
	defer s.Unlock()
	st := s.Statuses[name]
	st.Tasks = tasks(connector.Failed, trace)
	s.Statuses[name] = st
}

// Called returns the number of requests with the given method and path.
func (s *Server) Called(call string) int {
	s.Lock()
	defer s.Unlock()
	n := 0
	for _, c := range s.Calls {
		if c == call {
			n++
		}
	}
	return n
}

// intercept is middleware that records each request and rejects it during a rebalance.
func (s *Server) intercept(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.Lock()
		defer s.Unlock()
		s.Calls = append(s.Calls, r.Method+" "+r.URL.RequestURI())
		if s.Rebalancing > 0 {
			s.Rebalancing--
			writeError(w, http.StatusConflict,
				"Cannot complete request momentarily due to stale configuration (typically caused by a concurrent config change)")
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (s *Server) withConnector(f func(w http.ResponseWriter, r *http.Request, name string)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name := r.PathValue("name")
		if _, ok := s.Configs[name]; !ok {
			writeError(w, http.StatusNotFound, "Connector "+name+" not found")
			return
		}
		f(w, r, name)
	}
}

func (s *Server) plugins(w http.ResponseWriter, _ *http.Request) {
	type plugin struct {
		Class   string `json:"class"`
		Type    string `json:"type"`
		Version string `json:"version"`
	}
	list := []plugin{{"org.apache.kafka.connect.mirror.MirrorSourceConnector", "source", "4.4.0"}}
	if !s.NoPlugin {
		list = append(list, plugin{connector.Class, "source", s.Version})
	}
	writeJSON(w, http.StatusOK, list)
}

func (s *Server) validate(w http.ResponseWriter, r *http.Request) {
	config, ok := body(w, r)
	switch {
	case !ok:
	case s.NoPlugin:
		writeError(w, http.StatusInternalServerError,
			"Failed to find any class that implements Connector and which name matches "+r.PathValue("class"))
	case config["name"] == "":
		writeError(w, http.StatusBadRequest, "Connector config {} contains no connector name")
	default:
		type value struct {
			Name   string   `json:"name"`
			Errors []string `json:"errors"`
		}
		type option struct {
			Value value `json:"value"`
		}
		response := struct {
			Configs []option `json:"configs"`
		}{}
		for _, key := range slices.Sorted(maps.Keys(config)) {
			v := value{Name: key, Errors: []string{}}
			if text, bad := s.Invalid[key]; bad {
				v.Errors = append(v.Errors, text)
			}
			response.Configs = append(response.Configs, option{v})
		}
		writeJSON(w, http.StatusOK, response)
	}
}

func (s *Server) put(w http.ResponseWriter, r *http.Request) {
	config, ok := body(w, r)
	if !ok {
		return
	}
	name := r.PathValue("name")
	code := http.StatusOK
	if _, exists := s.Configs[name]; !exists {
		code = http.StatusCreated
	}
	config["name"] = name
	s.Configs[name] = config
	s.startTask(name)
	writeJSON(w, code, map[string]any{"name": name, "config": config})
}

func (s *Server) create(w http.ResponseWriter, r *http.Request) {
	var req struct {
		Name   string            `json:"name"`
		Config map[string]string `json:"config"`
		State  connector.State   `json:"initial_state"`
	}
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return
	}
	if req.State != connector.Stopped {
		writeError(w, http.StatusBadRequest, "the fake only supports initial_state STOPPED")
		return
	}
	req.Config["name"] = req.Name
	s.Configs[req.Name] = req.Config
	s.Statuses[req.Name] = connector.Status{Name: req.Name, Connector: connector.Component{State: req.State}}
	writeJSON(w, http.StatusCreated, req)
}

// startTask restarts the task.
func (s *Server) startTask(name string) {
	state := connector.Running
	if s.StartupTrace != "" {
		state = connector.Failed
	}
	s.Statuses[name] = connector.Status{
		Name: name, Connector: connector.Component{State: connector.Running, Worker: "worker:8083"}, Tasks: tasks(state, s.StartupTrace),
	}
}

func tasks(state connector.State, trace string) []connector.Task {
	return []connector.Task{{Component: connector.Component{State: state, Worker: "worker:8083", Trace: trace}}}
}

func (s *Server) status(w http.ResponseWriter, _ *http.Request, name string) {
	if s.NotFoundCount > 0 {
		s.NotFoundCount--
		writeError(w, http.StatusNotFound, "No status found for connector "+name)
		return
	}
	writeJSON(w, http.StatusOK, s.Statuses[name])
}

func (s *Server) restart(w http.ResponseWriter, _ *http.Request, name string) {
	s.startTask(name)
	writeJSON(w, http.StatusAccepted, s.Statuses[name])
}

func (s *Server) transition(to connector.State) func(http.ResponseWriter, *http.Request, string) {
	return func(w http.ResponseWriter, _ *http.Request, name string) {
		st := s.Statuses[name]
		st.Connector.State = to
		st.Tasks = tasks(to, "")
		s.Statuses[name] = st
		w.WriteHeader(http.StatusAccepted)
	}
}

func body(w http.ResponseWriter, r *http.Request) (map[string]string, bool) {
	var config map[string]string
	if err := json.NewDecoder(r.Body).Decode(&config); err != nil {
		writeError(w, http.StatusBadRequest, err.Error())
		return nil, false
	}
	return config, true
}

func writeError(w http.ResponseWriter, code int, message string) {
	writeJSON(w, code, map[string]any{"error_code": code, "message": message})
}

func writeJSON(w http.ResponseWriter, code int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_ = json.NewEncoder(w).Encode(v)
}
