package console

import (
	"net/http"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// sourcesView lists the active sources.
type sourcesView struct {
	Sources []sourceView
	// Problems holds the findings about sources that are not listed, such as one whose first file is invalid.
	Problems []inspect.Finding
}

// sourceView is a source with the destinations that subscribe to it.
type sourceView struct {
	health.Source
	Destinations []inspect.DestinationState
}

// Title returns the name of the source's list, such as "Bookings".
func (v sourceView) Title() string { return wording.Capitalize(explain.Nouns([]string{v.Aggregate})) }

// ListPath returns the path of the source's list.
func (v sourceView) ListPath() string { return listPath(v.Aggregate, "") }

// CountDeadLetters returns the number of the source's open dead letters, such as "2 dead letters".
func (v sourceView) CountDeadLetters() string { return wording.Quantity(v.DeadLetters, "dead letter") }

// Definition returns the text of the source's file, in which credentials are references.
func (v sourceView) Definition() string { return string(v.Text) }

func (c *Console) sourcesPage(r *http.Request) (v sourcesView, err error) {
	status, err := c.status(r)
	if err != nil {
		return v, err
	}
	versions, err := c.Store.Definitions.Versions(r.Context())
	if err != nil {
		return v, err
	}
	if len(status.Pipeline) == 0 { // no check could run, so the sources are unknown
		return sourcesView{Problems: status.Findings}, nil
	}
	latest := sagastore.Latest(versions)
	for _, source := range status.Sources {
		view := sourceView{Source: source}
		for _, d := range status.Destinations {
			if version := latest[d.Name]; version != nil && version.Aggregate == source.Aggregate {
				view.Destinations = append(view.Destinations, d)
			}
		}
		v.Sources = append(v.Sources, view)
	}
	v.Problems = status.UnlistedSourceFindings()
	return v, nil
}
