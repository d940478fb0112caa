package e2e

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
)

// TestLargeResponses_StayWithinMemory checks that Ebb needs no more memory than the help of --memory-budget
// states. All calls of a destination get a response of 1 MB at once. A rule, the undo and a later step read each.
func TestLargeResponses_StayWithinMemory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("reads the peak memory from /proc")
	}
	t.Parallel()
	const (
		defaultConcurrency = 16
		allowedMiB         = 200 + 2*48
	)
	items := []string{`{"a":1}`, `1234`, strings.Repeat("[", 9000) + strings.Repeat("]", 9000)}
	var charges atomic.Int64
	allArrived := make(chan struct{})
	api := startFakeAPI(t, func(c fakeapi.Request) fakeapi.Response {
		if c.Destination != "charge" {
			return respondWith(200, `{}`)
		}
		n := int(charges.Add(1))
		if n == defaultConcurrency {
			close(allArrived)
		}
		item := items[n%len(items)]
		list := strings.Repeat(item+",", 1_000_000/len(item+",")) + "null"
		return fakeapi.Response{Body: `{"items":[` + list + `],"id":"ch_` + c.Aggregate + `"}`, Hold: allArrived}
	})
	charge := destinationFile("charge", "Placed", `request: { url: /charges }
result: [ { succeeded: "response.items.exists(item, item != null)" } ]
`+undoAt("DELETE", "/charges/{{ response.id }}"))
	// A busy machine takes long to store the results, and a call whose lease ends meanwhile is sent again.
	charge = strings.Replace(charge, "timeout: 20s", "timeout: 5m", 1)
	receipt := destinationFile("receipt", "Placed", `after: charge
request: { url: "/receipts/{{ from.charge.id }}" }
undo: none
`)
	s := api.pipeline(t, map[string]string{"charge": charge, "receipt": receipt}, "GOGC=", "GOMEMLIMIT=")

	var sagas []string
	for n := range defaultConcurrency {
		sagas = append(sagas, s.event(strconv.Itoa(n), "Placed", `{}`))
	}
	for n, id := range sagas {
		s.awaitSagaState(id, "COMPLETED")
		order := strconv.Itoa(n)
		require.Equal(t, []string{"POST /charges", "POST /receipts/ch_" + order}, api.targets(order, ""))
	}
	peak := peakMiB(t, s.ebb.Process)
	t.Logf("peak memory: %d MiB", peak)
	require.LessOrEqual(t, peak, allowedMiB)
}

var peakResidentSize = regexp.MustCompile(`VmHWM:\s+(\d+) kB`)

// peakMiB returns the most memory that a running process has had resident.
func peakMiB(t *testing.T, p *harness.Process) int {
	t.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.PID()))
	require.NoError(t, err)
	match := peakResidentSize.FindSubmatch(status)
	require.NotNil(t, match, "%s", status)
	kibibytes, err := strconv.Atoi(string(match[1]))
	require.NoError(t, err)
	return kibibytes >> 10
}
