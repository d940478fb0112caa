package simulator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// Handler serves the simulated destination APIs. It also serves the ledger as NDJSON at
// /simulator/calls and /simulator/effects, filtered by the query parameters order, destination,
// direction and latest, and the settings at /simulator/rates (GET and PUT).
func (s *Simulator) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /simulator/rates", func(w http.ResponseWriter, _ *http.Request) { writeRows(w, []Settings{s.Settings()}) })
	mux.HandleFunc("PUT /simulator/rates", s.putSettings)
	mux.HandleFunc("GET /simulator/effects", func(w http.ResponseWriter, r *http.Request) { writeRows(w, s.Effects(filterOf(r))) })
	mux.HandleFunc("GET /simulator/calls", func(w http.ResponseWriter, r *http.Request) {
		calls, err := s.Calls(filterOf(r))
		if err != nil {
			writeProblem(w, http.StatusInternalServerError, problem{"ledger_unavailable", err.Error()})
			return
		}
		writeRows(w, calls)
	})
	mux.HandleFunc("/", s.serveCall)
	return http.NewCrossOriginProtection().Handler(mux)
}

func filterOf(r *http.Request) Filter {
	q := r.URL.Query()
	latest, _ := strconv.Atoi(q.Get("latest"))
	return Filter{Aggregate: q.Get("order"), Destination: q.Get("destination"), Direction: Direction(q.Get("direction")), Latest: latest}
}

func writeRows[T any](w http.ResponseWriter, rows []T) {
	w.Header().Set("Content-Type", "application/x-ndjson")
	for i := range rows {
		if _, err := w.Write(append(encode(rows[i]), '\n')); err != nil {
			return
		}
	}
}

func writeProblem(w http.ResponseWriter, status int, p problem) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(encode(p))
}

func (s *Simulator) putSettings(w http.ResponseWriter, r *http.Request) {
	in := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody))
	in.DisallowUnknownFields()
	var change, now Settings
	err := in.Decode(&change)
	if err == nil {
		now, err = s.ChangeSettings(change)
	}
	if err != nil {
		writeProblem(w, http.StatusUnprocessableEntity, problem{"invalid_settings", err.Error()})
		return
	}
	writeRows(w, []Settings{now})
}

// Client accesses a simulator's ledger and settings.
type Client struct {
	base string
	http *http.Client
}

// NewClient returns a client for the simulator at base, such as http://127.0.0.1:8090.
func NewClient(base string, client *http.Client) *Client {
	return &Client{strings.TrimRight(base, "/"), client}
}

// APIError is an error response from the simulator.
type APIError struct {
	Status  int
	Message string
}

func (e *APIError) Error() string {
	return fmt.Sprintf("simulator returned %d: %s", e.Status, e.Message)
}

// Settings returns the current settings.
func (c *Client) Settings(ctx context.Context) (Settings, error) {
	return one(get[Settings](ctx, c, http.MethodGet, "/simulator/rates", nil))
}

// ChangeSettings applies a change and returns all settings.
func (c *Client) ChangeSettings(ctx context.Context, change Settings) (Settings, error) {
	return one(get[Settings](ctx, c, http.MethodPut, "/simulator/rates", encode(change)))
}

// Effects returns the effects that match f, in order.
func (c *Client) Effects(ctx context.Context, f Filter) ([]Effect, error) {
	return get[Effect](ctx, c, http.MethodGet, "/simulator/effects?"+f.query(), nil)
}

// Calls returns the calls that match f, in arrival order.
func (c *Client) Calls(ctx context.Context, f Filter) ([]Call, error) {
	return get[Call](ctx, c, http.MethodGet, "/simulator/calls?"+f.query(), nil)
}

func (f Filter) query() string {
	return url.Values{
		"order": {f.Aggregate}, "destination": {f.Destination}, "direction": {string(f.Direction)}, "latest": {strconv.Itoa(f.Latest)},
	}.Encode()
}

func one(rows []Settings, err error) (Settings, error) {
	if err == nil && len(rows) != 1 {
		err = errors.New("simulator: unexpected response; check the address")
	}
	if err != nil {
		return Settings{}, err
	}
	return rows[0], nil
}

func get[T any](ctx context.Context, c *Client, method, path string, body []byte) ([]T, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, strings.NewReader(string(body)))
	if err != nil {
		return nil, errors.New("simulator: invalid URL") // err could leak a password in the URL
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("simulator: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		p := problem{Message: "unexpected response; check the address"}
		_ = json.NewDecoder(io.LimitReader(resp.Body, 1<<16)).Decode(&p)
		return nil, &APIError{resp.StatusCode, p.Message}
	}
	var out []T
	for dec := json.NewDecoder(resp.Body); ; {
		var row T
		if err := dec.Decode(&row); errors.Is(err, io.EOF) {
			return out, nil
		} else if err != nil {
			return nil, fmt.Errorf("simulator: read %s: %w", path, err)
		}
		out = append(out, row)
	}
}
