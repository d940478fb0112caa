package main

import (
	"context"
	"fmt"
	"time"
)

// steadyRate is the load at which latency is measured, in orders per second. At full load, latency
// would only reflect the number of orders in flight.
const steadyRate = 100

// throughput compares Ebb with the plain pool, and with the baseline binary if there is one. Machine
// speed varies over time, so only the ratios within a round are comparable.
func throughput(ctx context.Context, b *bench) error {
	ebb, err := measureSpeed(ctx, b, "Ebb", b.ebb, startSample)
	if err != nil {
		return err
	}
	if b.baseline != "" {
		baseline, err := measureSpeed(ctx, b, "baseline", b.baseline, startSample)
		if err != nil {
			return err
		}
		b.expect("Ebb / baseline: orders/s", ebb.rate/baseline.rate, atLeast, 1)
		b.record("Ebb / baseline: CPU per order", ebb.cpu/baseline.cpu)
		b.record("Ebb / baseline: p50", ebb.p50/baseline.p50)
	}
	pool, err := measureSpeed(ctx, b, "plain pool", "", startPool)
	if err != nil {
		return err
	}
	b.record("Ebb / plain pool: orders/s", ebb.rate/pool.rate)
	b.record("Ebb / plain pool: CPU per order", ebb.cpu/pool.cpu)
	b.expect("Ebb / plain pool: p50", ebb.p50/pool.p50, atMost, 2)
	return nil
}

// speed holds the figures that are compared between programs.
type speed struct{ rate, cpu, p50 float64 }

// measureSpeed runs a program at the steady rate and then at full load, and records its figures.
func measureSpeed(ctx context.Context, b *bench, name, binary string, start starter) (speed, error) {
	length := scaled(b, 8*time.Second, time.Second)
	var steady, full window
	err := b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
		h.ebb = binary
		return runProgram(ctx, h, start, func(p program) (err error) {
			steady, err = observe(ctx, h, p, steadyRate, length)
			if err != nil {
				return err
			}
			full, err = observe(ctx, h, p, fullLoad, length)
			return err
		})
	})
	if err != nil {
		return speed{}, fmt.Errorf("%s: %w", name, err)
	}
	s := speed{rate: full.orders / full.seconds, cpu: full.perOrder(full.cpu.total()), p50: steady.p50}
	b.record(name+": orders/s", s.rate)
	b.record(fmt.Sprintf("%s: p50 at %d orders/s, ms", name, steadyRate), steady.p50)
	b.record(fmt.Sprintf("%s: p99 at %d orders/s, ms", name, steadyRate), steady.p99)
	b.record(name+": CPU per order, ms", s.cpu)
	b.record(name+": CPU per order in PostgreSQL, ms", full.perOrder(full.cpu.postgres))
	if binary != "" {
		b.record(name+": CPU per order in Ebb and its broker, ms", full.perOrder(full.cpu.ebb))
	}
	b.record(name+": CPU per order in other processes, ms", full.perOrder(full.cpu.rest))
	return s, nil
}
