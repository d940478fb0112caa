package e2e

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/doctest"
)

// initHandler returns a shell in a new project with a generated handler.
func initHandler(t *testing.T, name string) *doctest.Shell {
	t.Helper()
	clone, err := filepath.Abs("../..")
	require.NoError(t, err)
	sh := newReader(t)
	sh.Run("ebb init shop --example --handler " + name + " --clone '" + clone + "' && cd shop")
	sh.Run("go -C handlers mod tidy")
	return sh
}

// implementHandler replaces the generated files with those in testdata/NAME.
func implementHandler(t *testing.T, sh *doctest.Shell, name string) {
	t.Helper()
	files, err := filepath.Abs(filepath.Join("testdata", name))
	require.NoError(t, err)
	sh.Run("cp -r '" + files + "'/. .")
	sh.Run("go -C handlers mod tidy")
}

func TestHandler_WritesToADatabase(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "psql")
	sh := initHandler(t, "invoices")
	implementHandler(t, sh, "invoices")
	sh.Run("go -C handlers mod tidy -diff")
	sh.Run("go -C handlers vet ./...")
	sh.Start("ebb up")
	sh.Await("ebb destination list", "…\ninvoices …\n…")
	sh.Run(`export SHOP_DSN=$(grep -m1 -o 'postgres:[^"]*' .ebb/run.json)
		psql "$SHOP_DSN" -c 'CREATE DATABASE books'
		echo "$SHOP_DSN&dbname=books" >.ebb/books.url
		psql "$(cat .ebb/books.url)" -c "CREATE TABLE invoices (id text PRIMARY KEY, order_id text, total numeric, status text DEFAULT 'open')"
		psql "$SHOP_DSN" -c 'CREATE DATABASE books_test TEMPLATE books'`)
	sh.Run(`INVOICES_TEST_DSN="$SHOP_DSN&dbname=books_test" go -C handlers/invoices test .`)

	const showInvoice = `psql "$(cat .ebb/books.url)" -Atc "SELECT total, status FROM invoices WHERE order_id = '42'"`
	sh.Start("INVOICES_DSN=$(cat .ebb/books.url) go -C handlers run .")
	sh.Run(`psql "$SHOP_DSN" -c "INSERT INTO public.example_outbox (aggregate_id, event_type, payload)
		VALUES ('42', 'example.created', '{\"total\": 12.50, \"currency\": \"EUR\"}')"`)
	sh.Await(showInvoice, "12.50|open")
	sh.Run("ebb saga cancel example/42 --reason test --yes")
	sh.Await(showInvoice, "12.50|void")

	sh.Run("sed 's/{ total:/{ totl:/' consumers/invoices.yaml >misspelled && mv misspelled consumers/invoices.yaml")
	sh.Await("ebb status", "…\n…input.totl is not a field of invoices.Invoice (did you mean \"total\"?)…\n…")
}

func TestHandler_IsTestedByConsumertest(t *testing.T) {
	t.Parallel()
	const goTest = "go -C handlers/payments test -v ."
	sh := initHandler(t, "payments")
	sh.Run(goTest)

	// Only a destination file changes, so this also shows that `go test` does not reuse its result.
	sh.Run(`echo 'input: { totl: "{{ event.total }}" }' >>consumers/payments.yaml`)
	require.Contains(t, sh.Output("! "+goTest), "input.totl is not a field of payments.Input")

	implementHandler(t, sh, "payments")
	output := sh.Output(goTest)
	require.Contains(t, output, "If payments is rejected: Undone")
	require.Contains(t, output, "If example.canceled arrives while payments is pending: Waiting")
	require.Contains(t, output, "--- PASS: TestContract")
	sh.Run("ebb test")
}
