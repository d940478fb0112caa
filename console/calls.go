package console

import (
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// callsView is a destination's recent calls.
type callsView struct {
	inspect.Calls
	Only string `json:"-"` // the group of calls that is listed, or "" for all
}

// Share formats n as a percentage of the calls.
func (v callsView) Share(n int) string {
	return strings.TrimSuffix(strconv.FormatFloat(100*float64(n)/float64(v.Count), 'f', 1, 64), ".0") + "%"
}

func (c *Console) recentCalls(r *http.Request) (v callsView, err error) {
	var in struct {
		Only string `json:"only"`
	}
	if err := readQuery(r, &in); err != nil {
		return v, err
	}
	name := r.PathValue("name")
	_, err = c.Store.VersionOf(r.Context(), name, 1)
	if errors.Is(err, sagastore.ErrUnknownVersion) {
		return v, errNotFound
	} else if err != nil {
		return v, err
	}
	v.Only = in.Only
	v.Calls, err = inspect.RecentCalls(r.Context(), c.StatusConfig, name, in.Only)
	return v, err
}

func (c *Console) destinationPage(r *http.Request) (v fileView, err error) {
	v, err = c.destination(r)
	if err == nil {
		v.Calls, err = c.recentCalls(r)
	}
	return v, err
}
