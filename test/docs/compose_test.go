package docs

import (
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"github.com/ebbline/ebb/deploy"
)

type composeService struct {
	Image       string
	Build       any
	Extends     struct{ File, Service string }
	EnvFile     []any `yaml:"env_file"`
	Volumes     []any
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
			if s.Extends.Service != "" || s.Image == "" && (s.Build == nil || name == "migrate") { // overrides or extends another service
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

var secretPath = regexp.MustCompile(`\./(secrets[\w./]*)`)

// secrets returns the paths below the project's secrets/ that a service reads, separated by spaces.
func (s composeService) secrets() string {
	var paths []string
	for _, match := range secretPath.FindAllStringSubmatch(fmt.Sprint(s.EnvFile, s.Volumes), -1) {
		paths = append(paths, strings.TrimPrefix(match[1], "secrets/"))
	}
	return strings.Join(paths, " ")
}

func TestCompose_ServicesReadOnlyTheSecretsThatTheyNeed(t *testing.T) {
	t.Parallel()
	const owner = "sources.env encryption.env sources"
	allowed := map[string]string{
		"migrate":     owner,
		"apply":       owner,
		"monitor":     owner,
		"connect":     "sources.env",
		"relay":       "sources.env sources",
		"console":     "encryption.env users",
		"consumers":   "destinations.env encryption.env destinations",
		"compensator": "sources.env destinations.env encryption.env sources destinations",
		"all":         "sources.env destinations.env encryption.env sources destinations users",
		"handler":     "encryption.env",
	}
	require.Equal(t, allowed["consumers"], composeServices(t, "deploy/compose/ebb.yml")["consumers"].secrets())
	for _, file := range []string{"all.yml", "ebb.yml", "handler.yml", "relay.yml", "sample.yml", "scale.yml", "secure.yml", "users.yml"} {
		for name, s := range composeServices(t, "deploy/compose/"+file) {
			own := "handlers/" + strings.TrimPrefix(name, "handler-")
			paths := append(strings.Fields(allowed[name]), own, own+".env")
			require.Subset(t, paths, strings.Fields(s.secrets()), "%s: %s", file, name)
			require.NotEqual(t, "consumers", s.Extends.Service, "%s: %s must extend handler.yml instead", file, name)
		}
	}
}

func TestCompose_HandlersRunLikeTheConsumers(t *testing.T) {
	t.Parallel()
	settings := func(file, name string) map[string]any {
		var project struct{ Services map[string]map[string]any }
		require.NoError(t, yaml.Unmarshal([]byte(read(t, file)), &project))
		service := project.Services[name]
		for _, key := range []string{"image", "command", "env_file", "volumes"} {
			delete(service, key)
		}
		for _, unused := range []string{"EBB_CONNECT_URL", "EBB_CONSOLE_URL"} {
			delete(service["environment"].(map[string]any), unused)
		}
		return service
	}
	require.Equal(t, settings("deploy/compose/ebb.yml", "consumers"), settings("deploy/compose/handler.yml", "handler"))
}

// A watcher would apply files that are saved one by one, so only the repository's sample has one.
func TestCompose_OnlyTheSampleWatchesFiles(t *testing.T) {
	t.Parallel()
	require.Contains(t, composeServices(t, "deploy/compose/sample.yml")["apply"].Command, "--watch")
	files, err := fs.Glob(deploy.Files, "compose/*.yml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		for name, s := range composeServices(t, "deploy/"+file) {
			require.NotContains(t, s.Command, "--watch", "%s: %s", file, name)
		}
	}
}

// Both layouts use the same volumes, so that a project can move from one to the other.
func TestCompose_OneProgramHasTheSameServers(t *testing.T) {
	t.Parallel()
	program := composeServices(t, "cmd/internal/project/template/program/docker-compose.yml")
	separate := composeServices(t, "deploy/compose/ebb.yml")
	for _, name := range []string{"postgres", "kafka"} {
		require.Contains(t, separate[name].Image, ":-"+program[name].Image+"}")
		require.Equal(t, separate[name].Command, program[name].Command)
		require.Contains(t, separate[name].Volumes, program[name].Volumes[len(program[name].Volumes)-1])
	}
	for name, value := range separate["kafka"].Environment.(map[string]any) {
		if !strings.Contains(name, "LISTENER") { // only the separate services publish Kafka's port
			require.Equal(t, value, program["kafka"].Environment.(map[string]any)[name], name)
		}
	}
}
