package destinations

import (
	"maps"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// ActiveSpecs returns the latest spec of every active destination, sorted by name. It skips any that
// this release cannot parse.
func ActiveSpecs(registered []*sagastore.Version) []*config.Spec {
	latest := sagastore.Latest(registered)
	var set []*config.Spec
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		s, err := endpoint.ParseVersion(latest[name])
		if err == nil && !latest[name].Removed {
			set = append(set, s)
		}
	}
	return set
}

// IsInEffect reports whether a file has the text and the source of its destination's active version. A new release may
// still register it again, if it derives other rules from that text.
func IsInEffect(file *config.Spec, latest map[string]*sagastore.Version) bool {
	v := latest[file.Name]
	return v != nil && !v.Removed && v.Hash == file.Hash && v.Aggregate == file.Aggregate
}

// IsHandler reports whether a version declares "handler: go".
func IsHandler(v *sagastore.Version) bool {
	file, err := endpoint.ParseVersion(v)
	return err == nil && file.Handler
}
