package apply_test

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// callingFile returns a destination of the source trip, whose address is in a variable.
func callingFile(name, variable string) string {
	return "destination: " + name + "\naggregate: trip\non: placed\nidempotent: true\nbase_url: ${env:" + variable + "}\n" +
		"request: {url: /" + name + "}\nundo: none\nresult: [{succeeded: status == 200}]\n"
}

// checkDeployment checks destination files for services that have only the variable KNOWN_URL and the handler packing.
func (p *project) checkDeployment(files ...string) error {
	var specs []*config.Spec
	for _, text := range files {
		spec, err := config.Parse("file.yaml", []byte(text))
		require.NoError(p.t, err)
		specs = append(specs, spec)
	}
	lookup := config.Lookup{Env: func(name string) (string, bool) { return "https://api.example.com", name == "KNOWN_URL" }}
	return apply.Deployment{Store: p.cfg.Store, Lookup: lookup, Handlers: []string{"packing"}}.CheckDestinations(p.t.Context(), specs)
}

func TestDeployment_MustServeItsFiles(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	const handler = "\non: placed\nidempotent: true\nhandler: go\n"
	require.NoError(t, p.checkDeployment(callingFile("crm", "KNOWN_URL"), "destination: packing"+handler))
	require.NoError(t, p.checkDeployment("destination: boxing\nrenamed_from: packing"+handler))
	require.ErrorContains(t, p.checkDeployment(callingFile("crm", "OTHER_URL")), "${env:OTHER_URL} is not set")
	require.ErrorContains(t, p.checkDeployment("destination: labels"+handler), "no program serves")

	labels, err := config.Parse("labels.yaml", []byte("destination: labels"+handler))
	require.NoError(t, err)
	withAllHandlers := apply.Deployment{Store: p.cfg.Store, Handlers: []string{apply.AllHandlers}}
	require.NoError(t, withAllHandlers.CheckDestinations(t.Context(), []*config.Spec{labels}))
}

func TestDeployment_MustServeWhatStaysInUseWithoutAFile(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("trip", tableSource("trip"))
	save(t, p.cfg.Destinations, "crm", callingFile("crm", "OTHER_URL"))
	p.apply()
	renamed := callingFile("sales", "KNOWN_URL") + "renamed_from: crm"
	require.ErrorContains(t, p.checkDeployment(), "until you have pruned it")
	require.NoError(t, p.checkDeployment(callingFile("crm", "KNOWN_URL")))
	require.NoError(t, p.checkDeployment(renamed))

	event := &sagastore.Event{
		ID: saga.ID(uuid.New()), Type: "placed", Aggregate: sagastore.Key{Type: "trip", ID: "1"}, Version: 1,
		Body: []byte("{}"), CreatedAt: time.Now(),
	}
	_, err := p.cfg.Store.Inbox.Ingest(t.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.crm", Destination: "crm"},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: p.cfg.Namespace.Topic("trip")}, Event: event}},
	})
	require.NoError(t, err)
	require.ErrorContains(t, p.checkDeployment(renamed), "still has calls to make")

	_, err = storetest.Replace(t.Context(), p.cfg.Store, nil)
	require.NoError(t, err)
	require.ErrorContains(t, p.checkDeployment(), "`ebb saga skip --destination crm --direction do --dry-run`")
}

func TestDeployment_NamesTheWaysOutOfAHandlerThatDoesNotStart(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.saveSource("trip", tableSource("trip"))
	save(t, p.cfg.Destinations, "labels", "destination: labels\non: placed\nidempotent: true\nhandler: go\n")
	p.apply()
	require.ErrorContains(t, apply.AwaitServed(t.Context(), p.cfg, 0), "correct the handler's image")

	rollback := p.checkDeployment()
	require.ErrorContains(t, rollback, "correct the image and upgrade")
	require.ErrorContains(t, rollback, "`helm rollback --no-hooks`")
	require.ErrorContains(t, rollback, "and then prune")
}
