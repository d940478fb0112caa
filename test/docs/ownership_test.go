package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// otherWriters lists the tables in schema ebb that hold no saga state, with the one other package
// that may write each. All other tables, including new ones, are written only by package sagastore.
var otherWriters = map[string]string{
	"operations":          "internal/ops/bulk",
	"operation_items":     "internal/ops/bulk",
	"plans":               "internal/ops/bulk",
	"sources":             "internal/sources",
	"source_setups":       "internal/ops/provision",
	"apply_problems":      "internal/ops/apply",
	"services":            "internal/process/heartbeat",
	"audits":              "internal/recovery/audit",
	"declined_scans":      "internal/recovery/declined",
	"consumer_lag":        "internal/ops/health",
	"closed_partitions":   "internal/ops/retention",
	"streams":             "internal/cdc",
	"gaps":                "internal/cdc",
	"excluded_rows":       "internal/cdc",
	"database_identities": "internal/store/dbidentity",
	"key_secret":          "internal/store/dbidentity",
	"verified_topics":     "internal/store/dbidentity",
	"revoked_sessions":    "internal/console/signin",
	"":                    "producer/outbox", // a table name computed at run time
}

const writeVerb = `\b(?:INSERT\s+INTO|UPDATE|DELETE\s+FROM|MERGE\s+INTO|TRUNCATE(?:\s+TABLE)?|COPY)\s+(?:ONLY\s+)?`

// writeStatement matches a write to a table in schema ebb, or to one whose name is computed.
var writeStatement = regexp.MustCompile(`(?i:` + writeVerb + `"?ebb"?\."?(\w*))|` + writeVerb + "(?:%|[\"`]\\s*\\+)|\\.CopyFrom\\(")

// temporaryCopy matches a COPY into a temporary table.
var temporaryCopy = regexp.MustCompile(`\.CopyFrom\(ctx, pgx\.Identifier\{"pg_temp",`)

func forbiddenWrites(file, source string) (found []string) {
	source = temporaryCopy.ReplaceAllString(source, "")
	for _, m := range writeStatement.FindAllStringSubmatch(source, -1) {
		if otherWriters[m[1]] != path.Dir(file) {
			found = append(found, file+": "+m[0])
		}
	}
	return found
}

func TestSagaTables_HaveNoOtherWriter(t *testing.T) {
	t.Parallel()
	tree := os.DirFS(root)
	var found, scanned []string
	require.NoError(t, fs.WalkDir(tree, ".", func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (file == "test" || file == "secrets" || file == "internal/store/sagastore" || file != "." && d.Name()[0] == '.'):
			return fs.SkipDir
		case file == "internal/process/migrate": // it runs the migrations, and writes the table of their versions
			return fs.SkipDir
		case file == "schemas/cache.go": // it writes the table of schemas that its caller names
			return nil
		case strings.HasSuffix(file, "_test.go"), path.Ext(file) != ".go" && path.Ext(file) != ".sql":
			return nil
		}
		source, err := fs.ReadFile(tree, file)
		found = append(found, forbiddenWrites(file, string(source))...)
		scanned = append(scanned, path.Dir(file))
		return err
	}))
	require.Contains(t, scanned, "internal/ops/retention")
	require.Empty(t, found, "move these statements to package sagastore")
}

func TestForbiddenWrites(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]int{
		"WITH x AS (DELETE FROM\n\tebb.steps) update ebb.sagas":  2,
		`fmt.Sprintf("DELETE FROM %s", table)`:                   1,
		`"TRUNCATE " + table`:                                    1,
		"INSERT INTO ebb.services":                               1,
		"INSERT INTO ebb.plans SELECT FROM ebb.sagas FOR UPDATE": 0,
	} {
		require.Len(t, forbiddenWrites("internal/ops/bulk/x.go", source), want, source)
	}
}
