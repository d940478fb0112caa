package connector

import (
	"fmt"
	"strings"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

// UnreachableError indicates that no worker responded at the URL.
type UnreachableError struct {
	URL string
	Err error
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("Kafka Connect at %s is unreachable: %v", e.URL, e.Err)
}

func (e *UnreachableError) Unwrap() error { return e.Err }

// APIError is an unsuccessful response from Kafka Connect.
type APIError struct {
	Op      string // method and path
	Status  int
	Message string
}

func (e *APIError) Error() string {
	return fmt.Sprintf("Kafka Connect returned %d for %s: %s", e.Status, e.Op, e.Message)
}

// NotFoundError indicates that the named connector does not exist.
type NotFoundError struct{ Name string }

func (e *NotFoundError) Error() string {
	return fmt.Sprintf("Kafka Connect has no connector %s; run `ebb apply` to create it", e.Name)
}

// MissingPluginError indicates that the connector plugin is not installed on the worker.
type MissingPluginError struct{ URL, Class string }

func (e *MissingPluginError) Error() string {
	return fmt.Sprintf("the worker at %s has no plugin %s: use an image with Debezium's PostgreSQL connector, or add it to plugin.path",
		e.URL, e.Class)
}

// Problem is a validation error for a single option.
type Problem struct {
	Key     string `json:"key"`
	Message string `json:"message"`
}

// ValidationError indicates that the worker rejected the configuration. No changes were applied.
type ValidationError struct{ Problems []Problem }

func (e *ValidationError) Error() string {
	lines := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		lines[i] = fmt.Sprintf("\n  %s: %s", p.Key, p.Message)
	}
	return fmt.Sprintf("Kafka Connect reported %d validation errors; nothing was changed:%s", len(lines), strings.Join(lines, ""))
}

// FailedError indicates that the connector or one of its tasks has failed.
type FailedError struct {
	Name   string
	Source string
	Cause  string
}

func (e *FailedError) Error() string {
	return fmt.Sprintf("connector %s failed: %s; fix the cause, then run %s", e.Name, e.Cause, suggest.RestartConnector(e.Source).Code())
}
