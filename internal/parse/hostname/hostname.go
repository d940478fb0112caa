// Package hostname distinguishes private hostnames from publicly registrable ones.
package hostname

import (
	"slices"
	"strings"
)

// Private reports whether name cannot belong to a public host. That is the case for single-label
// names, such as cluster or Compose services, and for names under localhost, internal or svc. It
// returns false for IP addresses.
func Private(name string) bool {
	name = strings.ToLower(strings.TrimSuffix(name, "."))
	return !strings.ContainsAny(name, ".:") || slices.ContainsFunc([]string{".localhost", ".internal", ".svc", ".svc.cluster.local"},
		func(domain string) bool { return strings.HasSuffix(name, domain) })
}
