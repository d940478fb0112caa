package consumers

import (
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/runfile"
	"github.com/ebbline/ebb/internal/store/service"
)

func TestConfig_ResolvesNamespace(t *testing.T) {
	t.Setenv("EBB_DSN", "")
	dir := t.TempDir()
	require.NoError(t, runfile.File{DSN: "postgres://local", Namespace: "local"}.Write(dir))
	for _, c := range []struct{ field, variable, dsn, want string }{
		{"eu", "us", "", "eu"},
		{"", "us", "", "us"},
		{"", "", "", "local"},
		{"", "", "postgres://other", ""},
	} {
		t.Setenv("EBB_NAMESPACE", c.variable)
		svc, err := discovered(t, Config{Namespace: c.field, DSN: c.dsn, DataDir: dir})
		require.NoError(t, err)
		require.EqualValues(t, c.want, svc.Namespace)
	}
	_, err := Config{Namespace: "EU", DataDir: dir}.service()
	require.ErrorContains(t, err, "invalid namespace")
}

// leftBehind is the run file of a process that has exited. No system has such a high process ID.
var leftBehind = runfile.File{PID: 1 << 30, DSN: "postgres://earlier"}

// localConfig returns a Config that takes its addresses from an empty data directory.
func localConfig(t *testing.T) (Config, *strings.Builder) {
	t.Setenv("EBB_DSN", "")
	log := new(strings.Builder)
	return Config{DataDir: t.TempDir(), Logger: slog.New(slog.NewTextHandler(log, nil))}, log
}

func TestConfig_WaitsForEbbUp(t *testing.T) {
	for reason, ranBefore := range map[string]bool{"run.json not found": false, "which has exited": true} {
		cfg, log := localConfig(t)
		if ranBefore {
			require.NoError(t, leftBehind.Write(cfg.DataDir))
		}
		synctest.Test(t, func(t *testing.T) {
			written := make(chan error, 1)
			time.AfterFunc(29*time.Second, func() { // the clock is simulated
				written <- runfile.File{PID: os.Getpid(), DSN: "postgres://current"}.Write(cfg.DataDir)
			})
			svc, err := discovered(t, cfg)
			require.NoError(t, <-written)
			require.NoError(t, err)
			require.Equal(t, "postgres://current", svc.DSN)
		})
		require.Equal(t, 1, strings.Count(log.String(), "waiting for `ebb up` to start"))
		require.Contains(t, log.String(), reason)
	}
}

func TestRun_GivesUpOnEbbUp(t *testing.T) {
	cfg, _ := localConfig(t)
	client := NewClient(cfg)
	Add(client, "vault", &fake{})
	synctest.Test(t, func(t *testing.T) {
		require.EqualError(t, client.Run(t.Context()), "consumers: waited 30s for `ebb up`, but "+runfile.Path(cfg.DataDir)+
			" not found: start `ebb up`, or set EBB_DSN and EBB_BROKERS")

		require.NoError(t, leftBehind.Write(cfg.DataDir))
		require.ErrorContains(t, client.Run(t.Context()), "run.json is from process 1073741824, which has exited: start `ebb up`")
	})
}

func TestRun_StopsWhileWaitingForEbbUp(t *testing.T) {
	cfg, _ := localConfig(t)
	client := NewClient(cfg)
	Add(client, "vault", &fake{})
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		stopped := make(chan error, 1)
		go func() { stopped <- client.Run(ctx) }()
		synctest.Wait()
		require.Empty(t, stopped)

		interrupt()
		synctest.Wait()
		require.Len(t, stopped, 1)
		require.NoError(t, <-stopped)
	})
}

// discovered returns the settings of cfg, with the addresses of a local `ebb up`.
func discovered(t *testing.T, cfg Config) (service.Service, error) {
	svc, err := cfg.service()
	require.NoError(t, err)
	err = cfg.discover(t.Context(), &svc.Config)
	return svc, err
}

func TestRun_RefusesToServeDuringCheck(t *testing.T) {
	t.Setenv("EBB_CHECK_FILES", t.TempDir())
	cfg, _ := localConfig(t)
	client := NewClient(cfg)
	Add(client, "vault", &fake{})
	require.ErrorContains(t, client.Run(t.Context()), "only a program that calls ebb.Run")
}
