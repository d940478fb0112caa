package ebb

import (
	"context"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/internal/store/service"
)

type payment struct {
	Cents int64 `json:"cents"`
}

type charge struct{}

func (charge) Do(context.Context, consumers.Call[payment]) (payment, error) { return payment{}, nil }

// newClient returns a client with the named handlers, whose servers do not exist.
func newClient(t *testing.T, names ...string) *consumers.Client {
	dsn := "host=" + t.TempDir()
	client := consumers.NewClient(consumers.Config{DSN: dsn, Brokers: []string{"127.0.0.1:1"}, Logger: slog.New(slog.DiscardHandler)})
	for _, name := range names {
		consumers.Add(client, name, charge{})
	}
	return client
}

// A program would serve the profiler on its default mux, and would have to patch every server that it links.
func TestDependencies_OmitProfilerAndEmbeddedServers(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	require.NoError(t, err)
	packages := strings.Fields(string(out))
	require.Contains(t, packages, "github.com/ebbline/ebb/internal/console")

	forbidden := []string{"net/http/pprof", "github.com/twmb/franz-go/pkg/kfake"}
	for _, dir := range []string{"cmd", "internal/embedded", "producer/sample", "test"} {
		require.DirExists(t, dir)
		forbidden = append(forbidden, "github.com/ebbline/ebb/"+dir)
	}
	for _, path := range packages {
		for _, prefix := range forbidden {
			assert.False(t, strings.HasPrefix(path+"/", prefix+"/"), "a program must not depend on %s", path)
		}
	}
}

func TestRun_RequiresHandlers(t *testing.T) {
	require.ErrorContains(t, Run(t.Context(), newClient(t)), "no handlers are registered")
}

func TestRun_RejectsSettingsOfSeparateServices(t *testing.T) {
	for _, variable := range []string{"EBB_CONNECT_URL", "EBB_DESTINATION"} {
		t.Run(variable, func(t *testing.T) {
			t.Setenv(variable, "x")
			require.ErrorContains(t, Run(t.Context(), newClient(t, "charge")), "does not support "+variable)
		})
	}
}

func TestRun_NamesMissingAddress(t *testing.T) {
	t.Setenv("EBB_BROKERS", "")
	client := consumers.NewClient(consumers.Config{DSN: "host=" + t.TempDir()})
	consumers.Add(client, "charge", charge{})
	require.ErrorContains(t, Run(t.Context(), client), "EBB_BROKERS is not set")
}

func TestRun_RequiresSignInBeyondLoopback(t *testing.T) {
	t.Setenv("EBB_HTTP", "0.0.0.0:0")
	require.ErrorContains(t, Run(t.Context(), newClient(t, "charge")), "requires authentication")
}

func TestReadSettings(t *testing.T) {
	t.Setenv("EBB_KEEP", "400d")
	t.Setenv("EBB_MEMORY_BUDGET", "96")
	t.Setenv("EBB_FAILOVER", "lossless")
	t.Setenv("EBB_SLOT", "shop")
	cfg, err := readSettings(service.Service{})
	require.NoError(t, err)
	require.Equal(t, 400*24*time.Hour, cfg.Keep)
	require.EqualValues(t, 96<<20, cfg.MemoryBudget)
	require.True(t, cfg.Lossless)
	require.Equal(t, "shop", cfg.Service.Slot)
	require.Equal(t, "127.0.0.1:0", cfg.HTTP)
}

func TestRun_ChecksFiles(t *testing.T) {
	const fitting = "destination: charge\ninput: { cents: 1 }"
	tests := map[string]struct {
		files    []string
		separate string
		want     string
	}{
		"fitting":          {files: []string{fitting}},
		"renamed":          {files: []string{"destination: pay\nrenamed_from: charge"}},
		"separate handler": {files: []string{fitting, "destination: ledger", "destination: books"}, separate: "books, ledger"},

		"unknown key":     {files: []string{"destination: charge\ninput: { cents: 1, note: x }"}, want: "input.note is not a field"},
		"missing method":  {files: []string{fitting + "\nfind: true"}, want: "does not implement Find"},
		"missing handler": {files: []string{fitting, "destination: ledger"}, want: "this program has no handler for ledger"},
		"missing file":    {want: "no destination file has `destination: charge`"},
		"merged":          {files: []string{"destination: pay\nrenamed_from: [charge, bill]"}, want: "no handler for pay"},
		"misspelled name": {files: []string{fitting}, separate: "ledgr", want: "name 1 in EBB_SEPARATE_HANDLERS is not"},
		"invalid file":    {files: []string{fitting + "\ntimout: 1s"}, want: "timout"},
		"missing output": {
			files:    []string{fitting, "destination: ledger\nafter: charge\ninput: { id: \"{{ from.charge.id }}\" }"},
			separate: "ledger", want: "is not a field of ebb.payment",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv("EBB_CHECK_FILES", writeProject(t, test.files))
			t.Setenv("EBB_SEPARATE_HANDLERS", test.separate)
			t.Setenv("EBB_DSN", "")
			client := consumers.NewClient(consumers.Config{Logger: slog.New(slog.DiscardHandler)})
			consumers.Add(client, "charge", charge{})
			err := Run(t.Context(), client)
			if test.want == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, test.want)
		})
	}
}

func TestRun_DoesNotQuoteSecretInPlaceOfProject(t *testing.T) {
	t.Setenv("EBB_CHECK_FILES", "postgres://ebb:hunter2@db/ebb")
	err := Run(t.Context(), newClient(t, "charge"))
	require.ErrorContains(t, err, "EBB_CHECK_FILES")
	require.NotContains(t, err.Error(), "hunter2")
}

// writeProject writes a file for each Go destination, and returns the project's directory.
func writeProject(t *testing.T, destinations []string) string {
	project := t.TempDir()
	dir := filepath.Join(project, "consumers")
	require.NoError(t, os.Mkdir(dir, 0o755))
	for i, text := range destinations {
		path := filepath.Join(dir, string(rune('a'+i))+".yaml")
		require.NoError(t, os.WriteFile(path, []byte(text+"\non: E\nhandler: go\nundo: none\n"), 0o644))
	}
	return project
}
