package destinations

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/store/sagastore"
)

// history maps each destination to its registered versions in ascending order.
type history map[string][]*sagastore.Version

func historyOf(versions []*sagastore.Version) history {
	out := history{}
	for _, v := range versions {
		out[v.Name] = append(out[v.Name], v)
	}
	return out
}

// ActiveSpecs returns the latest spec of every active destination, sorted by name. It skips any that
// this release cannot parse.
func ActiveSpecs(registered []*sagastore.Version) []*config.Spec {
	latest := sagastore.Latest(registered)
	var set []*config.Spec
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		s, err := parseLatest(latest[name])
		if err == nil && !latest[name].Removed {
			set = append(set, s)
		}
	}
	return set
}

// parseVersion parses a registered version. Problems are labeled with the destination name.
func parseVersion(v *sagastore.Version) (*config.Spec, error) {
	s, err := config.Parse(fmt.Sprintf("%s version %d", v.Name, v.Version), v.Source)
	if err != nil {
		return nil, err
	}
	s.Aggregate = v.Aggregate // the file may omit it
	return s, nil
}

// parsed caches one parsedVersion per destination name, because readiness checks need every file.
var parsed sync.Map

type parsedVersion struct {
	version *sagastore.Version
	spec    func() (*config.Spec, error)
}

// parseLatest is parseVersion for a destination's latest version. The result is shared and must not
// be modified.
func parseLatest(v *sagastore.Version) (*config.Spec, error) {
	cached, _ := parsed.Load(v.Name)
	p, ok := cached.(parsedVersion)
	if !ok || p.version.Version != v.Version || !bytes.Equal(p.version.Source, v.Source) {
		p = parsedVersion{v, sync.OnceValues(func() (*config.Spec, error) { return parseVersion(v) })}
		parsed.Store(v.Name, p)
	}
	return p.spec()
}

// IsHandler reports whether a version declares "handler: go".
func IsHandler(v *sagastore.Version) bool {
	file, err := parseVersion(v)
	return err == nil && file.Handler
}
