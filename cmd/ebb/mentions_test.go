package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A mention is an ebb command in a text.
type mention struct {
	words []string
	kind  mentionKind
}

type mentionKind int

const (
	example mentionKind = iota // a line of its own, which must run as it is
	quoted                     // in quotes or code tags; required arguments may be left out
	inProse                    // the rest of a sentence
)

var (
	mentionStart = regexp.MustCompile("(?m)(^[ \t]*(?:\\$ )?(?:[A-Z_]+=\\S* )*|[ `\"(>])(?:\\./)?(?:bin/)?ebb ([a-z]+)")
	// commandWord matches an argument, or an operator that ends the command.
	commandWord = regexp.MustCompile(`(?:"[^"]*"|'[^']*'|[^\s"'])+`)
	// notCommand matches "ebb" as the name of the binary, a schema, a namespace or a session.
	notCommand = regexp.MustCompile(`(?i)(schema|-n) ebb |` +
		`\bebb (binary|cdc|command|cookies|credential|ebb|handler|instance|keyed|process|schema|service)`)
	templateAction = regexp.MustCompile(`\{\{.*?\}\}`)
)

// findMentions returns the commands in a text.
func findMentions(text string) []mention {
	text = strings.ReplaceAll(text, "\\\n", " ")
	text = notCommand.ReplaceAllString(text, "")
	text = templateAction.ReplaceAllString(text, "VALUE")
	var found []mention
	for _, at := range mentionStart.FindAllStringSubmatchIndex(text, -1) {
		kind := example
		end := "\n"
		switch before := text[at[2]:at[3]]; {
		case before == "`" || before == `"`:
			kind = quoted
			end = before
		case before == ">":
			kind = quoted
			end = "<"
		case at[2] > 0 && text[at[2]-1] != '\n':
			kind = inProse
		}
		rest, _, _ := strings.Cut(text[at[4]:], end)
		found = append(found, mention{splitWords(rest), kind})
	}
	return found
}

// splitWords returns the arguments of a shell command, up to the first operator or comment.
func splitWords(line string) []string {
	var words []string
	for _, word := range commandWord.FindAllString(line, -1) {
		if strings.ContainsAny(word[:1], "|&>#") || strings.HasPrefix(word, "2>") {
			break
		}
		words = append(words, strings.Trim(word, `"'`))
	}
	return words
}

// check returns an error if the parser does not know the command.
func (m mention) check(p *kong.Kong) error {
	if m.kind == example && !slices.Contains(m.words, "--help") {
		_, err := parseArgs(p, m.words)
		if errors.Is(err, fs.ErrNotExist) { // it names a file that only the reader has
			return nil
		}
		return err
	}
	node := p.Model.Node
	operands := 0
	for i := 0; i < len(m.words); i++ {
		word := strings.TrimRight(m.words[i], ".,;:)`")
		child := slices.IndexFunc(node.Children, func(n *kong.Node) bool { return n.Name == word })
		switch {
		case child >= 0:
			node = node.Children[child]
		case strings.HasPrefix(word, "--"):
			name, _, hasValue := strings.Cut(word[2:], "=")
			flag := findFlag(node, name)
			if flag == nil {
				return fmt.Errorf("%s has no flag --%s", node.FullPath(), name)
			}
			if !flag.IsBool() && !hasValue {
				i++
			}
		case len(node.Children) > 0 && node.DefaultCmd == nil && word != strings.ToUpper(word):
			return fmt.Errorf("%s has no command %s", node.FullPath(), word)
		case m.kind == inProse:
			return nil
		case len(node.Children) == 0:
			operands++
		}
		if m.kind == inProse && i < len(m.words) && word != m.words[i] {
			return nil
		}
	}
	if operands > len(node.Positional) && !slices.ContainsFunc(node.Positional, (*kong.Value).IsSlice) {
		return fmt.Errorf("%s takes at most %d arguments", node.FullPath(), len(node.Positional))
	}
	return nil
}

func findFlag(node *kong.Node, name string) *kong.Flag {
	if node.DefaultCmd != nil {
		node = node.DefaultCmd
	}
	for _, flag := range slices.Concat(node.AllFlags(false)...) {
		if flag.Name == name || flag.Tag.Negatable != "" && "no-"+flag.Name == name {
			return flag
		}
	}
	return nil
}

// A passage is a file, or a part of a Go file, that may mention commands.
type passage struct {
	where string
	text  string
	// message is true for a string that a program prints, other than help.
	message bool
}

