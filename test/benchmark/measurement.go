package main

import (
	"fmt"
	"maps"
	"slices"
)

// measurement is the value of a figure in one run of a program.
type measurement struct {
	name  string
	unit  string // empty for a count or a ratio
	value float64
	// detail is set if the figure is not compared between programs.
	detail bool
}

const (
	relativeCPUName = "CPU relative to the API and load generator"
	idleCPUName     = "when idle: CPU"
)

// valueOf returns the value of the figure with a name, which must exist.
func valueOf(figures []measurement, name string) float64 {
	return figures[slices.IndexFunc(figures, func(m measurement) bool { return m.name == name })].value
}

// pacedFigures returns the figures of a window in which rate orders were created per second.
func (w window) pacedFigures(rate int) []measurement {
	prefix := fmt.Sprintf("at %d orders/s: ", rate)
	figures := []measurement{
		{name: prefix + "p50", unit: "ms", value: w.p50},
		{name: prefix + "p99", unit: "ms", value: w.p99},
		{name: prefix + "p50 from the commit to the first call", unit: "ms", value: w.firstCall},
		{name: prefix + "write transactions per order", value: w.writes.transactions / w.orders, detail: true},
		{name: prefix + "offset rows per order", value: w.writes.offsetRows / w.orders, detail: true},
	}
	return append(figures, w.cpuFigures(prefix)...)
}

func (w window) fullLoadFigures() []measurement {
	const prefix = "at full load: "
	return append([]measurement{{name: prefix + "orders/s", value: w.rate()}}, w.cpuFigures(prefix)...)
}

// cpuFigures returns the CPU per order in total and in each part of the system.
func (w window) cpuFigures(prefix string) []measurement {
	figures := []measurement{
		{name: prefix + "CPU per order", unit: "ms", value: w.cpuPerOrder()},
		{name: prefix + relativeCPUName, value: w.relativeCPU()},
	}
	return append(figures, w.cpu.partFigures(prefix+"CPU per order", "ms", 1000/w.orders)...)
}

// idleFigures returns the CPU of a window without orders, in total and in each part of the system.
func (w window) idleFigures() []measurement {
	const unit = "% of a core"
	percent := 100 / w.seconds
	total := measurement{name: idleCPUName, unit: unit, value: percent * (w.cpu.total() - w.cpu.rest)}
	return append([]measurement{total}, w.cpu.partFigures(idleCPUName, unit, percent)...)
}

// partFigures returns the seconds of each part of the system that used any, multiplied by factor.
func (c cpu) partFigures(name, unit string, factor float64) (figures []measurement) {
	parts := map[string]float64{"PostgreSQL": c.postgres, "Ebb and its broker": c.ebb, "the API and load generator": c.rest}
	maps.Copy(parts, c.containers)
	for _, part := range slices.Sorted(maps.Keys(parts)) {
		if parts[part] > 0 {
			figures = append(figures, measurement{name: name + " in " + part, unit: unit, value: factor * parts[part], detail: true})
		}
	}
	return figures
}

func (b *bench) recordFigures(prefix string, figures []measurement) {
	for _, m := range figures {
		name := prefix + m.name
		if m.unit != "" {
			name += ", " + m.unit
		}
		b.record(name, m.value)
	}
}

// recordRatios records the ratio of each figure to the one in others with the same name, if there is one.
func (b *bench) recordRatios(prefix string, figures, others []measurement) {
	for _, m := range figures {
		i := slices.IndexFunc(others, func(other measurement) bool { return other.name == m.name })
		if i >= 0 && !m.detail {
			b.record(prefix+m.name, m.value/others[i].value)
		}
	}
}
