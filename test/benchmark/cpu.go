package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// cpuSeconds returns the user and system time of this process and its descendants (PostgreSQL, Ebb
// and the API). It returns 0 on systems without /proc.
func cpuSeconds() float64 {
	type process struct {
		pid   string
		ticks int
	}
	children := map[string][]process{}
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // the process has exited
		}
		parent, ticks := parseStat(text)
		children[parent] = append(children[parent], process{filepath.Base(filepath.Dir(path)), ticks})
	}
	var total func(parent string) int
	total = func(parent string) (sum int) {
		for _, p := range children[parent] {
			sum += p.ticks + total(p.pid)
		}
		return sum
	}
	own, _ := os.ReadFile("/proc/self/stat")
	_, ticks := parseStat(own)
	const ticksPerSecond = 100 // USER_HZ, the same on all Linux systems
	return float64(ticks+total(strconv.Itoa(os.Getpid()))) / ticksPerSecond
}

// parseStat returns a process's parent PID and its CPU time, including that of exited children.
func parseStat(text []byte) (parent string, ticks int) {
	// The second field is the parenthesized command name, which may contain spaces and parentheses.
	f := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(f) < 15 {
		return "", 0
	}
	for _, field := range f[11:15] { // utime, stime, cutime, cstime
		n, _ := strconv.Atoi(field)
		ticks += n
	}
	return f[1], ticks
}
