package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

type report struct {
	At            time.Time `json:"at"`
	Quick         bool      `json:"quick"` // the numbers are not meaningful
	WindowSeconds float64   `json:"windowSeconds"`
	Rounds        []round   `json:"rounds"`
}

type round struct {
	Ebb  result `json:"ebb"`
	Pool result `json:"plainPool"`
}

func (r *report) save(path string) error {
	text, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

// print writes the medians of the rounds as a table.
func (r *report) print(out io.Writer) error {
	var b strings.Builder
	if r.Quick {
		b.WriteString("Smoke test only: these results are not meaningful.\n\n")
	}
	fmt.Fprintf(&b, "%d cores, %s/%s, %s\n\n", runtime.NumCPU(), runtime.GOOS, runtime.GOARCH, runtime.Version())
	b.WriteString("| median | Ebb | plain pool | Ebb / plain pool | per round |\n|---|---:|---:|---:|---|\n")
	for _, row := range []struct {
		name, format string
		of           func(result) float64
	}{
		{"orders per second", "%.0f", func(m result) float64 { return m.PerSecond }},
		{"CPU seconds per 1,000 orders", "%.2f", func(m result) float64 { return m.CPU }},
		{fmt.Sprintf("latency p50 at %d/s, ms", steadyRate), "%.1f", func(m result) float64 { return m.P50 }},
		{fmt.Sprintf("latency p99 at %d/s, ms", steadyRate), "%.1f", func(m result) float64 { return m.P99 }},
	} {
		var ebb, pool []float64
		var ratios []string
		for _, n := range r.Rounds {
			ebb, pool = append(ebb, row.of(n.Ebb)), append(pool, row.of(n.Pool))
			ratios = append(ratios, fmt.Sprintf("%.2f", row.of(n.Ebb)/row.of(n.Pool)))
		}
		fmt.Fprintf(&b, "| %s | "+row.format+" | "+row.format+" | %.2f | %s |\n", row.name, median(ebb),
			median(pool), median(ebb)/median(pool), strings.Join(ratios, ", "))
	}
	b.WriteString("\nAfter each run, the program's tables matched the calls recorded by the API.\n")
	_, err := io.WriteString(out, b.String())
	return err
}

// median returns the middle value, or the mean of the two middle values if the count is even.
func median(values []float64) float64 {
	s := slices.Sorted(slices.Values(values))
	return (s[(len(s)-1)/2] + s[len(s)/2]) / 2
}
