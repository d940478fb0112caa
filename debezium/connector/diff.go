package connector

import (
	"maps"
	"regexp"
	"slices"
)

// Change describes a changed option. Before is empty if the option was added, and After is empty if
// it was removed.
type Change struct {
	Key    string `json:"key"`
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
}

// Diff returns the changes from before to after, sorted by key. Secrets are masked unless they are
// references.
func Diff(before, after map[string]string) []Change {
	keys := maps.Clone(after)
	maps.Copy(keys, before)
	var out []Change
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		was, had := before[key]
		is, has := after[key]
		if key == "name" || (had == has && was == is) { // Connect adds the name automatically
			continue
		}
		out = append(out, Change{Key: key, Before: mask(key, was), After: mask(key, is)})
	}
	return out
}

var secretKey = regexp.MustCompile(`(?i)(password|passphrase|secret|token|credential|jaas|private|\.key$|keystore|basic\.auth|user\.info)`)

// secret reports whether the named option may hold a secret.
func secret(key string) bool { return secretKey.MatchString(key) }

// masked is the placeholder for a plaintext secret, which anyone with access to Connect can read.
const masked = "***"

func mask(key, value string) string {
	if value == "" || !secret(key) || configReference.MatchString(value) {
		return value
	}
	return masked
}
