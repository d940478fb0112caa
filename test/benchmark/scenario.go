package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// scenario is a named workload. Its run function measures one round.
type scenario struct {
	name, summary string
	run           func(context.Context, *bench) error
}

// defaultScenarios run if none is named.
var defaultScenarios = []string{"restate", "compose", "embedded"}

// pairedScenarios can compare Ebb with a baseline.
var pairedScenarios = []string{"compose", "one-program", "embedded", "sample-storage"}

var scenarios = []scenario{
	{"hot-aggregate", "100 orders behind an aggregate whose calls are slow or throttled", hotAggregate},
	{"long-queue", "rows loaded per event, with 2,000 events for one aggregate or 10,000 behind a parked one", longQueue},
	{"lifecycle", "CPU and rows per event with and without a pivot and dependencies between events", lifecycle},
	{"pending", "13,000 orders that are accepted with 202 and polled an hour later", pending},
	{"outage", "a destination that is down for 15 minutes with 50,000 orders waiting", outage},
	{"sleeping", "new orders, status and the console beside a million sleeping steps, and when all fall due at once", sleeping},
	{"idle", "statements and CPU with 200 destination files and no events", idle},
	{"large-source", "CPU of the audit, and time and memory to add and recover a source with 10 million rows", largeSource},
	{"catch-up", "memory while 20 destinations catch up on 5,000 events of 20 KB", catchUp},
	{"replicas", "CPU per order and database sessions with one and four consumer processes", replicas},
	{"snapshot", "pages read per order during 31,000 orders, with and without an open snapshot", snapshot},
	{"storage", "bytes per order by table, with small bodies and with bodies of 1 to 20 KB", storage},
	{"sample-storage", "bytes per order of the sample by table, and journal bytes per replayed order", sampleStorage},
	{"bystanders", "CPU and offset rows per order with 200 destinations that do not subscribe to the event", bystanders},
	{"embedded", "latency, CPU and throughput of `ebb up`, compared with a plain worker pool (default)", embedded},
	{"compose", "latency, CPU per container and throughput of the Compose stack; needs Docker on Linux (default)", compose},
	{"compose-relay", "the same without Debezium", composeRelay},
	{"compose-all", "the same with `ebb run all`, taking turns with the Compose stack", composeAll},
	{"one-program", "the same under load, with the sample's handler inside a program that runs Ebb", oneProgram},
	{"restate", "that program, taking turns with Restate behind Debezium and called directly; needs npm (default)", restate},
	{"compose-million", "the Compose stack with a million finished orders; needs 15 GB of disk", composeMillion},
}

// selectScenarios returns the named scenarios, or the defaults if there are no names.
func selectScenarios(names []string) (selected []scenario, err error) {
	if len(names) == 0 {
		names = defaultScenarios
	}
	var known []string
	for _, s := range scenarios {
		known = append(known, s.name)
	}
	for _, name := range names {
		switch i := slices.Index(known, name); {
		case i >= 0:
			selected = append(selected, scenarios[i])
		case name == "all":
			selected = append(selected, scenarios...)
		case strings.HasPrefix(name, "-"):
			return nil, fmt.Errorf("flag %s must come before the scenario names", name)
		default:
			return nil, fmt.Errorf("unknown scenario %q; choose all, or any of %s", name, strings.Join(known, ", "))
		}
	}
	return selected, nil
}

// bench gives a scenario the options and collects its figures.
type bench struct {
	options
	*result
	round int // from 0
}

// scaled returns the full or the scaled-down value of a parameter.
func scaled[T any](b *bench, full, quick T) T {
	if b.quick {
		return quick
	}
	return full
}
