package consumers

import (
	"context"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Every handler downloads, links and must patch whatever this package imports.
func TestDependencies_OmitWhatOnlyEbbUses(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".").Output()
	require.NoError(t, err)
	packages := strings.Fields(string(out))
	require.Contains(t, packages, "github.com/jackc/pgx/v5")

	forbidden := []string{"github.com/aws", "github.com/twmb/franz-go/pkg/kfake"}
	dirs := []string{"cmd", "docs", "internal/console", "internal/embedded", "internal/ops", "internal/recovery", "internal/services", "test"}
	for _, dir := range dirs {
		require.DirExists(t, "../"+dir)
		forbidden = append(forbidden, "github.com/ebbline/ebb/"+dir)
	}
	for _, path := range packages {
		for _, prefix := range forbidden {
			assert.False(t, strings.HasPrefix(path+"/", prefix+"/"), "handlers must not depend on %s", path)
		}
	}
}

func TestConfig_AmazonMSKRequiresCredentials(t *testing.T) {
	t.Setenv("EBB_KAFKA_SASL", "AWS_MSK_IAM")
	cfg := Config{DSN: "postgres://db/ebb", Brokers: []string{"kafka:9098"}, RegistryURLs: []string{"http://registry"}}
	check := func() error {
		svc, err := cfg.service()
		require.NoError(t, err)
		_, err = svc.Env()
		return err
	}
	require.ErrorContains(t, check(), "set consumers.Config.AWSCredentials")

	cfg.AWSCredentials = func(context.Context) (string, string, string, error) { return "id", "secret", "", nil }
	require.NoError(t, check())
}
