// Package destinations decides which versions of destination files to register, and keeps each
// process in sync with the registered ones.
//
//	files ── NewPlan ──▶ versions in PostgreSQL ── Runner ──▶ one function per destination
//
// Package apply registers what a [Plan] proposes. Consumers and the compensator read no files:
// a [Runner] starts, restarts and stops their work for the latest version of each destination.
package destinations
