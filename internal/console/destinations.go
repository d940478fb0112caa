package console

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// destinationView describes a destination's health, backlog and call limits.
type destinationView struct {
	Name     string            `json:"destination"`
	Version  int               `json:"version"` // destination file version
	Removed  bool              `json:"removed,omitempty"`
	Source   string            `json:"source"`
	After    []string          `json:"after,omitempty"` // destinations that run first
	Health   wording.Health    `json:"health"`
	Findings []inspect.Finding `json:"findings,omitempty"` // most urgent first
	Waiting  int64             `json:"waiting"`
	Parked   int64             `json:"parked"`
	Paused   bool              `json:"paused"`
	OnHold   bool              `json:"onHold"`
	// Concurrency is the maximum number of concurrent calls. Rate is the maximum number of calls
	// per second, such as "10", or empty if unlimited.
	Concurrency int    `json:"concurrency,omitempty"`
	Rate        string `json:"rate,omitempty"`
	// Recent describes the calls in recentRange. It is set only in the list.
	Recent inspect.CallStats `json:"recentCalls,omitzero"`
	// Retired reports whether the destination's file is gone and its work is done.
	Retired bool `json:"-"`
}

// CanRetry reports whether a bulk retry would solve one of the destination's problems.
func (v destinationView) CanRetry() bool {
	return slices.ContainsFunc(v.Findings, func(f inspect.Finding) bool { return f.Impact != nil && f.Impact.BulkRetry })
}

// The list summarizes the calls of recentRange, up to maxRecentCalls for each destination.
var recentRange = inspect.Range{Step: 30 * time.Second, Buckets: 30}

const maxRecentCalls = 1000

var errNoBacklog = errors.New("the status has no backlog for a destination")

// describeDestinations returns the given destinations, sorted by name, and the status that describes them.
func (c *Console) describeDestinations(r *http.Request, latest map[string]*sagastore.Version) ([]destinationView, health.Status, error) {
	views, status, err := c.describeWithStatus(r, latest)
	if errors.Is(err, errNoBacklog) {
		// The shared checks may have begun before a destination was applied. The next run begins after that.
		return c.describeWithStatus(r, latest)
	}
	return views, status, err
}

func (c *Console) describeWithStatus(r *http.Request, latest map[string]*sagastore.Version) ([]destinationView, health.Status, error) {
	status, err := c.status(r)
	if err != nil {
		return nil, status, err
	}
	names := slices.Sorted(maps.Keys(latest))
	backlogs, err := c.Store.Views.Backlogs(r.Context(), names...)
	if err != nil {
		return nil, status, err
	}
	out := []destinationView{}
	for _, name := range names {
		v := destinationViewOf(latest[name])
		v.Paused = backlogs[name].Paused
		v.OnHold = backlogs[name].OnHold
		v.Findings = findingsAbout(name, status.Findings)
		at := slices.IndexFunc(status.Destinations, func(d inspect.DestinationState) bool { return d.Name == name })
		v.Retired = at < 0
		if at >= 0 {
			v.Health = status.Destinations[at].Health
			v.Waiting = status.Destinations[at].Waiting
			v.Parked = status.Destinations[at].Parked
		} else if !v.Removed { // a check failed, and the destination must not look healthy
			return nil, status, &statusError{http.StatusServiceUnavailable, errNoBacklog}
		}
		out = append(out, v)
	}
	return out, status, nil
}

// destinationViewOf returns what a destination's file says about it.
func destinationViewOf(latest *sagastore.Version) destinationView {
	v := destinationView{
		Name: latest.Name, Source: latest.Aggregate, After: latest.Rules.After, Version: latest.Version, Removed: latest.Removed,
		Health: wording.Up,
	}
	if file, err := config.ParseStored(latest.Name, latest.Source); err == nil && !latest.Removed {
		v.Concurrency = file.Limits.Concurrency
		v.Rate = perSecond(file.Limits.RateInterval)
	}
	return v
}

// findingsAbout returns the findings about a destination, most urgent first.
func findingsAbout(destination string, all []inspect.Finding) (about []inspect.Finding) {
	for _, section := range health.Sections(all) {
		for _, f := range section.Findings {
			if f.Subject == "destination "+destination {
				about = append(about, f)
			}
		}
	}
	return about
}

func (c *Console) destinations(r *http.Request) ([]destinationView, error) {
	versions, err := c.Store.Definitions.Versions(r.Context())
	if err != nil {
		return nil, err
	}
	list, _, err := c.describeDestinations(r, sagastore.Latest(versions))
	if err != nil {
		return nil, err
	}
	for i, d := range list {
		traffic, err := inspect.ReadTraffic(r.Context(), c.StatusConfig, d.Name, recentRange, maxRecentCalls)
		if err != nil {
			return nil, err
		}
		list[i].Recent = traffic.Total
	}
	return list, nil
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

	checkedAt time.Time // of Findings
}

