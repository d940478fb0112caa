//go:build chaos

package chaos

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/test/harness"
)

// handlerDirVariable makes the test binary serve the handler, with its ledger in that directory.
const handlerDirVariable = "CHAOS_HANDLER_DIR"

// fileLedger is a handler that appends a line to a file per key for each effect. It does not
// deduplicate.
type fileLedger string

type handlerOrder struct{ OrderID int64 }

func serveHandler(dir string) error {
	client := consumers.NewClient(consumers.Config{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	consumers.Add(client, harness.HandlerDestination, fileLedger(dir))
	return client.Run(context.Background())
}

func (l fileLedger) path(key string) string { return filepath.Join(string(l), key) }

func (l fileLedger) append(key, effect string, order int64) error {
	f, err := os.OpenFile(l.path(key)+".log", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, order, effect)
	return errors.Join(err, f.Close())
}

func (l fileLedger) Do(ctx context.Context, call consumers.Call[handlerOrder]) (string, error) {
	key := call.IdempotencyKey
	fault := call.Input.OrderID % 25
	if os.Mkdir(l.path(key), 0o700) != nil { // only the first attempt fails
		fault = 0
	}
	switch fault {
	case 1:
		return "", errors.New("request lost")
	case 2:
		return "", consumers.RetryAfter(100*time.Millisecond, nil)
	case 3: // outlives its timeout, its lease and find.consistency_delay
		sleep.For(context.WithoutCancel(ctx), 10*time.Second)
	}
	err := l.append(key, "do", call.Input.OrderID)
	switch fault {
	case 4:
		return "", errors.New("response lost")
	case 5:
		panic("after the effect")
	}
	return key, err
}

func (l fileLedger) Undo(_ context.Context, call consumers.Call[handlerOrder], key string) error {
	return l.append(key, "undo", call.Input.OrderID)
}

func (l fileLedger) Find(_ context.Context, call consumers.Call[handlerOrder]) (string, error) {
	key := call.IdempotencyKey
	text, err := os.ReadFile(l.path(key) + ".log")
	if errors.Is(err, os.ErrNotExist) || err == nil && len(text) == 0 {
		return "", consumers.ErrNotFound
	}
	return key, err
}

// effects returns the effects by order ID, such as "do;undo;".
func (l fileLedger) effects(t *testing.T) map[string]string {
	paths, err := filepath.Glob(l.path("*.log"))
	require.NoError(t, err)
	effects := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		for line := range strings.Lines(string(text)) {
			order, effect, _ := strings.Cut(strings.TrimSpace(line), " ")
			effects[order] += effect + ";"
		}
	}
	return effects
}

// validEffects reports whether the handler's effects match an order's final status.
func validEffects(effects, status string, parked bool) bool {
	if effects == "do;" {
		return parked || status == "CONFIRMED"
	}
	return (effects == "" || effects == "do;undo;") && (parked || status != "CONFIRMED")
}
