package main

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/ops/bulk"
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

func TestFollowOperation_EndsWhenNotRunning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		end    bulk.State
		failed int
		ok     bool
	}{{bulk.Finished, 0, true}, {bulk.Finished, 1, false}, {bulk.Paused, 0, false}, {bulk.Stopped, 0, false}} {
		var out strings.Builder
		o := bulk.Operation{ID: 7, State: bulk.Running, Items: 4, Failed: c.failed, Skipped: 1 - c.failed}
		e := &env{ctx: t.Context(), stdout: &out, stderr: &out}
		err := followOperation(e, time.Nanosecond, o.ID, func() (bulk.Progress, error) {
			if o.Succeeded++; o.Succeeded == 3 {
				o.State = c.end
			}
			return bulk.Progress{Operation: o}, nil
		})
		require.Equal(t, c.ok, err == nil, "%+v: %v", c, err)
		require.Regexp(t, `(?s)2/4 \d failed.*3/4 \d failed.*operation 7 .*`+string(c.end), out.String())
	}
}

func TestFollowOperation_FailsIfItemsChanged(t *testing.T) {
	t.Parallel()
	e := &env{ctx: t.Context(), stdout: io.Discard, stderr: io.Discard}
	err := followOperation(e, time.Nanosecond, 7, func() (bulk.Progress, error) {
		return bulk.Progress{Operation: bulk.Operation{ID: 7, State: bulk.Finished, Items: 1, Skipped: 1}, Changed: 1}, nil
	})
	require.ErrorContains(t, err, "operation 7 skipped 1 that changed after the preview")
}

type writerFunc func(string)

func (f writerFunc) Write(p []byte) (int, error) { f(string(p)); return len(p), nil }

func TestBulkCommands_InterruptLeavesOperationRunning(t *testing.T) {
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
	require.Contains(t, stdout, string(bulk.Running), stderr)
}

func TestRecover_ShowsPhasesOnTerminal(t *testing.T) {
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

func TestRedrive_ShowsProgressOnTerminal(t *testing.T) {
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
