package testkit

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Enum is an enumeration like those of package saga. Its values count from 1, and the name of any
// later one starts with "invalid".
type Enum interface {
	~uint8
	fmt.Stringer
}

// RequireEveryValue fails the test unless table has a row for every value of its key. Whoever adds
// a value, such as an outcome, then has to decide what the tested code does with it.
func RequireEveryValue[E Enum, Row any](t testing.TB, table map[E]Row) {
	t.Helper()
	var missing []string
	for value := E(1); !strings.HasPrefix(value.String(), "invalid"); value++ {
		if _, ok := table[value]; !ok {
			missing = append(missing, value.String())
		}
	}
	require.Empty(t, missing, "these values have no row")
}
