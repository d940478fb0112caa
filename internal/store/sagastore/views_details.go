package sagastore

import "time"

// StepDetails holds a step's request and attempts.
type StepDetails struct {
	// MaxAttempts is the attempt limit of the step's destination version, or 0 if unknown.
	MaxAttempts int `json:"maxAttempts,omitempty"`
	// Request is the step's request, or nil before the first attempt.
	Request  *RequestView  `json:"request,omitempty"`
	Attempts []AttemptView `json:"attempts"`
}

// RequestView is a masked copy of the request that every attempt of a step sends.
type RequestView struct {
	Method string `json:"method,omitempty"`
	// URL is the path and query. The base URL comes from the latest destination file.
	URL     string            `json:"url,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	// Body has only the IDs of the original call if the request is a Go handler's Undo.
	Body string `json:"body,omitempty"`
}

// AttemptView describes one attempt of a step.
type AttemptView struct {
	// Epoch identifies the attempt's claim. Attempt is the number of attempts counted toward the
	// limit when it finished.
	Epoch   int64  `json:"epoch"`
	Attempt int    `json:"attempt"`
	Outcome string `json:"outcome"`          // SUCCEEDED, REJECTED, RETRY, UNKNOWN …
	Status  int    `json:"status,omitempty"` // HTTP status, or 0 if no response
	Sent    bool   `json:"sent"`             // bytes may have been sent
	// Fenced reports whether the result arrived too late to be applied.
	Fenced  bool `json:"fenced,omitempty"`
	Settled bool `json:"settled,omitempty"` // this attempt resolved the step
	// Delivered marks a result that was delivered by callback. If Fenced is set, it is a conflict.
	Delivered bool   `json:"delivered,omitempty"`
	Queried   bool   `json:"queried,omitempty"` // a poll, lookup or abort
	Error     string `json:"error,omitempty"`
	// Response is the response body, masked and truncated. It is omitted for older attempts of a step
	// that has many.
	Response  string    `json:"response,omitempty"`
	Worker    string    `json:"worker"`
	StartedAt time.Time `json:"startedAt"`
	// Micros is the duration in microseconds.
	Micros int64 `json:"durationMicros"`
}

// Conflict reports whether the attempt is a delivered result that contradicts the step's result.
func (a AttemptView) Conflict() bool { return a.Delivered && a.Fenced }