type versionView struct {
	Version int       `json:"version"`
	Since   time.Time `json:"since"`
	Removed bool      `json:"removed,omitempty"`
	File    string    `json:"file,omitempty"`
	// ChangesConditions reports whether the calls that were waiting before this version may need a choice of conditions.
	ChangesConditions bool `json:"changesConditions,omitempty"`
}

func (c *Console) destination(r *http.Request) (v fileView, err error) {
	name := r.PathValue("name")
	versions, err := c.Store.Definitions.Versions(r.Context())
	if err != nil {
		return v, err
	}
	latest := sagastore.Latest(versions)[name]
	if latest == nil {
		return v, errNotFound
	}
	described, status, err := c.describeDestinations(r, map[string]*sagastore.Version{name: latest})
	if err != nil {
		return v, err
	}
	v.destinationView = described[0]
	v.checkedAt = status.CheckedAt
	for _, version := range slices.Backward(versions) {
		if version.Name == name {
			v.Versions = append(v.Versions, versionView{
				Version: version.Version, Since: version.AppliedAt.UTC(), Removed: version.Removed, File: string(version.Source),
				ChangesConditions: conditions.AreChangedBy(versions, version),
			})
		}
	}
	return v, nil
}

// destinationPath returns the path of a destination's page.
func destinationPath(name string) string { return "/destinations/" + url.PathEscape(name) }

// destinationPageView is the data of a destination's page.
type destinationPageView struct {
	fileView
	PausedAt time.Time // zero unless it is paused
	Problems problemTable
	Calls    callsView
}

func (c *Console) destinationPage(r *http.Request) (v destinationPageView, err error) {
	v.Calls, err = c.recentCalls(r)
	if err != nil {
		return v, err
	}
	v.fileView, err = c.destination(r)
	if err != nil {
		return v, err
	}
	v.PausedAt, err = c.Store.Views.PausedAt(r.Context(), v.Name)
	if err != nil {
		return v, err
	}
	operator := hasRole(r, signin.Operator)
	v.Problems = problemGroups(health.Status{CheckedAt: v.checkedAt, Findings: v.Findings}, operator)
	isThisPage := func(x remedy) bool { return x.Path == r.URL.EscapedPath() }
	for _, group := range v.Problems {
		for i, row := range group.Rows {
			group.Rows[i].Remedies = slices.DeleteFunc(row.Remedies, isThisPage)
		}
	}
	return v, nil
}

type destinationInput struct {
	reasonInput
	For string `json:"for,omitempty"` // pause duration, such as 2h; empty means until resumed
	// Shorten lets a pause replace one that would end later.
	Shorten bool `json:"shorten,omitempty"`
	// PausedAt is the start of the pause that the page showed. Its form resumes no later one.
	PausedAt time.Time `json:"pausedAt,omitzero"`
}

// changeDestination pauses or resumes a destination.
func (c *Console) changeDestination(r *http.Request, in destinationInput, by sagastore.Action) (actionResult, error) {
	name := r.PathValue("name")
	action := r.PathValue("action")
	if in.For != "" && action != "pause" {
		return actionResult{}, invalidField("for", "only a pause has a duration", errors.New(`"for" applies only to pause`))
	}
	_, err := c.Store.Definitions.VersionOf(r.Context(), name, 1)
	if err != nil {
		return actionResult{}, err
	}
	switch action {
	case "pause":
		duration, ok := parsePauseDuration(in.For)
		if !ok {
			invalid := errors.New(`"for" must be a positive duration, such as 30m, 2h or 1d`)
			return actionResult{}, invalidField("for", "choose one of the listed durations", invalid)
		}
		pause := c.Store.Operator.Pause
		if in.Shorten {
			pause = c.Store.Operator.ShortenPause
		}
		err = pause(r.Context(), name, duration, by)
	case "resume":
		err = c.Store.Operator.ResumePause(r.Context(), name, in.PausedAt, by)
	default:
		err = errNotFound
	}
	result := struct {
		Destination string `json:"destination"`
		Action      string `json:"action"`
	}{name, action}
	return actionResult{Result: result, Page: destinationPath(name)}, err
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
	result, err := bulk.ReleaseHold(r.Context(), c.Pool, c.Store.Compensations, name, in.Plan, by)
	if err != nil {
		return actionResult{}, err
	}
	if result.Released == 0 || result.Held > 0 { // the destination's page shows what is left of the hold
		return actionResult{Result: result, Page: destinationPath(name)}, nil
	}
	released := listFilter{Filter: inspect.Filter{Destination: name, Step: inspect.StepRejected}}
	return actionResult{Result: result, Page: released.path()}, nil
}
