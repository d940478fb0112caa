package main

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// This file holds the scenarios that measure the use of resources. They only report their figures.

// idle measures `ebb up` after every destination has delivered one event.
func idle(ctx context.Context, b *bench) error {
	files := scaled(b, 200, 20)
	length := scaled(b, 30*time.Second, time.Second)
	return b.withShop(ctx, shopConfig{subscribers: files}, func(ctx context.Context, s shop) error {
		if err := s.writeOrders(ctx, 1, padding{}); err != nil {
			return err
		}
		if err := s.settle(ctx, files); err != nil {
			return err
		}
		sleep.For(ctx, length/2)
		started := time.Now()
		cpu := s.cpu(ctx)
		statements := s.statements(ctx)
		sleep.For(ctx, length)
		seconds := time.Since(started).Seconds()
		cpu = s.cpu(ctx).since(cpu)
		statements = s.statements(ctx).since(statements)
		b.expect("statements/s", statements.calls/seconds, under, 60)
		b.expect("CPU, % of a core", 100*(cpu.ebb+cpu.postgres)/seconds, under, 10)
		b.record("CPU in Ebb and its broker, % of a core", 100*cpu.ebb/seconds)
		b.record("CPU in PostgreSQL, % of a core", 100*cpu.postgres/seconds)
		return s.settle(ctx, files)
	})
}

// catchUp measures one consumer process that starts when the events are already in Kafka.
func catchUp(ctx context.Context, b *bench) error {
	const destinations = 20
	events := scaled(b, 5000, 100)
	for _, subscribers := range []int{destinations, 1} {
		cfg := shopConfig{subscribers: subscribers, bystanders: destinations - subscribers, split: true}
		err := b.withShop(ctx, cfg, func(ctx context.Context, s shop) error {
			if err := s.writeOrders(ctx, events, padding{20, 20}); err != nil {
				return err
			}
			if err := s.awaitPublished(ctx); err != nil {
				return err
			}
			before := s.cpu(ctx)
			pid, err := s.start(ctx, "run", "consumer", "--ops", "127.0.0.1:0")
			if err != nil {
				return err
			}
			if err := s.settle(ctx, events*subscribers); err != nil {
				return err
			}
			if err := s.awaitConsumed(ctx, events*destinations); err != nil {
				return err
			}
			name := fmt.Sprintf("%d of %d subscribed: ", subscribers, destinations)
			b.expect(name+"peak memory of the consumer, MB", peakMemory(pid)/1e6, under, 300)
			b.record(name+"CPU in Ebb and its broker, s", s.cpu(ctx).since(before).ebb)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// replicas runs the sample at a fixed rate, with one process per service.
func replicas(ctx context.Context, b *bench) error {
	const rate = 200
	perOrder := map[int]float64{}
	for _, n := range []int{1, 4} {
		err := b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
			return runProgram(ctx, h, splitSample(n), func(p program) error {
				w, err := observe(ctx, h, p, rate, scaled(b, 24*time.Second, time.Second))
				if err != nil {
					return err
				}
				perOrder[n] = w.perOrder(w.cpu.ebb + w.cpu.postgres)
				name := fmt.Sprintf("%d× consumer: ", n)
				b.record(name+"orders/s", w.rate())
				b.record(name+"CPU per order in Ebb and its broker, ms", w.perOrder(w.cpu.ebb))
				b.record(name+"CPU per order in PostgreSQL, ms", w.perOrder(w.cpu.postgres))
				// Pools keep their idle sessions, so this is the peak.
				sessions := h.count(ctx, "pg_stat_activity WHERE client_port IS NOT NULL AND application_name <> $1", sessionName)
				b.record(name+"sessions of all services", float64(sessions))
				return nil
			})
		})
		if err != nil {
			return err
		}
	}
	b.expect("4× / 1× consumer: CPU per order", perOrder[4]/perOrder[1], atMost, 1.4)
	return nil
}

const bystanderFile = `destination: %s
aggregate: order
on: OrderStatusUpdated
on_rejected: compensate
base_url: "${env:NOTIFICATIONS_URL}"
request: { url: /unused }
result: [{ succeeded: status == 200 }]
undo: none
`

// bystanders runs the sample at a fixed rate, with and without destinations that subscribe only to a
// type that is never published.
func bystanders(ctx context.Context, b *bench) error {
	var cpu, offsetRows []float64
	for _, n := range []int{0, scaled(b, 200, 10)} {
		w, err := measureBystanders(ctx, b, n)
		if err != nil {
			return err
		}
		cpu = append(cpu, w.cpuPerOrder())
		offsetRows = append(offsetRows, w.writes.offsetRows/w.orders)
		b.recordFigures(fmt.Sprint(n, " bystanders "), w.pacedFigures(busyRate))
	}
	b.expect("with / without: CPU per order", cpu[1]/cpu[0], atMost, 1.3)
	b.record("with / without: offset rows per order", offsetRows[1]/offsetRows[0])
	return nil
}

func measureBystanders(ctx context.Context, b *bench, n int) (w window, err error) {
	err = b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
		if err := h.copyFiles("consumers/*.yaml"); err != nil {
			return err
		}
		for i := range n {
			name := fmt.Sprint("bystander", i)
			if err := h.writeFile("consumers/"+name+".yaml", fmt.Appendf(nil, bystanderFile, name)); err != nil {
				return err
			}
		}
		return runProgram(ctx, h, startSample, func(p program) error {
			w, err = observe(ctx, h, p, busyRate, scaled(b, 30*time.Second, time.Second))
			return err
		})
	})
	return w, err
}

