package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// proseExemptions lists the functions that may examine text, as "file:name", under the reason why.
var proseExemptions = map[string][]string{
	"another system wrote the text, and gives no code": {
		"internal/destinations/expr/compile.go:firstIssue", // cel-go
		"internal/destinations/httpcall/errors.go:kindOf",  // crypto/tls
		"debezium/connector/client.go:Validate",            // Kafka Connect
		"debezium/connector/status.go:Cause",
		"debezium/connector/status.go:SlotGone",
		"internal/process/pgsession/pooler.go:NeedsDirect", // PgBouncer
		"internal/kafka/auth/check.go:brokerFix",           // franz-go
		"internal/kafka/auth/check.go:certificateFix",      // crypto/tls
		"internal/kafka/auth/check.go:postgresFix",         // pgx
		"internal/kafka/auth/check.go:serverFix",           // PostgreSQL
		"internal/store/sagastore/retryable.go:Retryable",  // pgx
	},
	"it only avoids saying the same thing twice, whatever the wording": {
		"cmd/ebb/exit.go:fail",
		"cmd/ebb/saga_print.go:printStepLine",
		"internal/console/signin/gate.go:current",
		"internal/cdc/gap.go:Reasons",
		"internal/cdc/relay/relay.go:Serve",
		"internal/ops/explain/headline_notes.go:missingCallNotes",
		"internal/ops/health/summary.go:Summary",
		"internal/store/sagastore/steps_deliver_guard.go:audit",
	},
	"it only omits the context that callers have put before an error's own words": {
		"internal/console/refusal.go:ownWords",
	},
	"it looks for text that a user has supplied": {
		"internal/console/timeline.go:addCanceled",         // the reason in a cancel event, after its label
		"internal/destinations/dryrun/testfile.go:Compare", // the reason that a test file expects
		"internal/ops/inspect/audit.go:MaskSelection",      // a customer's ID, after its label
		"internal/store/sagastore/purger_erase.go:QueueEraseMentions",
	},
}

// A decision that depends on a sentence changes when someone rewords the sentence, and no compiler notices.
func TestArchitecture_NoBranchOnProse(t *testing.T) {
	t.Parallel()
	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != "." && (name == "test" || name == "examples" || strings.HasPrefix(entry.Name(), ".")) {
			return fs.SkipDir
		}
		if path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go") {
			files[name] = read(t, name)
		}
		return nil
	})
	require.NoError(t, err)

	branches := findProseBranches(t, files)
	for _, exempt := range proseExemptions {
		for _, where := range exempt {
			assert.NotEmpty(t, branches[where], "%s no longer needs its exemption", where)
			delete(branches, where)
		}
	}
	for where, code := range branches {
		t.Errorf("%s branches on text; use a code or a typed error instead: %s", where, strings.Join(code, "; "))
	}
}

func TestFindProseBranches(t *testing.T) {
	t.Parallel()
	const declarations = `package store
		const Stopped = "the operation " + "was stopped"
		const UndoLater Effect = "undo later"`
	for statement, want := range map[string]bool{
		`_ = s == "it has changed"`:                   true,
		`_ = s != store.Stopped`:                      true,
		`_ = strings.HasSuffix(s, local)`:             true,
		`_ = strings.HasPrefix(s, "canceled: ")`:      true,
		`_ = strings.Contains(err.Error(), name)`:     true,
		`_ = strings.HasSuffix(a.Title, noun)`:        true,
		`_ = err.Error() == reason`:                   true,
		`_ = t.Headline.Title == titleOf(t)`:          true,
		`_ = v.Reason == "canceled"`:                  true,
		`_ = pattern.MatchString(f.Message)`:          true,
		`switch s { case local: }`:                    true,
		`switch err.Error() { case a: }`:              true,
		`_ = "SELECT 1 WHERE reason LIKE 'x%'"`:       true,
		`_ = "SELECT 1 WHERE ok AND i.reason = $1"`:   true,
		`_ = t.Code == "unmatched"`:                   false,
		`_ = e == store.UndoLater`:                    false, // a typed constant is a code
		`_ = t.Headline.Detail != ""`:                 false,
		`_ = a.Headline.Title == b.Headline.Title`:    false, // finds repeated text, whatever its wording
		`_ = "UPDATE t SET reason = $1 WHERE id = 1"`: false,
		`_ = errors.New("it has changed")`:            false,
	} {
		found := findProseBranches(t, map[string]string{
			"saga/store/a.go": declarations,
			"ops/b.go":        "package ops\nconst local = \"Outcome unknown\"\nfunc decide() {\n" + statement + "\n}",
		})
		assert.Equal(t, want, len(found["ops/b.go:decide"]) > 0, statement)
	}
}

var (
	// sentence matches two words in a row, or a word that introduces a remark.
	sentence = regexp.MustCompile(`[A-Za-z][,;]? [a-z]{2}|^[a-z]+: $`)
	// proseCondition matches an SQL condition on the content of a column with text for people.
	proseCondition = regexp.MustCompile(`\b(WHERE|AND|OR|WHEN|NOT) \(?(\w+\.)?(reason|note|attention|message|error) ` +
		`((NOT )?I?LIKE |!?~|(=|<>|IN) \(?('[^']|[$@]))`)

	// proseFields hold text for people.
	proseFields = []string{"Attention", "Detail", "Diagnosis", "Message", "Note", "Reason", "Resolution", "Title", "Waits", "Why"}
	// searches are the functions and methods that tell whether text contains something.
	searches = []string{
		"Contains", "Cut", "CutPrefix", "CutSuffix", "EqualFold", "HasPrefix", "HasSuffix", "Index", "LastIndex",
		"FindString", "FindStringSubmatch", "MatchString",
	}
)

