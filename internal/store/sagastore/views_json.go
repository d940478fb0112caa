package sagastore

import (
	"time"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// SagaJSON is the output format of a SagaView. Make decisions from the view instead.
type SagaJSON struct {
	ID               string         `json:"sagaId"`
	EventType        string         `json:"eventType"`
	Source           string         `json:"source"`
	AggregateID      string         `json:"aggregateId"`
	Version          int64          `json:"version"`
	State            string         `json:"state"`
	Attention        string         `json:"attention,omitempty"`
	Reason           string         `json:"reason,omitempty"`
	Cause            string         `json:"rejectedBy,omitempty"`
	TimedOut         bool           `json:"timedOut,omitempty"`
	RemainingEffects []string       `json:"remainingEffects,omitempty"`
	GivenUp          []string       `json:"givenUp,omitempty"`
	Repeat           bool           `json:"repeat,omitempty"`
	UndoneChange     bool           `json:"undoneChange,omitempty"`
	CancelWaits      bool           `json:"cancelWaits,omitempty"`
	Kept             bool           `json:"kept,omitempty"`
	Waits            string         `json:"waits,omitempty"`
	Next             suggest.Inline `json:"next,omitzero"`
	CreatedAt        time.Time      `json:"createdAt"`
	UpdatedAt        time.Time      `json:"updatedAt"`
	Steps            []StepJSON     `json:"steps"`
}

// StepJSON is the output format of a StepView.
type StepJSON struct {
	Destination       string          `json:"destination"`
	Direction         string          `json:"direction"`
	State             string          `json:"state"`
	Key               string          `json:"key"`
	Pending           string          `json:"pending,omitempty"` // "polled" or "awaited"
	Deadline          *time.Time      `json:"overdueAt,omitempty"`
	Code              saga.ReasonCode `json:"code,omitempty"`
	Error             string          `json:"error,omitempty"`
	InDoubt           bool            `json:"inDoubt,omitempty"` // a pending step is reported as in doubt only once it is parked
	Attempt           int             `json:"attempt"`
	Seq               int64           `json:"seq,omitempty"` // of a do step only
	SpecVersion       int             `json:"specVersion"`
	Resolution        string          `json:"resolution,omitempty"`
	Reason            string          `json:"reason,omitempty"`
	DueAt             *time.Time      `json:"dueAt,omitempty"`
	NotBefore         *time.Time      `json:"notBefore,omitempty"`
	Outage            bool            `json:"outage,omitempty"`
	UpdatedAt         time.Time       `json:"updatedAt"`
	Conflict          string          `json:"conflict,omitempty"`
	Debt              bool            `json:"debt,omitempty"`
	GivenUp           bool            `json:"givenUp,omitempty"`
	EffectRemains     bool            `json:"effectRemains,omitempty"`
	CompletedManually bool            `json:"completedManually,omitempty"`
	UndoneByRedo      bool            `json:"undoneByRedo,omitempty"`
	SentAnyway        bool            `json:"sentAnyway,omitempty"`
	Waits             string          `json:"waits,omitempty"`
	Next              suggest.Inline  `json:"next,omitzero"`
	*StepDetails
}

// JSON returns the view in its output format.
func (v SagaView) JSON() SagaJSON {
	steps := make([]StepJSON, len(v.Steps))
	for i, t := range v.Steps {
		steps[i] = t.json()
	}
	return SagaJSON{
		ID: v.ID.String(), EventType: v.EventType, Source: v.Aggregate.Type, AggregateID: v.Aggregate.Key, Version: v.Version,
		State: v.ReportedState(), Attention: v.Attention, Reason: v.Reason, Cause: v.RejectedBy(), TimedOut: v.TimedOut,
		RemainingEffects: v.RemainingEffects(), GivenUp: v.GivenUp(), Repeat: v.Kind == saga.Repeat, UndoneChange: v.UndoneChange,
		CancelWaits: v.CancelWaits, Kept: v.Kept(), Waits: v.Waits, Next: v.Next,
		CreatedAt: v.CreatedAt, UpdatedAt: v.UpdatedAt, Steps: steps,
	}
}

func (t StepView) json() StepJSON {
	out := StepJSON{
		Destination: t.Dest, Direction: t.Dir.String(), State: t.State.String(), Key: t.Key, Deadline: t.Deadline,
		Code: t.Code, Error: t.Error, InDoubt: t.InDoubt() && (!t.Pending() || t.State == saga.Parked),
		Attempt: t.Attempt, SpecVersion: t.SpecVersion, Resolution: t.Resolution, Reason: t.Reason,
		DueAt: timeOrNil(t.Due), NotBefore: timeOrNil(t.NotBefore), Outage: t.Outage, UpdatedAt: t.UpdatedAt, Conflict: t.Conflict.String(),
		Debt: t.Debt, GivenUp: t.Lacking, EffectRemains: t.EffectRemains, CompletedManually: t.CompletedManually, UndoneByRedo: t.UndoneByRedo,
		SentAnyway: t.SentAnyway, Waits: t.Waits, Next: t.Next, StepDetails: t.StepDetails,
	}
	if t.Pending() {
		out.Pending = t.Response.Kind.String()
	}
	if t.Dir == saga.Do {
		out.Seq = t.Seq
	}
	return out
}

// MarshalJSON encodes the view as a SagaJSON. It leaves the escaping of HTML to the caller's encoder.
func (v SagaView) MarshalJSON() ([]byte, error) { return jsondoc.Marshal(v.JSON()) }
