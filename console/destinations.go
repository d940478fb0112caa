package console

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/internal/timetext"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// destinationView describes a destination's backlog, the causes of that backlog, and its call
// limits.
type destinationView struct {
	Name    string          `json:"destination"`
	Version int             `json:"version"` // destination file version
	Removed bool            `json:"removed,omitempty"`
	Source  string          `json:"source"`
	After   []string        `json:"after,omitempty"`  // destinations that run first
	Causes  []inspect.Cause `json:"causes,omitempty"` // why steps are waiting
	Waiting int64           `json:"waiting"`
	Parked  int64           `json:"parked"`
	Paused  bool            `json:"paused"`
	OnHold  bool            `json:"onHold"`
	// Concurrency is the maximum number of concurrent calls. Rate is the maximum number of calls
	// per second, such as "10", or empty if unlimited.
	Concurrency int    `json:"concurrency,omitempty"`
	Rate        string `json:"rate,omitempty"`
}

// Why returns the first reason that steps are waiting, or "" if there is none.
func (v destinationView) Why() string {
	if len(v.Causes) == 0 {
		return ""
	}
	return v.Causes[0].Why()
}

// State returns a one-word summary of the destination's state.
func (v destinationView) State() string {
	switch {
	case v.Paused:
		return "paused"
	case v.Removed:
		return "removed"
	case len(v.Causes) > 0:
		return string(v.Causes[0].Kind)
	case v.Parked > 0:
		return "parked"
	}
	return "ok"
}

func (c *Console) destinations(r *http.Request) ([]destinationView, error) {
	versions, err := c.Store.Versions(r.Context())
	if err != nil {
		return nil, err
	}
	causes, err := inspect.Causes(r.Context(), c.Pool, c.Store)
	if err != nil {
		return nil, err
	}
	out := []destinationView{}
	for name, latest := range sagastore.Latest(versions) {
		b, err := c.Store.BacklogOf(r.Context(), name)
		if err != nil {
			return nil, err
		}
		v := destinationView{
			Name: name, Source: latest.Aggregate, After: latest.Rules.After, Version: latest.Version, Removed: latest.Removed,
			Parked: b.Parked, Paused: b.Paused, OnHold: b.OnHold,
		}
		for _, cause := range causes {
			if cause.Destination == name {
				v.Causes = append(v.Causes, cause)
				if cause.Kind != inspect.Held && cause.Kind != inspect.Rejecting {
					v.Waiting = cause.Aggregates
				}
			}
		}
		if file, err := config.Parse(name, latest.Source); err == nil && !latest.Removed {
			v.Concurrency = file.Limits.Concurrency
			v.Rate = perSecond(file.Limits.RateInterval)
		}
		out = append(out, v)
	}
	slices.SortFunc(out, func(a, b destinationView) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

// perSecond converts an interval between calls to calls per second.
func perSecond(every time.Duration) string {
	if every == 0 {
		return ""
	}
	return fmt.Sprintf("%.3g", float64(time.Second)/float64(every))
}

// fileView is a destination with all versions of its file.
type fileView struct {
	destinationView
	Versions []versionView `json:"versions"` // latest first
	Calls    callsView     `json:"-"`
}

type versionView struct {
	Version int       `json:"version"`
	Since   time.Time `json:"since"`
	Removed bool      `json:"removed,omitempty"`
	File    string    `json:"file,omitempty"`
}

func (c *Console) destination(r *http.Request) (v fileView, err error) {
	all, err := c.destinations(r)
	if err != nil {
		return v, err
	}
	at := slices.IndexFunc(all, func(d destinationView) bool { return d.Name == r.PathValue("name") })
	if at < 0 {
		return v, errNotFound
	}
	v.destinationView = all[at]
	versions, err := c.Store.Versions(r.Context())
	for _, version := range slices.Backward(versions) {
		if version.Name == v.Name {
			v.Versions = append(v.Versions, versionView{version.Version, version.AppliedAt.UTC(), version.Removed, string(version.Source)})
		}
	}
	return v, err
}

type destinationInput struct {
	reasonInput
	For string `json:"for,omitempty"` // pause duration, such as 2h; empty means until resumed
}

// changeDestination pauses or resumes a destination.
func (c *Console) changeDestination(r *http.Request, in destinationInput, by sagastore.Action) (actionResult, error) {
	name := r.PathValue("name")
	action := r.PathValue("action")
	if in.For != "" && action != "pause" {
		return actionResult{}, &inputError{errors.New(`"for" applies only to pause`)}
	}
	_, err := c.Store.VersionOf(r.Context(), name, 1)
	if err != nil {
		return actionResult{}, err
	}
	switch action {
	case "pause":
		duration, ok := parsePauseDuration(in.For)
		if !ok {
			return actionResult{}, &inputError{errors.New(`"for" must be a positive duration, such as 30m, 2h or 1d`)}
		}
		err = c.Store.Pause(r.Context(), name, duration, by)
	case "resume":
		err = c.Store.Resume(r.Context(), name, by)
	default:
		err = errNotFound
	}
	result := struct {
		Destination string `json:"destination"`
		Action      string `json:"action"`
	}{name, action}
	return actionResult{Result: result, Page: "/destinations/" + name}, err
}

// parsePauseDuration parses a positive duration. Empty text yields 0, a pause without an end.
func parsePauseDuration(text string) (d time.Duration, ok bool) {
	if text == "" {
		return 0, true
	}
	d, err := timetext.ParseDuration(text)
	return d, err == nil && d > 0
}

// planHold previews the release of a destination's compensation hold.
func (c *Console) planHold(r *http.Request) (bulk.Plan, error) {
	if err := readQuery(r, &struct{}{}); err != nil {
		return bulk.Plan{}, err
	}
	return bulk.Preview(r.Context(), c.StatusConfig, bulk.Selection{
		Action: bulk.Compensate, Filter: inspect.Filter{Destination: r.PathValue("name")},
	}, 0, nil)
}

func (c *Console) releaseHold(r *http.Request, in planInput, by sagastore.Action) (actionResult, error) {
	name := r.PathValue("name")
	result, err := bulk.ReleaseHold(r.Context(), c.Pool, c.Store, name, in.Plan, by)
	return actionResult{Result: result, Page: "/destinations/" + name}, err
}