// passages returns the texts of the repository that users and contributors read. The changelog is
// left out, because it also names commands that were removed or rejected.
func passages(t *testing.T) []passage {
	t.Helper()
	var all []passage
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		switch {
		case d.IsDir() && slices.Contains([]string{".git", ".ebb", "bin", "node_modules", "testdata"}, name):
			return fs.SkipDir
		case d.IsDir() || name == "CHANGELOG.md" || strings.HasSuffix(name, "_test.go"):
		case filepath.Ext(name) == ".go":
			all = append(all, goPassages(t, path)...)
		case slices.Contains([]string{".md", ".html", ".js", ".json", ".sql", ".yaml", ".yml"}, filepath.Ext(name)):
			text, err := os.ReadFile(path)
			all = append(all, passage{where: path, text: strings.ReplaceAll(string(text), " -->", "")}) // the end of a comment is no flag
			return err
		}
		return nil
	})
	require.NoError(t, err)
	return all
}

var commandInComment = regexp.MustCompile("`ebb [^`]*`")

// goPassages returns the string literals of a Go file, and the backquoted commands of its comments.
func goPassages(t *testing.T, path string) []passage {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, parser.ParseComments)
	require.NoError(t, err)
	var all []passage
	for _, comment := range file.Comments {
		for _, text := range commandInComment.FindAllString(comment.Text(), -1) {
			all = append(all, passage{where: files.Position(comment.Pos()).String(), text: text})
		}
	}
	for _, decl := range file.Decls {
		fn, isFunc := decl.(*ast.FuncDecl)
		isHelp := isFunc && fn.Name.Name == "Help"
		ast.Inspect(decl, func(n ast.Node) bool {
			literal, ok := n.(*ast.BasicLit)
			if !ok || literal.Kind != token.STRING {
				return true
			}
			text, err := strconv.Unquote(literal.Value)
			require.NoError(t, err)
			help, isTag := reflect.StructTag(text).Lookup("help")
			if isTag {
				text = help
			}
			all = append(all, passage{where: files.Position(n.Pos()).String(), text: text, message: !isHelp && !isTag})
			return true
		})
	}
	return all
}

// builtByHand matches a command whose arguments are written, formatted or appended in a string.
var builtByHand = regexp.MustCompile(`\bebb( [a-z]+)+ (--[a-z-]+|%|$)`)

func TestMentionedCommands_Exist(t *testing.T) {
	t.Parallel()
	ebb := testParser(t)
	const sagaDir = "../../internal/saga"
	require.DirExists(t, sagaDir)
	mentions := 0
	for _, p := range passages(t) {
		if !strings.Contains(p.text, "ebb ") { // most passages, and much faster than the patterns
			continue
		}
		for _, m := range findMentions(p.text) {
			mentions++
			if p.message && m.kind == example { // the command starts a sentence
				m.kind = inProse
			}
			assert.NoError(t, m.check(ebb), "%s: ebb %s", p.where, strings.Join(m.words, " "))
		}
		if p.message && filepath.Dir(p.where) == sagaDir {
			assert.Empty(t, findMentions(p.text), "%s: package saga stores facts, not commands", p.where)
		}
		command := builtByHand.FindString(notCommand.ReplaceAllString(p.text, ""))
		namesService := command == "ebb run "
		if p.message && !namesService && !strings.HasSuffix(command, "--help") {
			assert.Empty(t, command, "%s: build the command with package suggest", p.where)
		}
	}
	require.Greater(t, mentions, 100)
}

// The source may build a command's help from several strings, so this test reads the finished text.
func TestHelp_ExamplesParse(t *testing.T) {
	t.Parallel()
	ebb := testParser(t)
	examples := 0
	for _, n := range model(t).Leaves(true) {
		for _, m := range findMentions(n.Detail) {
			if m.kind == example {
				examples++
			}
			assert.NoError(t, m.check(ebb), "%s --help: ebb %s", n.FullPath(), strings.Join(m.words, " "))
		}
	}
	require.Greater(t, examples, 50)
}

func TestMentionedCommands_StaleOnesAreReported(t *testing.T) {
	t.Parallel()
	ebb := testParser(t)
	for text, want := range map[string]string{
		"then run ebb doctor for details":             "no command doctor",
		"see `ebb saga lst`":                          "no command lst",
		"run <code>ebb saga list --from 2h</code>":    "no flag --from",
		`like "ebb why 1 2"`:                          "at most 1",
		"Example:\n\n  ebb saga list --since someday": "invalid time",
		"```sh\n./bin/ebb why | less\n```":            "expected",
	} {
		found := findMentions(text)
		require.Len(t, found, 1, text)
		require.ErrorContains(t, found[0].check(ebb), want, text)
	}
}
