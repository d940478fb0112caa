// Package flowtest brings orders into a state by playing flows, for the tests of the packages that read the saga
// store. Unlike rows that a test writes, such a state is one that Ebb can reach.
//
// This package is not a supported API, and can change in any release.
package flowtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/test/testkit"
)

// Files holds the files of a project by their paths, such as "consumers/pay.yaml".
type Files map[string]string

// Write writes the files to dir.
func (files Files) Write(t *testing.T, dir string) {
	t.Helper()
	for path, text := range files {
		path = filepath.Join(dir, path)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
}

// Engine is a [flow.Engine] whose methods fail the test instead of returning an error.
type Engine struct {
	*flow.Engine
	t       *testing.T
	dir     string
	project flow.Project
}

// Start returns an engine for a project with one source, on a database of its own.
func Start(t *testing.T, files Files) *Engine {
	t.Helper()
	engine, err := flow.Open(t.Context(), testkit.DB(t, flow.Migrate), flow.Project{})
	require.NoError(t, err)
	t.Cleanup(engine.Close)
	e := &Engine{Engine: engine, t: t, dir: t.TempDir()}
	e.Apply(files)
	return e
}

// Apply adds files to the project, or replaces them.
func (e *Engine) Apply(files Files) {
	e.t.Helper()
	files.Write(e.t, e.dir)
	checked, err := apply.Check(apply.CheckConfig{Paths: []string{e.dir}})
	require.NoError(e.t, err)
	e.project = checked.Project
	require.NoError(e.t, e.Engine.Apply(e.t.Context(), e.project))
}

// Play plays steps of an order, and requires it to have a status afterward. Each step is a YAML mapping on one line.
func (e *Engine) Play(order string, status wording.Status, steps ...string) {
	e.t.Helper()
	text := fmt.Sprintf("meta: { aggregateId: %q }\nstatus: %s\nsteps:\n- %s", order, status.Title(), strings.Join(steps, "\n- "))
	f, err := config.ParseFlow("flow.yaml", []byte(text))
	require.NoError(e.t, err)
	require.Empty(e.t, e.project.Validate(f))
	result, err := e.Engine.Play(e.t.Context(), f)
	require.NoError(e.t, err)
	if result.Failure != nil {
		e.t.Fatalf("line %d of the flow: %v\n%s", result.Failure.Line, result.Failure, text)
	}
}

// Wait lets time pass while all services are running but make no calls.
func (e *Engine) Wait(d time.Duration) {
	e.t.Helper()
	require.NoError(e.t, e.Advance(e.t.Context(), d))
	e.SendHeartbeat()
}

// SendHeartbeat reports that all services are running.
func (e *Engine) SendHeartbeat() {
	e.t.Helper()
	require.NoError(e.t, e.Heartbeat(e.t.Context()))
}
