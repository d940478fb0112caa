package main

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/test/harness/child"
)

// largeTable creates an outbox with %d rows from the last month. Its primary key is random, so only the
// time column orders the rows. The indexes are built last, which is several times faster.
const largeTable = `CREATE TABLE public.outbox (
	id uuid NOT NULL DEFAULT gen_random_uuid(), aggregateid text NOT NULL, type text NOT NULL, payload json NOT NULL,
	created_at timestamptz NOT NULL DEFAULT clock_timestamp());
INSERT INTO public.outbox SELECT md5(i::text)::uuid, 'old-' || i, 'Created', '{"number":1}', now() - interval '30 days' * (1 - i / %[1]d.0)
FROM (SELECT generate_series(1, %[1]d)) AS series (i);
SET LOCAL maintenance_work_mem = '512MB';
ALTER TABLE public.outbox ADD PRIMARY KEY (id);
CREATE INDEX ON public.outbox (created_at)`

// largeSource adds a source whose table already has many rows, measures its idle audit, and recovers it
// from the loss of its slot, after which the service writes a thousand more.
func largeSource(ctx context.Context, b *bench) error {
	const orders = 100
	missed := scaled(b, 1000, 10)
	return b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
		s := shop{host: h, api: newReceiver(h.fail)}
		if err := s.addLargeSource(ctx, b); err != nil {
			return err
		}
		for _, service := range []string{"relay", "consumer"} {
			if _, err := s.start(ctx, "run", service, "--ops", "127.0.0.1:0"); err != nil {
				return err
			}
		}
		if err := s.writeOrders(ctx, orders, padding{}); err != nil {
			return err
		}
		if err := s.settle(ctx, orders); err != nil {
			return err
		}
		if err := s.measureAudit(ctx, b); err != nil {
			return err
		}
		if err := s.dropSourceSlot(ctx); err != nil {
			return err
		}
		if err := s.writeQueue(ctx, missed); err != nil {
			return err
		}
		took, err := s.measureCommand(ctx, b, "recovering the source", "recover", "--source", "purchase")
		if err != nil {
			return err
		}
		b.expect("recovering the source: time, s", took.Seconds(), under, 60)
		return s.settle(ctx, orders+missed)
	})
}

// addLargeSource fills the table, starts the infrastructure and measures `ebb apply`.
func (s shop) addLargeSource(ctx context.Context, b *bench) error {
	server := httptest.NewServer(s.api)
	s.cleanup(server.Close)
	if _, err := s.db.Exec(ctx, fmt.Sprintf(largeTable, scaled(b, 10_000_000, 20_000))); err != nil {
		return err
	}
	if _, err := s.launch(ctx, "--infra"); err != nil {
		return err
	}
	if err := (shopConfig{subscribers: 1}).writeFiles(s.host, server.URL); err != nil {
		return err
	}
	timed := shopSource + "fields: { time: created_at }\n"
	if err := os.WriteFile(filepath.Join(s.dir, "sources", "purchase.yaml"), []byte(timed), 0o644); err != nil {
		return err
	}
	took, err := s.measureCommand(ctx, b, "adding the source", "apply")
	if err != nil {
		return err
	}
	b.record("adding the source: time, s", took.Seconds())
	return nil
}

// measureCommand runs an ebb command to completion, records its peak memory, and returns its duration.
func (h *host) measureCommand(ctx context.Context, b *bench, name string, args ...string) (time.Duration, error) {
	cmd := h.command(ctx, args...)
	started := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("ebb %s: %w\n%s", args[0], err, out)
	}
	peak := float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)
	if runtime.GOOS != "darwin" { // elsewhere the unit is kibibytes
		peak *= 1024
	}
	b.expect(name+": peak memory, MB", peak/1e6, under, 300)
	return time.Since(started), nil
}

// measureAudit records the CPU of the idle audit. That is the difference between two monitors, one of
// which audits only when it starts. It covers the source and Ebb's own outbox.
func (s shop) measureAudit(ctx context.Context, b *bench) error {
	if err := s.vacuumAndCheckpoint(ctx); err != nil {
		return err
	}
	length := scaled(b, 2*time.Minute, time.Second)
	without, err := s.idleCPU(ctx, length, "--audit-interval", "24h")
	if err != nil {
		return err
	}
	with, err := s.idleCPU(ctx, length)
	if err != nil {
		return err
	}
	b.expect("idle audit: CPU in Ebb, its broker and PostgreSQL, % of a core", with-without, under, 2)
	b.record("idle monitor, relay, consumer, broker and PostgreSQL: CPU, % of a core", with)
	return nil
}

// idleCPU runs a monitor until it has audited the source and for a further length of time. It returns the
// CPU that Ebb and PostgreSQL used during the latter, in percent of a core.
func (s shop) idleCPU(ctx context.Context, length time.Duration, flags ...string) (float64, error) {
	launched := time.Now()
	monitor, err := child.Start(s.command(ctx, append([]string{"run", "monitor", "--ops", "127.0.0.1:0"}, flags...)...), s.dir)
	if err != nil {
		return 0, fmt.Errorf("start the monitor: %w", err)
	}
	defer monitor.Stop(gracePeriod)
	s.pids = append(s.pids, monitor.Cmd.Process.Pid)
	err = until(ctx, "audited sources", func() bool { return s.count(ctx, "ebb.audits WHERE source <> '' AND through > $1", launched) > 0 })
	if err != nil {
		return 0, err
	}
	sleep.For(ctx, length/8) // for the monitor's other tasks at startup
	started := time.Now()
	before := s.cpu(ctx)
	sleep.For(ctx, length)
	used := s.cpu(ctx).since(before)
	if n := s.count(ctx, "ebb.gaps"); n > 0 {
		return 0, fmt.Errorf("the monitor recorded %d gaps, although nothing was lost", n)
	}
	return 100 * (used.ebb + used.postgres) / time.Since(started).Seconds(), nil
}

// dropSourceSlot drops the source's slot from under the relay.
func (s shop) dropSourceSlot(ctx context.Context) error {
	const slot = " FROM pg_replication_slots WHERE slot_name LIKE '%purchase'"
	return until(ctx, "dropped slots", func() bool {
		_, _ = s.db.Exec(ctx, "SELECT pg_terminate_backend(active_pid, 5000)"+slot)
		_, err := s.db.Exec(ctx, "SELECT pg_drop_replication_slot(slot_name)"+slot) // fails if the relay has reconnected
		return err == nil
	})
}
