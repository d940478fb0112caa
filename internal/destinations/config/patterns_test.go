package config

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParsePath_BoundsRegularExpressions(t *testing.T) {
	t.Parallel()
	for path, valid := range map[string]bool{
		`$[?match(@.id, 'ch_[a-z0-9]{24}')]`:           true,
		`$[?(search(@['a)'], '\\(x"') || @.b == 'c')]`: true,
		`$[?@.a == 'search(.{1000})']`:                 true,
		`$..[?search(@, '.{1000}')]`:                   false,
		`$[?!match(value(@.a), '(.{30}){30,}')]`:       false,
		`$[?@[?match(@, '.{1000}')]]`:                  false,
		`$[?search('a', $.pattern)]`:                   false,
		`$[?search(@, '(')]`:                           false,
	} {
		_, message, _ := parsePath(path)
		if valid {
			require.Empty(t, message, path)
		} else {
			require.Contains(t, message, "regular expression", path)
		}
	}
}