// snapshot runs the sample at a fixed rate, with and without a transaction like that of pg_dump,
// which keeps PostgreSQL from removing dead rows.
func snapshot(ctx context.Context, b *bench) error {
	without, err := measurePages(ctx, b, false)
	if err != nil {
		return err
	}
	with, err := measurePages(ctx, b, true)
	if err != nil {
		return err
	}
	b.record("no snapshot: pages per order", without.overall)
	b.record("no snapshot: pages per order in the last fifth", without.late)
	b.record("open snapshot: pages per order", with.overall)
	b.record("open snapshot: pages per order in the last fifth", with.late)
	b.expect("open / no snapshot: pages per order", with.overall/without.overall, atMost, 3)
	b.record("open / no snapshot: pages per order in the last fifth", with.late/without.late)
	return nil
}

// pages holds the number of pages read per order, in a whole run and in its last fifth.
type pages struct{ overall, late float64 }

func measurePages(ctx context.Context, b *bench, openSnapshot bool) (got pages, err error) {
	const rate = 300
	orders := scaled(b, 31_000, 500)
	err = b.withHost(ctx, withStatistics, func(ctx context.Context, h *host) error {
		return runProgram(ctx, h, startSample, func(p program) error {
			if openSnapshot {
				if err := h.holdSnapshot(ctx); err != nil {
					return err
				}
			}
			// run creates n orders and returns the number of pages read per order.
			run := func(n int) (float64, error) {
				before := h.statements(ctx)
				l := startLoad(ctx, h, p, rate)
				err := l.await(ctx, n)
				l.stop()
				return h.statements(ctx).since(before).pages / float64(l.finished.Load()), err
			}
			early, err := run(orders * 4 / 5)
			if err != nil {
				return err
			}
			late, err := run(orders / 5)
			got = pages{overall: (4*early + late) / 5, late: late}
			return err
		})
	})
	return got, err
}

// holdSnapshot opens a snapshot that lasts until the run finishes.
func (h *host) holdSnapshot(ctx context.Context) error {
	tx, err := h.db.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	if err != nil {
		return err
	}
	h.cleanup(func() { _ = tx.Rollback(context.WithoutCancel(ctx)) })
	_, err = tx.Exec(ctx, "SET LOCAL idle_in_transaction_session_timeout = 0; SELECT 1")
	return err
}
