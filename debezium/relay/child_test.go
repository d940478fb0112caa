package relay_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/relay"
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
	err := relay.Run(context.Background(), relay.Config{
		DSN: part[0], Slot: part[1], Publication: "pub", Brokers: strings.Split(part[2], ","),
		KafkaOptions:   []kgo.Opt{kgo.MetadataMinAge(10 * time.Millisecond)},
		StatusInterval: 5 * time.Millisecond,
		Logger:         slog.New(slog.DiscardHandler),
	})
	fmt.Fprintln(os.Stderr, "child:", err)
	os.Exit(1)
}
