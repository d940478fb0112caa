package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/test/testkit"
)

func TestProgressBar_PrintsLogsAboveBar(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	bar := &progressBar{terminal: &out}
	bar.update(1, 4, "a\x1b")
	fmt.Fprintln(bar, "log")
	bar.clear()
	const line = noWrap + `[=====               ] 1/4 a\u001b` + wrap
	require.Equal(t, []string{"", line, "log\n" + line, ""}, strings.Split(out.String(), clearLine))
}

func TestAwaitOperation_PrintsProgressAndResult(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	o := bulk.Operation{ID: 7, State: bulk.Running, Items: 3, Failed: 1}
	e := &env{ctx: t.Context(), stdout: &out, stderr: &out, live: true}
	err := e.awaitOperation(o.ID, func(context.Context) (bulk.Progress, error) {
		o.Succeeded++
		if o.Succeeded == 2 {
			o.State = bulk.Finished
		}
		return bulk.Progress{Operation: o}, nil
	})
	require.EqualError(t, err, "operation 7: 1 of 3 items failed")
	require.Regexp(t, `(?s)2/3 1 failed.*operation 7 .*Finished`, out.String())
}

type writerFunc func(string)

func (f writerFunc) Write(p []byte) (int, error) { f(string(p)); return len(p), nil }

func TestBulkCommands_InterruptLeavesOperationRunning(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.parkOrder("1")
	parser, err := newParser(&cli{}, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	command, err := parser.Parse([]string{"saga", "retry", "1", "--reason", "test", "--dsn", c.dsn})
	require.NoError(t, err)
	ctx, interrupt := context.WithCancel(testkit.Context(t))
	defer interrupt()
	terminal := writerFunc(func(text string) {
		if strings.Contains(text, "] 0/1 ") {
			interrupt()
		}
	})
	require.ErrorContains(t, command.Run(&env{
		ctx: ctx, log: slog.New(slog.DiscardHandler), stdout: io.Discard, stderr: terminal, operator: "ops", live: true,
		terminal: strings.NewReader("yes\n"),
	}), "still running")
	require.Error(t, ctx.Err(), "the bar was drawn")
	_, stdout, stderr := ebb(t, "operation", "list", "--dsn", c.dsn)
	require.Contains(t, stdout, "Running", stderr)
}

func TestRecover_ShowsPhasesOnTerminal(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	r := newRecoveryFixture(t)
	var c cli
	parser, err := newParser(&c, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	command, err := parser.Parse(append([]string{"recover", "--connect", r.connect.URL}, r.args...))
	require.NoError(t, err)
	var stdout, stderr strings.Builder
	require.NoError(t, command.Run(&env{
		ctx: testkit.Context(t), logTo: c.logTo, stdout: &stdout, stderr: &stderr, operator: "ops", live: true,
	}))
	require.Regexp(t, `(?s)comparing the database.*\] 0/\d+ restoring stream.*\] [1-9]/\d+ restoring sagas`, stderr.String())
	require.NotContains(t, stdout.String(), "\x1b")
}

func TestRetryDeadLetters_ShowsProgressOnTerminal(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	f := newWhyFixture(t)
	f.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers)
		SELECT 't', 0, n, 'no id', '[]' FROM generate_series(1, 2) n`)
	var c cli
	parser, err := newParser(&c, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	command, err := parser.Parse([]string{"dlq", "dismiss", "--yes", "--reason", "x", "--dsn", f.dsn, "--registry", f.kafka.Registry()})
	require.NoError(t, err)
	var out strings.Builder
	require.NoError(t, command.Run(&env{ctx: testkit.Context(t), logTo: c.logTo, stdout: &out, stderr: &out, operator: "ops", live: true}))
	require.Regexp(t, `(?s)\] 1/2 checking.*\] 0/2 processing.*\] 1/2 processing`, out.String())
	require.Equal(t, 2, strings.Count(out.String(), clearLine+"TOPIC"), "the bar is erased before the plan and the result")
}
