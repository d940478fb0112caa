package destinations

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// watcher watches a directory and runs all destinations.
type watcher struct {
	t     *testing.T
	dir   string
	logs  *testkit.Log
	runs  *Runner
	store *sagastore.Store

	mu  sync.Mutex
	now map[string]string // base URL, version and removed flag
	err error             // returned by run
}

type noEncoder struct{}

func (noEncoder) Encode(context.Context, schemas.Event) ([]byte, error) {
	return nil, errors.New("unexpected Encode call")
}

func start(t *testing.T, names ...string) *watcher {
	t.Helper()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(testkit.Pool(t, dsn)), Encoder: noEncoder{}})
	require.NoError(t, err)
	p := &watcher{t: t, dir: t.TempDir(), logs: &testkit.Log{}, store: store, now: map[string]string{}}
	for _, name := range names {
		p.save(name, 0)
	}
	log := slog.New(slog.NewTextHandler(p.logs, nil))
	p.runs = New(Config{Env: process.Env{Logger: log}, Versions: store, Run: p.run})
	dir := NewDir(DirConfig{Dir: p.dir, Store: store, Worker: t.Name(), Logger: log})
	ctx, stop := context.WithCancel(t.Context())
	var both sync.WaitGroup
	both.Go(func() { require.NoError(t, p.runs.Run(ctx)) })
	both.Go(func() { require.NoError(t, dir.Run(ctx)) })
	t.Cleanup(func() {
		stop()
		testkit.Wait(t, &both, "graceful shutdown")
	})
	return p
}

func (p *watcher) run(ctx context.Context, d Destination) error {
	what := fmt.Sprintf("%s %d %t", d.File.BaseURL, d.Version, d.Removed)
	p.mu.Lock()
	p.now[d.File.Name] = what
	err := p.err
	p.mu.Unlock()
	if err != nil {
		return err
	}
	<-ctx.Done()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.now[d.File.Name] == what {
		delete(p.now, d.File.Name)
	}
	return nil
}

func (p *watcher) save(name string, n int) {
	p.t.Helper()
	f := file(p.t, name, n)
	require.NoError(p.t, os.WriteFile(filepath.Join(p.dir, f.Path), f.Data, 0o600))
}

// eventually waits until the named destination is in the wanted state.
func (p *watcher) eventually(name, want string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		return p.now[name] == want, fmt.Sprintf("%s: got %q, want %q", name, p.now[name], want)
	})
}

func (p *watcher) logged(text string) {
	p.t.Helper()
	testkit.Eventually(p.t, func() (bool, string) { return strings.Contains(p.logs.String(), text), p.logs.String() })
}

// Saving a file adds a destination without a restart and without affecting the others.
func TestDir_ReloadsWhileRunning(t *testing.T) {
	t.Parallel()
	p := start(t, "billing")
	p.eventually("billing", "http://v0 1 false")
	require.NoError(t, p.runs.Err())

	p.save("crm", 0)
	p.eventually("crm", "http://v0 1 false")
	p.save("crm", 1)
	p.eventually("crm", "http://v1 2 false")

	// An invalid file leaves its last valid version active, and other files are still registered.
	require.NoError(t, os.WriteFile(filepath.Join(p.dir, "crm.yaml"), []byte("destination: crm\nonn: OrderCreated\n"), 0o600))
	p.logged("crm.yaml:2:1")
	p.save("loyalty", 0)
	p.eventually("loyalty", "http://v0 1 false")
	p.eventually("crm", "http://v1 2 false")
	p.save("crm", 0)
	p.eventually("crm", "http://v0 3 false")

	// A removed destination keeps running to finish the steps that have started.
	require.NoError(t, os.Remove(filepath.Join(p.dir, "crm.yaml")))
	p.eventually("crm", "http://v0 4 true")
	p.eventually("billing", "http://v0 1 false")
	p.save("billing", 1)
	p.eventually("billing", "http://v1 2 false")
	require.NotContains(t, p.logs.String(), "has no local file", "deleting the file removes the destination")
}

// A failed mount or an editor rewriting the directory must not remove every destination.
func TestDir_EmptyDirectoryRemovesNothing(t *testing.T) {
	t.Parallel()
	p := start(t, "billing", "crm")
	p.eventually("crm", "http://v0 1 false")
	require.NoError(t, os.Rename(p.dir, p.dir+"-away"))
	p.logged("read destination directory")
	require.NoError(t, os.Mkdir(p.dir, 0o700))
	p.save("billing", 1)
	p.eventually("billing", "http://v1 2 false")
	p.eventually("crm", "http://v0 2 true")
}

// A failing destination must not stop the others.
func TestRunner_RestartsFailedDestination(t *testing.T) {
	t.Parallel()
	p := start(t)
	p.err = errors.New("topic was recreated")
	p.save("billing", 0)
	testkit.Eventually(t, func() (bool, string) {
		err := p.runs.Err()
		return err != nil && strings.Contains(err.Error(), "billing: topic was recreated"), fmt.Sprint(err)
	})
	p.mu.Lock()
	p.err = nil
	p.mu.Unlock()
	p.eventually("billing", "http://v0 1 false")
	testkit.Eventually(t, func() (bool, string) { return p.runs.Err() == nil, fmt.Sprint(p.runs.Err()) })
}
