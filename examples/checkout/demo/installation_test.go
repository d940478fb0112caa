package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"example.com/invoicing/checkout/fakeapi"
)

// An edit replaces text in a file of the project. Without old text, it creates the file.
type edit struct {
	file, old, new string
}

// installation is a stack under test.
type installation struct {
	*stack
	probes atomic.Int64 // the number of orders that awaitIngestion has placed
}

// startInstallation starts the example with edited files, and stops it when the test ends.
func startInstallation(t *testing.T, cfg stackConfig, edits ...edit) *installation {
	t.Helper()
	cfg.ebbBinary = ebbBinary(t)
	cfg.project = t.TempDir()
	for _, name := range []string{"sources", "consumers"} {
		require.NoError(t, os.CopyFS(filepath.Join(cfg.project, name), os.DirFS(filepath.Join("..", name))))
	}
	for _, e := range edits {
		e.apply(t, cfg.project)
	}
	s, err := startStack(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.ebb.withLog(context.Background(), errors.New("the test has failed")))
		}
		assert.NoError(t, s.stop())
	})
	return &installation{stack: s}
}

func (e edit) apply(t *testing.T, project string) {
	t.Helper()
	path := filepath.Join(project, e.file)
	text := e.new
	if e.old != "" {
		original, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Contains(t, string(original), e.old, e.file)
		text = strings.Replace(string(original), e.old, e.new, 1)
	}
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

var buildEbb sync.Once

// ebbBinary returns the path of the binary that `make examples` has built, or else builds it.
func ebbBinary(t *testing.T) string {
	t.Helper()
	if binary := os.Getenv("EBB_TEST_BINARY"); binary != "" {
		return binary
	}
	buildEbb.Do(func() { shell(t, "make build") })
	return filepath.Join(root, "bin", "ebb")
}

// playSteps takes one order through steps.
func (in *installation) playSteps(t *testing.T, orderID string, steps ...step) {
	t.Helper()
	for _, step := range steps {
		require.NoError(t, in.runStep(t.Context(), orderID, step), "%s: %s, with the ledger %q", orderID, step.name, in.apis.Ledger(orderID))
	}
}

// writeEvent inserts an outbox row that the shop would not write.
func (in *installation) writeEvent(t *testing.T, orderID, eventType, payload string) {
	t.Helper()
	const insert = `INSERT INTO shop.outbox (order_id, event_type, payload) VALUES ($1, $2, $3)`
	_, err := in.db.Exec(t.Context(), insert, orderID, eventType, payload)
	require.NoError(t, err)
}

// ledger returns an order's ledger entries as one line.
func (in *installation) ledger(orderID string) string {
	return strings.Join(in.apis.Ledger(orderID), ", ")
}

func (in *installation) awaitLedger(t *testing.T, orderID, want string) {
	t.Helper()
	eventually(t, func() error {
		if got := in.ledger(orderID); got != want {
			return fmt.Errorf("the ledger of %s is %q, not %q", orderID, got, want)
		}
		return nil
	})
}

// awaitIngestion returns once every destination has stored the events written so far. It shows that
// a row which causes no call and no outcome has been read. `ebb up` has one partition, so it is
// enough to take another order through all destinations.
func (in *installation) awaitIngestion(t *testing.T) {
	t.Helper()
	in.playSteps(t, fmt.Sprintf("probe-%d", in.probes.Add(1)),
		step{"place", place(fakeapi.CardValid, "DE"), "confirmed"},
		step{"ship", ship, "paid"},
		step{"return the mug", returnItem("mug"), "paid, mug refund done"},
	)
}

// awaitIdle returns once Ebb has done all that it will do without an operator. It returns the IDs of
// the orders that need action.
func (in *installation) awaitIdle(t *testing.T) (needAction []string) {
	t.Helper()
	in.awaitIngestion(t)
	eventually(t, func() error {
		open := orderIDs(in.sagas(t, "--state", "OPEN"))
		needAction = orderIDs(in.sagas(t, "--status", "needs-action"))
		for _, id := range open {
			if !slices.Contains(needAction, id) {
				return fmt.Errorf("%s is still in progress:\n%s", id, in.explain(t, id))
			}
		}
		return nil
	})
	return needAction
}

// explain returns what the shop wrote for an order, what the APIs recorded and what Ebb says.
func (in *installation) explain(t *testing.T, orderID string) string {
	t.Helper()
	sagas, err := in.ebb.run(t.Context(), "saga", "show", orderID)
	if err != nil {
		sagas = []byte(err.Error())
	}
	return fmt.Sprintf("outbox: %+v\nledger: %s\n%s", in.outboxRows(t, orderID), in.ledger(orderID), sagas)
}

// listedSaga holds the fields of `ebb saga list --json` that the tests use.
type listedSaga struct {
	ID        string `json:"sagaId"`
	OrderID   string `json:"aggregateId"`
	EventType string `json:"eventType"`
	State     string `json:"state"`
}

// sagas returns all sagas that match the filters of `ebb saga list`, most recent first.
func (in *installation) sagas(t *testing.T, filters ...string) []listedSaga {
	t.Helper()
	const pageSize = 1000
	var all []listedSaga
	var after []string
	for {
		list := slices.Concat([]string{"saga", "list", "--json", "--limit", strconv.Itoa(pageSize)}, filters, after)
		page := decodeLines[listedSaga](t, in.mustRun(t, list...))
		all = append(all, page...)
		if len(page) < pageSize {
			return all
		}
		after = []string{"--after", page[len(page)-1].ID}
	}
}

func orderIDs(sagas []listedSaga) []string {
	var ids []string
	for _, saga := range sagas {
		ids = append(ids, saga.OrderID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func decodeLines[T any](t *testing.T, output []byte) []T {
	t.Helper()
	var items []T
	decoder := json.NewDecoder(bytes.NewReader(output))
	for {
		var item T
		err := decoder.Decode(&item)
		if errors.Is(err, io.EOF) {
			return items
		}
		require.NoError(t, err, "%s", output)
		items = append(items, item)
	}
}

func (in *installation) mustRun(t *testing.T, args ...string) []byte {
	t.Helper()
	output, err := in.ebb.run(t.Context(), args...)
	require.NoError(t, err)
	return output
}

// checkStatus returns an error unless `ebb status` reports errors with exactly these codes, and exits
// accordingly.
func (in *installation) checkStatus(t *testing.T, wantCodes ...string) error {
	t.Helper()
	output, err := in.ebb.run(t.Context(), "status", "--json")
	exitCode := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		exitCode = exit.ExitCode()
	}
	var status struct {
		Findings []struct {
			Code     string `json:"code"`
			Severity string `json:"severity"`
		} `json:"findings"`
	}
	require.NoError(t, json.Unmarshal(output, &status), "%v", err)
	var codes []string
	for _, finding := range status.Findings {
		if finding.Severity == "error" && !slices.Contains(codes, finding.Code) {
			codes = append(codes, finding.Code)
		}
	}
	wantExitCode := min(len(wantCodes), 1)
	if exitCode != wantExitCode || !slices.Equal(codes, wantCodes) {
		return fmt.Errorf("ebb status exits %d with the errors %q, not %d with %q:\n%s", exitCode, codes, wantExitCode, wantCodes, output)
	}
	return nil
}

// awaitStatus waits until checkStatus passes. Without codes, it waits for a healthy status.
func (in *installation) awaitStatus(t *testing.T, wantCodes ...string) {
	t.Helper()
	eventually(t, func() error { return in.checkStatus(t, wantCodes...) })
}

// eventually repeats check until it returns nil, and fails the test with its last error otherwise.
func eventually(t *testing.T, check func() error) {
	t.Helper()
	require.NoError(t, poll(t.Context(), check))
}

// pollTimeout allows for several restarts of Ebb on a busy machine.
const pollTimeout = 5 * time.Minute

// poll repeats check until it returns nil. It backs off, so that many waiting customers do not starve Ebb.
func poll(ctx context.Context, check func() error) error {
	ctx, stop := context.WithTimeout(ctx, pollTimeout)
	defer stop()
	for delay := 50 * time.Millisecond; ; delay = min(2*delay, time.Second) {
		err := check()
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(delay):
		}
	}
}
