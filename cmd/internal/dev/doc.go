// Package dev holds what `ebb up` adds to Ebb's services for development: the file watcher, the simulator, the
// sample's files and Go handler, and the profiler.
package dev
