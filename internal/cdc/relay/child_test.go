package relay_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/test/testkit"
)

// childVariable is the environment variable that makes the test binary run as a relay. Its format
// is "DSN|slot|brokers".
const childVariable = "EBB_TEST_RELAY"

// runChild runs a relay until the process is killed. It returns immediately if childVariable is
// unset.
func runChild() {
	spec := os.Getenv(childVariable)
	if spec == "" {
		return
	}
	part := strings.Split(spec, "|")
	env := testkit.Env(nil, strings.Split(part[2], ",")...)
	env.DSN = part[0]
	env.Slot = part[1]
	env.Kafka.Options = []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond)}
	r, err := relay.New(relay.Config{Env: env, Publication: "pub", StatusInterval: 5 * time.Millisecond})
	if err == nil {
		err = r.Run(context.Background())
	}
	fmt.Fprintln(os.Stderr, "child:", err)
	os.Exit(1)
}
