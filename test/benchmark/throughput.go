package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// Rates at which latency is measured, in orders per second. At full load, it would only reflect the number of orders in flight.
const (
	ordinaryRate = 20
	busyRate     = 100 // nearly saturates the Compose stack on two cores
)

// embedded compares `ebb up` with the plain pool, and with the baseline if there is one.
func embedded(ctx context.Context, b *bench) error {
	ebb, err := measureVersions(ctx, b, func(ctx context.Context, v version) ([]measurement, error) {
		return measureEmbedded(ctx, b, v, startSample)
	})
	if err != nil {
		return err
	}
	if err := measureBacklog(ctx, b); err != nil {
		return err
	}
	pool, err := measureEmbedded(ctx, b, version{}, startPool)
	if err != nil {
		return fmt.Errorf("plain pool: %w", err)
	}
	pool = slices.DeleteFunc(pool, func(m measurement) bool { return strings.HasSuffix(m.name, relativeCPUName) }) // it runs in the generator
	b.recordFigures("plain pool ", pool)
	b.recordRatios("Ebb / plain pool ", ebb, pool)
	return nil
}

// measureVersions records the figures of Ebb and those of the baseline, if any. It returns those of Ebb.
//
// The machine's speed varies over time, so only the ratios within a round are comparable, and the versions take turns at
// going first.
func measureVersions(ctx context.Context, b *bench, measure func(context.Context, version) ([]measurement, error)) ([]measurement, error) {
	var ebb, baseline []measurement
	runs := []func() error{func() (err error) {
		ebb, err = measure(ctx, b.current)
		return err
	}}
	if b.baseline != nil {
		runs = append(runs, func() (err error) {
			baseline, err = measure(ctx, *b.baseline)
			if err != nil {
				return fmt.Errorf("baseline: %w", err)
			}
			return nil
		})
	}
	if err := b.takeTurns(runs...); err != nil {
		return nil, err
	}
	b.recordFigures("Ebb ", ebb)
	b.recordFigures("baseline ", baseline)
	b.recordRatios("Ebb / baseline ", ebb, baseline)
	return ebb, nil
}

// takeTurns calls each of runs. It reverses their order in every other round, so that a drift in the machine's speed favors none.
func (b *bench) takeTurns(runs ...func() error) error {
	if b.round%2 == 1 {
		slices.Reverse(runs)
	}
	for _, run := range runs {
		if err := run(); err != nil {
			return err
		}
	}
	return nil
}

func measureEmbedded(ctx context.Context, b *bench, v version, start starter) (figures []measurement, err error) {
	length := scaled(b, 8*time.Second, time.Second)
	err = b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
		h.ebb = v
		return runProgram(ctx, h, start, func(p program) error {
			busy, err := observe(ctx, h, p, busyRate, length)
			if err != nil {
				return err
			}
			ordinary, err := observe(ctx, h, p, ordinaryRate, 2*length)
			if err != nil {
				return err
			}
			full, err := observe(ctx, h, p, fullLoad, length)
			if err != nil {
				return err
			}
			figures = slices.Concat(ordinary.pacedFigures(ordinaryRate), busy.pacedFigures(busyRate), full.fullLoadFigures())
			return nil
		})
	})
	return figures, err
}

// measureBacklog measures Ebb without the transactions that create the orders. They commit while Ebb is
// suspended. The order service still applies the outcomes.
func measureBacklog(ctx context.Context, b *bench) error {
	orders := scaled(b, 5000, 200)
	return b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
		return runProgram(ctx, h, startSample, func(p program) error {
			s := p.(*sample)
			_, err := s.order(ctx, customer(1)) // waits until the consumers have joined
			if err != nil {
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
			w := window{orders: float64(orders), seconds: time.Since(started).Seconds(), cpu: h.cpu(ctx).since(before)}
			b.recordFigures("Ebb, orders already committed, ", w.fullLoadFigures())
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
		writers.Go(func() error {
			_, err := s.create(ctx, customer(n+1))
			return err
		})
	}
	return writers.Wait()
}
