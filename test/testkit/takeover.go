package testkit

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

var takeoverPattern = regexp.MustCompile("--takeover '?([^'`]+)'?`")

// TakeoverAddress returns the value of --takeover that the output of `ebb recover` suggests.
func TakeoverAddress(t testing.TB, output string) string {
	t.Helper()
	match := takeoverPattern.FindStringSubmatch(output)
	require.NotNil(t, match, "no takeover is suggested: %s", output)
	return match[1]
}
