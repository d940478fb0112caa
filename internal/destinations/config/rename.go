package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

func (p *fileParser) renames(root *yamlfile.Node) {
	listed := []string{p.spec.Name}
	read := func(key string) (names []string) {
		for _, n := range p.names(root.Get(key), key, nameLike("billing")) {
			if slices.Contains(listed, n.name) {
				p.Add(n.pos, fmt.Sprintf("%s cannot include %q", key, n.name), "use a name in only one of destination, renamed_from and distinct_from")
			}
			names = append(names, n.name)
		}
		listed = append(listed, names...)
		return names
	}
	p.spec.RenamedFrom = read("renamed_from")
	p.spec.DistinctFrom = read("distinct_from")
}

// Resembles reports whether two destinations may make the same call for the same event: they share
// a method, and one path ends with the other. Hosts, API versions, queries and bodies are ignored
// because they often change together with a name. It is false if either has the other under
// distinct_from.
func (s *Spec) Resembles(other *Spec) bool {
	return s.matchesRoute(other, func(a, b Route) bool {
		x := s.normalizedPath(a)
		y := other.normalizedPath(b)
		return x == y || x != "" && y != "" && (strings.HasSuffix(x, y) || strings.HasSuffix(y, x))
	})
}

// Duplicates is like Resembles, but requires identical requests, conditions and credentials.
func (s *Spec) Duplicates(other *Spec) bool {
	request := func(r Route) string {
		// Compiled expressions cannot be compared, but they encode as their source. This cannot fail.
		text, _ := json.Marshal([]any{r.When, r.Call.URL, r.Call.Headers, r.Call.Body, r.Call.Encoding})
		return string(text)
	}
	return reflect.DeepEqual([]any{s.BaseURL, s.Auth}, []any{other.BaseURL, other.Auth}) &&
		s.matchesRoute(other, func(a, b Route) bool { return request(a) == request(b) })
}

// Overlaps reports whether two destinations receive a common event and are not declared distinct.
func (s *Spec) Overlaps(other *Spec) bool {
	return s.Aggregate == other.Aggregate && s.SharesEventType(other) &&
		!slices.Contains(s.DistinctFrom, other.Name) && !slices.Contains(other.DistinctFrom, s.Name)
}

// SharesEndpoint reports whether two HTTP destinations have a request with the same method and path, whatever their
// events and hosts.
func (s *Spec) SharesEndpoint(other *Spec) bool {
	if s.Handler || other.Handler {
		return false
	}
	return slices.ContainsFunc(s.Routes, func(a Route) bool {
		return slices.ContainsFunc(other.Routes, func(b Route) bool { return a.Call.SameEndpoint(&b.Call) })
	})
}

func (s *Spec) matchesRoute(other *Spec, match func(a, b Route) bool) bool {
	return s.Overlaps(other) && slices.ContainsFunc(s.Routes, func(a Route) bool {
		return slices.ContainsFunc(other.Routes, func(b Route) bool { return a.Call.Method == b.Call.Method && match(a, b) })
	})
}

var (
	originOrReference = regexp.MustCompile(`^https?://[^/$]*|\$\{[^}]*\}[^/$]*`)
	apiVersion        = regexp.MustCompile(`/v\d+\b`)
)

// normalizedPath returns a route's path, including any literal prefix in base_url.
func (s *Spec) normalizedPath(r Route) string {
	var path strings.Builder
	path.WriteString(strings.TrimSuffix(originOrReference.ReplaceAllString(s.BaseURL.text, ""), "/"))
	for _, part := range r.Call.URL.Path.Parts {
		path.WriteString(cmp.Or(part.Literal, "{}"))
	}
	return strings.TrimSuffix(apiVersion.ReplaceAllString(strings.ToLower(path.String()), ""), "/")
}
