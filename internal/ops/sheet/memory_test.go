//go:build !race

package sheet

import (
	"io"
	"math"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// endless repeats its text.
type endless string

func (e endless) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = e[i%len(e)]
	}
	return len(p), nil
}

// The test is not parallel, because it measures the allocations of the whole process. The race detector would add its own.
func TestRead_StopsWithBoundedMemory(t *testing.T) {
	for _, text := range []endless{",", "\n", "\"", "x"} {
		for size, limit := range map[int64]uint64{math.MaxInt64: 4 * MaxBytes, MaxBytes: 5 * MaxBytes} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := Read(io.LimitReader(io.MultiReader(strings.NewReader("question,answer\n"), text), size))
			runtime.ReadMemStats(&after)
			require.ErrorContains(t, err, "exceeds")
			require.Less(t, after.TotalAlloc-before.TotalAlloc, limit, "%q", text)
		}
	}
	_, err := Read(io.MultiReader(strings.NewReader("question,answer\n"), endless(",\n")))
	require.ErrorContains(t, err, "exceeds 8 MiB")
}
