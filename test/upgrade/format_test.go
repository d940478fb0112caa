package upgrade

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

func TestJSONEvents_RefuseProgramsThatWriteAvro(t *testing.T) {
	t.Parallel()
	in := newInstallation(t)
	if strings.Contains(in.earlier.Run(0, "admin", "migrate", "--help"), "--event-format") {
		t.Skip("the earlier version writes JSON too")
	}
	in.later.Run(0, "admin", "migrate", "--event-format=json")
	in.later.migrateAndApply()

	const refusal = "the database supports only 0.3 with JSON events"
	for _, s := range allServices {
		for _, process := range in.launch(in.earlier, s) {
			require.NotZero(t, process.Wait(), s.name)
			require.Contains(t, process.Output(), refusal, s.name)
		}
	}
	require.Contains(t, in.earlier.Run(harness.ExitFailed, "admin", "migrate"), refusal)
}
