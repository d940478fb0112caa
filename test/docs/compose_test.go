package docs

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"
)

type composeService struct {
	Image       string
	Build       any
	Attach      *bool
	Command     []string
	Environment any
	Logging     struct{ Options map[string]string }
}

func composeServices(t *testing.T, file string) map[string]composeService {
	t.Helper()
	var project struct{ Services map[string]composeService }
	require.NoError(t, yaml.Unmarshal([]byte(read(t, file)), &project), file)
	require.NotEmpty(t, project.Services, file)
	return project.Services
}

func TestCompose_CapsLogsAndHidesInfrastructure(t *testing.T) {
	t.Parallel()
	for _, file := range []string{
		"deploy/compose/ebb.yml", "deploy/compose/sample.yml", "deploy/compose/scale.yml", "deploy/compose/secure.yml",
		"deploy/compose/users.yml", "examples/compose.yml", "examples/bookings/compose.yml",
	} {
		for name, s := range composeServices(t, file) {
			if s.Image == "" && (s.Build == nil || name == "migrate") { // overrides or extends another service
				continue
			}
			require.NotEmpty(t, s.Logging.Options["max-size"], "%s: %s has no log limit", file, name)
			thirdParty := s.Build == nil && !strings.HasPrefix(s.Image, "${EBB_IMAGE")
			require.Equal(t, thirdParty, s.Attach != nil && !*s.Attach, "%s: attach: false of %s", file, name)
		}
	}
}

func TestCompose_FirstRunDefaults(t *testing.T) {
	t.Parallel()
	services := composeServices(t, "deploy/compose/ebb.yml")
	require.Contains(t, services["console"].Command, "--public-url=http://127.0.0.1:${CONSOLE_PORT:-8082}")
	require.Contains(t, services["registry"].Environment, "JAVA_OPTS_APPEND", "the heap is not capped")
	require.NotContains(t, read(t, ".env"), "_PORT=5432\n", "the port collides with a local PostgreSQL server")
}
