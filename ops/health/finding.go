package health

import (
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
)

// Package inspect declares what a check reports, because it finds the problems of aggregates itself.
type (
	// Finding is a problem, with the action that solves it.
	Finding = inspect.Finding
	// Code identifies a kind of problem.
	Code = inspect.Code
	// Severity tells how urgent a finding is.
	Severity = inspect.Severity
	// Group tells what a finding asks of an operator.
	Group = inspect.Group
	// Fix is the action that solves a problem.
	Fix = suggest.Fix
)

// Severities and groups.
const (
	Error   = inspect.Error
	Warning = inspect.Warning

	NeedsAction = inspect.NeedsAction
	Retrying    = inspect.Retrying
	Paused      = inspect.Paused
	Warnings    = inspect.Warnings
)
