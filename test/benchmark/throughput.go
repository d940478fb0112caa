package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// steadyRate is the ordinary load, in orders per second. At full load, latency would only reflect the
// number of orders in flight.
const steadyRate = 100

// embedded compares `ebb up` with the plain pool, and with the baseline binary if there is one. Machine
// speed varies over time, so only the ratios within a round are comparable.
func embedded(ctx context.Context, b *bench) error {
	ebb, err := measureVersions(ctx, b, func(ctx context.Context, binary string) (speed, error) {
		return measureEmbedded(ctx, b, binary, startSample)
	})
	if err != nil {
		return err
	}
	if err := measureBacklog(ctx, b); err != nil {
		return err
	}
	pool, err := measureEmbedded(ctx, b, "", startPool)
	if err != nil {
		return fmt.Errorf("plain pool: %w", err)
	}
	b.recordSpeed("plain pool", pool)
	b.recordRatios("Ebb / plain pool", ebb, pool)
	return nil
}

// speed holds a program's measurements at the steady rate and at full load.
type speed struct{ steady, full window }

// measureVersions records the speed of Ebb and then of the baseline, if any. It returns that of Ebb.
func measureVersions(ctx context.Context, b *bench, measure func(ctx context.Context, binary string) (speed, error)) (speed, error) {
	ebb, err := measure(ctx, b.ebb)
	if err != nil {
		return speed{}, err
	}
	b.recordSpeed("Ebb", ebb)
	if b.baseline == "" {
		return ebb, nil
	}
	baseline, err := measure(ctx, b.baseline)
	if err != nil {
		return speed{}, fmt.Errorf("baseline: %w", err)
	}
	b.recordSpeed("baseline", baseline)
	b.recordRatios("Ebb / baseline", ebb, baseline)
	return ebb, nil
}

func measureEmbedded(ctx context.Context, b *bench, binary string, start starter) (s speed, err error) {
	length := scaled(b, 8*time.Second, time.Second)
	err = b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
		h.ebb = binary
		return runProgram(ctx, h, start, func(p program) error {
			s.steady, err = observe(ctx, h, p, steadyRate, length)
			if err != nil {
				return err
			}
			s.full, err = observe(ctx, h, p, fullLoad, length)
			return err
		})
	})
	return s, err
}

// measureBacklog measures Ebb without the transactions that create the orders. They commit while Ebb is
// suspended. The order service still applies the outcomes.
func measureBacklog(ctx context.Context, b *bench) error {
	orders := scaled(b, 5000, 200)
	return b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
		return runProgram(ctx, h, startSample, func(p program) error {
			s := p.(*sample)
			if err := s.order(ctx, customer(1)); err != nil { // waits until the consumers have joined
				return err
			}
			if err := createBacklog(ctx, s, h.pids[0], orders); err != nil {
				return err
			}
			started := time.Now()
			before := h.cpu(ctx)
			for range orders {
				if err := s.awaitFinished(ctx); err != nil {
					return err
				}
			}
			b.recordFull("Ebb, orders already committed",
				window{orders: float64(orders), seconds: time.Since(started).Seconds(), cpu: h.cpu(ctx).since(before)})
			return nil
		})
	})
}

// createBacklog creates orders while the process is suspended.
func createBacklog(ctx context.Context, s *sample, pid, orders int) error {
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		return err
	}
	defer func() { _ = syscall.Kill(pid, syscall.SIGCONT) }()
	var writers errgroup.Group
	writers.SetLimit(32)
	for n := range int64(orders) {
		writers.Go(func() error { return s.create(ctx, customer(n+1)) })
	}
	return writers.Wait()
}

func (b *bench) recordSpeed(name string, s speed) {
	b.recordSteady(name, s.steady)
	b.recordFull(name, s.full)
}

func (b *bench) recordSteady(name string, w window) {
	name = fmt.Sprintf("%s at %d orders/s: ", name, steadyRate)
	b.record(name+"p50, ms", w.p50)
	b.record(name+"p99, ms", w.p99)
	b.record(name+"write transactions per order", w.writes.transactions/w.orders)
	b.record(name+"offset rows per order", w.writes.offsetRows/w.orders)
	b.recordCPU(name, w)
}

func (b *bench) recordFull(name string, w window) {
	name += " at full load: "
	b.record(name+"orders/s", w.rate())
	b.recordCPU(name, w)
}

// recordCPU records the CPU per order in total and in each part of the system that used any.
func (b *bench) recordCPU(prefix string, w window) {
	b.record(prefix+"CPU per order, ms", w.cpuPerOrder())
	part := func(name string, seconds float64) {
		b.record(prefix+"CPU per order in "+name+", ms", w.perOrder(seconds))
	}
	for _, service := range slices.Sorted(maps.Keys(w.cpu.containers)) {
		part(service, w.cpu.containers[service])
	}
	if w.cpu.postgres > 0 {
		part("PostgreSQL", w.cpu.postgres)
	}
	if w.cpu.ebb > 0 {
		part("Ebb and its broker", w.cpu.ebb)
	}
	part("the API and load generator", w.cpu.rest)
}

func (b *bench) recordRatios(name string, s, other speed) {
	steady := fmt.Sprintf("%s at %d orders/s: ", name, steadyRate)
	b.record(steady+"p50", s.steady.p50/other.steady.p50)
	b.record(steady+"CPU per order", s.steady.cpuPerOrder()/other.steady.cpuPerOrder())
	b.record(name+" at full load: orders/s", s.full.rate()/other.full.rate())
	b.record(name+" at full load: CPU per order", s.full.cpuPerOrder()/other.full.cpuPerOrder())
}
