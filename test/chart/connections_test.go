package chart

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

// notesTemplate puts the notes in a resource. `helm template` omits them, and Helm 3 needs a cluster for a dry run.
const notesTemplate = `
apiVersion: v1
kind: ConfigMap
metadata: { name: notes }
data:
  text: {{ include (print .Template.BasePath "/NOTES.txt") . | toJson }}
`

// notes returns what Helm prints after a release, with single spaces.
func (p project) notes(t *testing.T, flags ...string) string {
	t.Helper()
	p.write(t, "templates/notes.yaml", notesTemplate)
	notes := get[*corev1.ConfigMap](t, p.render(t, flags...), "ConfigMap/notes").Data["text"]
	return strings.Join(strings.Fields(notes), " ")
}

func TestNotes_CountTheConnections(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	const handler = "--set=handlers.books.image=books:1"
	for name, c := range map[string]struct {
		flags []string
		// These are the expected row of a component, total and max_connections.
		row            string
		total, setting int
	}{
		"defaults":        {nil, "consumers 4 x 11 = 44", 159, 200},
		"replicas":        {[]string{"--set=compensator.replicas=5"}, "compensator 10 x 11 = 110", 225, 228},
		"autoscaler":      {[]string{"--set=consumers.autoscaling.enabled=true"}, "consumers 12 x 11 = 132", 247, 250},
		"handler":         {[]string{handler}, "handler-books 2 x 12 = 24", 183, 200},
		"two of them":     {[]string{handler, "--set=handlers.books.replicas=2"}, "handler-books 4 x 12 = 48", 207, 210},
		"stopped handler": {[]string{handler, "--set=handlers.books.replicas=0"}, "handler-books 0 x 12 = 0", 159, 200},
		"every pool":      {[]string{"--set-string=env.EBB_POOL_SIZE=4"}, "relay 4 x 6 = 24", 127, 200},
		"default pools":   {[]string{"--set-string=env.EBB_POOL_SIZE=0"}, "relay 4 x 4 = 16", 159, 200},
		"handler's pool": {
			[]string{handler, "--set-string=env.EBB_POOL_SIZE=4,handlers.books.env.EBB_POOL_SIZE=20"}, "handler-books 2 x 24 = 48", 175, 200,
		},
	} {
		notes := p.notes(t, c.flags...)
		require.Contains(t, notes, c.row, name)
		require.Contains(t, notes, fmt.Sprintf("up to %d connections", c.total), name)
		require.Contains(t, notes, fmt.Sprintf("max_connections to at least %d,", c.setting), name)
	}
}

func TestNotes_CountEveryDeployment(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	notes := p.notes(t, everything)
	for name := range p.render(t, everything) {
		if component, ok := strings.CutPrefix(name, "Deployment/ebb-"); ok {
			require.Regexp(t, " "+component+` \d+ x \d+ = `, notes)
		}
	}
}

func TestNotes_AgreeWithTheDocs(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	total := regexp.MustCompile(`up to \d+ connections`).FindString(p.notes(t))
	require.NotEmpty(t, total)
	require.Contains(t, read(t, "../../docs/guides/kubernetes.md"), total)

	notes := p.notes(t, everything)
	reference := read(t, "../../docs/reference/configuration.md")
	for component, service := range map[string]string{
		"consumers": "`ebb run consumer`", "compensator": "`ebb run compensator`", "console": "`ebb run console`",
		"relay": "`ebb run relay`", "monitor": "`ebb run monitor`",
		"handler-invoices": "A program with only Go handlers", "cli": "A single command", "Jobs": "A single command",
	} {
		row := regexp.MustCompile(service + `[^|\n]* \| (\d+) \| (\d+)`).FindStringSubmatch(reference)
		require.NotNil(t, row, service)
		pool, err := strconv.Atoi(row[1])
		require.NoError(t, err)
		additional, err := strconv.Atoi(row[2])
		require.NoError(t, err)
		require.Regexp(t, fmt.Sprintf(` %s \d+ x %d = `, component, pool+additional), notes)
	}
}
