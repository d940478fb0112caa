package main

import (
	"context"
	"fmt"
)

// restate compares the one program with Restate, behind Debezium and called directly. All three have the same order
// transaction, PostgreSQL server, API, load generator and definition of latency.
func restate(ctx context.Context, b *bench) error {
	var ebb, behindDebezium, direct []measurement
	measure := func(figures *[]measurement, start starter) func() error {
		return func() (err error) {
			*figures, err = measureUnderLoad(ctx, b, b.current, start)
			return err
		}
	}
	err := b.takeTurns(
		measure(&behindDebezium, startRestateBehindDebezium),
		measure(&ebb, startOneProgram), // in the middle, so that it runs next to both others
		measure(&direct, startRestateCalledDirectly),
	)
	if err != nil {
		return err
	}
	b.recordFigures("Ebb ", ebb)
	b.recordFigures("Restate behind Debezium ", behindDebezium)
	b.recordFigures("Restate called directly ", direct)
	b.recordRatios("Ebb / Restate called directly ", ebb, direct)

	const prefix = "Ebb / Restate behind Debezium "
	if b.apiLatency != defaultAPILatency { // the targets assume it
		b.recordRatios(prefix, ebb, behindDebezium)
		return nil
	}
	expect := func(name string, rel relation, limit float64) {
		b.expect(prefix+name, valueOf(ebb, name)/valueOf(behindDebezium, name), rel, limit)
	}
	for _, rate := range []int{ordinaryRate, busyRate} {
		expect(fmt.Sprintf("at %d orders/s: p50", rate), atMost, 0.7)
		expect(fmt.Sprintf("at %d orders/s: p99", rate), atMost, 1)
		expect(fmt.Sprintf("at %d orders/s: CPU per order", rate), atMost, 1)
	}
	expect("at full load: orders/s", atLeast, 1.2)
	return nil
}