// findProseBranches returns the expressions that examine text for people, by "file:declaration". The files are given
// by name. It reads only syntax, so it does not follow text through a variable.
func findProseBranches(t *testing.T, files map[string]string) map[string][]string {
	t.Helper()
	parsed := map[string]*ast.File{}
	constants := map[string]ast.Expr{}
	for name, text := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		require.NoError(t, err)
		parsed[name] = file
		addUntypedConstants(constants, file)
	}
	found := map[string][]string{}
	for name, file := range parsed {
		finder := proseFinder{pkg: file.Name.Name, constants: constants}
		for _, decl := range file.Decls {
			where := name + ":"
			if function, ok := decl.(*ast.FuncDecl); ok {
				where += function.Name.Name
			}
			for node := range ast.Preorder(decl) {
				if code := finder.describeBranch(node); code != "" {
					found[where] = append(found[where], code)
				}
			}
		}
	}
	return found
}

// addUntypedConstants adds the values of a file's constants, by "package.name". It omits typed ones, which are codes.
func addUntypedConstants(constants map[string]ast.Expr, file *ast.File) {
	for node := range ast.Preorder(file) {
		decl, ok := node.(*ast.GenDecl)
		if !ok || decl.Tok != token.CONST {
			continue
		}
		for _, spec := range decl.Specs {
			constant := spec.(*ast.ValueSpec)
			if constant.Type != nil {
				continue
			}
			for i, value := range constant.Values {
				constants[file.Name.Name+"."+constant.Names[i].Name] = value
			}
		}
	}
}

// proseFinder examines the code of one package.
type proseFinder struct {
	pkg       string
	constants map[string]ast.Expr
}

// describeBranch returns the code of a node that examines text for people, or "" for any other node.
func (f proseFinder) describeBranch(node ast.Node) string {
	switch n := node.(type) {
	case *ast.BasicLit:
		return proseCondition.FindString(n.Value)
	case *ast.BinaryExpr:
		if (n.Op == token.EQL || n.Op == token.NEQ) && f.comparesProse(n.X, n.Y) {
			return types.ExprString(n)
		}
	case *ast.CallExpr:
		if f.searchesProse(n) {
			return types.ExprString(n)
		}
	case *ast.SwitchStmt:
		if n.Tag != nil && f.switchesOnProse(n) {
			return "switch " + types.ExprString(n.Tag)
		}
	}
	return ""
}

func (f proseFinder) switchesOnProse(s *ast.SwitchStmt) bool {
	return slices.ContainsFunc(s.Body.List, func(clause ast.Stmt) bool {
		return slices.ContainsFunc(clause.(*ast.CaseClause).List, func(value ast.Expr) bool { return f.comparesProse(s.Tag, value) })
	})
}

func (f proseFinder) comparesProse(x, y ast.Expr) bool {
	return f.dependsOnWording(x, y) || f.dependsOnWording(y, x)
}

// dependsOnWording reports whether the wording of x decides whether it equals other.
func (f proseFinder) dependsOnWording(x, other ast.Expr) bool {
	switch {
	case types.ExprString(other) == `""`:
		return false
	case sentence.MatchString(f.textOf(x)), isErrorText(x):
		return true
	case isProseField(x) && f.textOf(other) != "":
		return true
	}
	return isHeadlineText(x) && !isHeadlineText(other)
}

func (f proseFinder) searchesProse(call *ast.CallExpr) bool {
	function, ok := call.Fun.(*ast.SelectorExpr)
	if !ok || !slices.Contains(searches, function.Sel.Name) {
		return false
	}
	return slices.ContainsFunc(call.Args, func(arg ast.Expr) bool {
		return sentence.MatchString(f.textOf(arg)) || isErrorText(arg) || isProseField(arg)
	})
}

// textOf returns the constant parts of a string expression.
func (f proseFinder) textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // a number has no text
		return text
	case *ast.BinaryExpr:
		return f.textOf(e.X) + f.textOf(e.Y)
	case *ast.Ident:
		return f.textOf(f.constants[f.pkg+"."+e.Name])
	case *ast.SelectorExpr:
		declaring := proseFinder{pkg: types.ExprString(e.X), constants: f.constants}
		return declaring.textOf(e.Sel)
	}
	return ""
}

func isErrorText(e ast.Expr) bool { return strings.HasSuffix(types.ExprString(e), ".Error()") }

func isProseField(e ast.Expr) bool {
	field, ok := e.(*ast.SelectorExpr)
	return ok && slices.Contains(proseFields, field.Sel.Name)
}

func isHeadlineText(e ast.Expr) bool {
	field, ok := e.(*ast.SelectorExpr)
	return ok && strings.HasSuffix(types.ExprString(field.X), ".Headline")
}
