package expr

import (
	"fmt"
	"math"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
)

// Functions that only the compiler can call.
const (
	fnDouble   = "@double"
	fnLocal    = "@local"
	fnSelect   = "@select"
	fnOptional = "@optional"
	fnHas      = "@has"
	fnMap      = "@map"
	fnRange    = "@range"
)

// Read is a variable and the constant selections that follow it in an expression.
type Read struct {
	Variable string
	Steps    []Step
	// Offset is the position of the variable in the source, in bytes.
	Offset int
	// Optional is true if the expression may succeed without the value.
	Optional bool
	// Shallow is true if the value is only tested for presence, counted or iterated.
	Shallow bool
}

// Step is a member name or a list index.
type Step struct {
	Name    string
	Index   int
	IsIndex bool
}

// String returns the path in CEL syntax.
func (r Read) String() string {
	text := r.Variable
	for _, step := range r.Steps {
		switch {
		case step.IsIndex:
			text += fmt.Sprintf("[%d]", step.Index)
		case identifier.MatchString(step.Name):
			text += "." + step.Name
		default:
			text += fmt.Sprintf("[%q]", step.Name)
		}
	}
	return text
}

// compiler rewrites a syntax tree in two passes: prepare before type checking, and lower after it.
type compiler struct {
	ast.ExprFactory
	source    string
	variables []string
	info      *ast.SourceInfo
	lastID    int64
	reads     []Read
	keys      []ref.Val
	patterns  map[int64]builtin // by the ID of a call to matches
	err       *CompileError
}

func newCompiler(source string, variables []string, tree *ast.AST) *compiler {
	return &compiler{
		ExprFactory: ast.NewExprFactory(), source: source, variables: variables, info: tree.SourceInfo(), lastID: ast.MaxID(tree),
		patterns: map[int64]builtin{},
	}
}

func (c *compiler) id() int64 {
	c.lastID++
	return c.lastID
}

func (c *compiler) text(s string) ast.Expr { return c.NewLiteral(c.id(), types.String(s)) }

func (c *compiler) replace(e ast.Expr, function string, args ...ast.Expr) {
	e.SetKindCase(c.NewCall(e.ID(), function, args...))
}

func (c *compiler) offset(e ast.Expr) int {
	at, _ := c.info.GetOffsetRange(e.ID())
	return byteOffset(c.source, int(at.Start))
}

func (c *compiler) reject(e ast.Expr, message, suggestion string) {
	if c.err == nil {
		c.err = &CompileError{Offset: c.offset(e), Message: message, Suggestion: suggestion}
	}
}

// use describes how the enclosing expression uses a value. See Read.
type use struct{ optional, shallow bool }

// prepare records what e reads, rejects what is not supported, and hides the difference between
// int and double from the type checker. bound lists the variables of the enclosing macros.
func (c *compiler) prepare(e ast.Expr, bound []string, u use) {
	if read, ok := c.path(e, bound); ok {
		read.Optional = read.Optional || u.optional
		read.Shallow = u.shallow
		c.reads = append(c.reads, read)
		return
	}
	inner := use{optional: u.optional}
	switch e.Kind() {
	case ast.IdentKind:
		c.prepareIdent(e, bound)
	case ast.LiteralKind:
		c.prepareLiteral(e)
	case ast.SelectKind:
		if read, ok := c.path(e.AsSelect().Operand(), bound); ok { // has(), or path would have matched
			read.Steps = append(read.Steps, Step{Name: e.AsSelect().FieldName()})
			read.Optional = true
			read.Shallow = true
			c.reads = append(c.reads, read)
			return
		}
		c.prepare(e.AsSelect().Operand(), bound, inner)
	case ast.CallKind:
		c.prepareCall(e, bound, inner)
	case ast.ComprehensionKind:
		loop := e.AsComprehension()
		c.prepare(loop.IterRange(), bound, use{u.optional, true})
		c.prepare(loop.AccuInit(), bound, inner)
		bound = append(slices.Clip(bound), loop.IterVar(), loop.AccuVar())
		c.prepare(loop.LoopStep(), bound, use{optional: true})
		c.prepare(loop.Result(), bound, use{optional: true})
	case ast.ListKind:
		for _, item := range e.AsList().Elements() {
			c.prepare(item, bound, inner)
		}
	case ast.MapKind:
		for _, entry := range e.AsMap().Entries() {
			c.keys = append(c.keys, entry.AsMapEntry().Key().AsLiteral())
			c.prepareKey(entry.AsMapEntry().Key(), bound, inner)
			c.prepare(entry.AsMapEntry().Value(), bound, inner)
		}
	default:
		c.reject(e, "messages are not supported", "use a map, as in {'name': 1}")
	}
}

// path returns what e reads if it is an available predefined variable with constant selections.
func (c *compiler) path(e ast.Expr, bound []string) (Read, bool) {
	var operand ast.Expr
	var step Step
	switch name := e.AsCall().FunctionName(); {
	case e.Kind() == ast.IdentKind:
		name = e.AsIdent()
		ok := variableTypes[name] != nil && slices.Contains(c.variables, name) && !slices.Contains(bound, name)
		return Read{Variable: name, Offset: c.offset(e)}, ok
	case e.Kind() == ast.SelectKind && !e.AsSelect().IsTestOnly():
		operand = e.AsSelect().Operand()
		step.Name = e.AsSelect().FieldName()
	case name == operators.Index || name == operators.OptIndex || name == operators.OptSelect:
		operand = e.AsCall().Args()[0]
		switch key := e.AsCall().Args()[1].AsLiteral().(type) {
		case types.String:
			step.Name = string(key)
		case types.Int:
			step.Index = int(key)
			step.IsIndex = true
		default:
			return Read{}, false
		}
	default:
		return Read{}, false
	}
	read, ok := c.path(operand, bound)
	read.Steps = append(read.Steps, step)
	read.Optional = read.Optional || e.Kind() == ast.CallKind && e.AsCall().FunctionName() != operators.Index
	return read, ok
}

// prepareKey hides the type of a computed map key from the checker. Otherwise each .map(x, {x: x})
// would double the size of the type, and the time to check it.
func (c *compiler) prepareKey(e ast.Expr, bound []string, u use) {
	c.prepare(e, bound, u)
	if e.Kind() == ast.LiteralKind {
		return
	}
	key := c.NewUnspecifiedExpr(c.id())
	key.SetKindCase(e)
	at, _ := c.info.GetOffsetRange(e.ID())
	c.info.SetOffsetRange(key.ID(), at)
	c.patterns[key.ID()] = c.patterns[e.ID()]
	c.patterns[e.ID()] = nil
	c.replace(e, overloads.TypeConvertDyn, key)
}

func (c *compiler) prepareIdent(e ast.Expr, bound []string) {
	switch name := e.AsIdent(); {
	case slices.Contains(bound, name):
	case strings.HasPrefix(name, "."):
		c.reject(e, "a name cannot start with a dot", "write "+name[1:])
	case slices.Contains(c.variables, name):
		c.replace(e, fnLocal, c.text(name)) // declaring it would need an environment of its own
	case variableTypes[name] != nil:
		c.reject(e, name+" is not available here", "available: "+strings.Join(c.variables, ", "))
	}
}

var doubleLiteral = regexp.MustCompile(`\d*\.?\d+([eE][+-]?\d+)?`)

func (c *compiler) prepareLiteral(e ast.Expr) {
	switch value := e.AsLiteral().(type) {
	case types.Uint:
		c.reject(e, "unsigned integers are not supported", "remove the u")
	case types.Double:
		// The parsed value is rounded, so only its sign is used.
		digits := doubleLiteral.FindString(c.source[c.offset(e):])
		if !jsondoc.IsNumber(digits) { // .5 or 01.5
			digits = strings.TrimLeft(digits, "0")
			if !jsondoc.IsNumber(digits) {
				digits = "0" + digits
			}
		}
		if math.Signbit(float64(value)) {
			digits = "-" + digits
		}
		if _, bad := toDecimal(decimal(digits)); bad != nil {
			c.reject(e, "the number is out of range", "")
		}
		c.replace(e, fnDouble, c.text(digits))
	}
}

func (c *compiler) prepareCall(e ast.Expr, bound []string, u use) {
	call := e.AsCall()
	name := call.FunctionName()
	args := call.Args()
	if call.IsMemberFunction() {
		args = append([]ast.Expr{call.Target()}, args...)
	}
	switch name {
	case overloads.TypeConvertUint:
		c.reject(e, "unsigned integers are not supported", "use int() or number()")
	case "format":
		c.reject(e, "format is not supported, because it rounds numbers", "use fixed(), date(), text() and +")
	case overloads.TypeConvertDouble:
		if len(args) == 1 && !call.IsMemberFunction() {
			c.replace(e, fnDouble, args...)
		}
	case overloads.Matches:
		if len(args) == 2 {
			c.preparePattern(e.ID(), args[1])
		}
	case "or", "orValue", "hasValue", "value":
		// The checker accepts this because JSON values have no static type.
		if len(args) > 0 {
			if read, ok := c.path(args[0], bound); ok && !read.Optional {
				c.reject(e, name+" requires an optional", "select with .? instead of . as in event.?note")
			}
		}
	case "date":
		c.checkDate(e, args)
	case "round":
		if len(args) < 3 || !isRoundingMode(args[2].AsLiteral()) {
			c.reject(e, "round requires a literal mode, as in round(amount, 2, 'half_up')", "modes: "+strings.Join(roundingModes, ", "))
		}
	case operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals:
		c.checkOrdered(args)
	case overloads.Size:
		u.shallow = true
	case operators.Conditional, operators.LogicalAnd, operators.LogicalOr:
		u.optional = true
	}
	if slices.Contains(timeGetters, name) && len(args) == 2 && !isOffset(args[1].AsLiteral()) {
		c.checkZone(args[1])
	}
	for _, arg := range args {
		c.prepare(arg, bound, u)
	}
}

// checkOrdered rejects a string literal that cannot be ordered, whatever the other operand is.
func (c *compiler) checkOrdered(operands []ast.Expr) {
	for _, e := range operands {
		s, _ := e.AsLiteral().(types.String)
		if _, bad := compareStrings(string(s), string(s)); bad != nil {
			c.reject(e, unorderedMessage, unorderedSuggestion)
		}
	}
}

// maxPattern is the maximum number of instructions in a compiled regular expression.
const maxPattern = 2000

func (c *compiler) preparePattern(call int64, e ast.Expr) {
	pattern, ok := e.AsLiteral().(types.String)
	if !ok {
		c.reject(e, "the pattern must be a string literal", "")
		return
	}
	tree, err := syntax.Parse(string(pattern), syntax.Perl)
	if err != nil {
		c.reject(e, err.Error(), "use RE2 syntax")
		return
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		c.reject(e, err.Error(), "use RE2 syntax")
		return
	}
	if len(program.Inst) > maxPattern {
		c.reject(e, "the pattern is too large", "use smaller repetition counts")
		return
	}
	c.patterns[call] = matcher(regexp.MustCompile(string(pattern)), len(program.Inst))
}

// lower turns selections, map literals and the ranges of macros into calls to this package.
func (c *compiler) lower(root ast.Expr) {
	ast.PostOrderVisit(root, ast.NewExprVisitor(func(e ast.Expr) {
		switch e.Kind() {
		case ast.SelectKind:
			s := e.AsSelect()
			function := fnSelect
			if s.IsTestOnly() {
				function = fnHas
			}
			c.replace(e, function, s.Operand(), c.text(s.FieldName()))
		case ast.CallKind:
			switch call := e.AsCall(); call.FunctionName() {
			case operators.Index:
				c.replace(e, fnSelect, call.Args()...)
			case operators.OptIndex, operators.OptSelect:
				c.replace(e, fnOptional, call.Args()...)
			}
		case ast.MapKind:
			var args []ast.Expr
			for _, entry := range e.AsMap().Entries() {
				m := entry.AsMapEntry()
				args = append(args, m.Key(), m.Value(), c.NewLiteral(c.id(), types.Bool(m.IsOptional())))
			}
			c.replace(e, fnMap, append(args, c.text(""))...) // the planner rejects unknown calls without arguments
		case ast.ComprehensionKind:
			loop := e.AsComprehension()
			nodes := 0
			ast.PostOrderVisit(loop.LoopStep(), ast.NewExprVisitor(func(ast.Expr) { nodes++ }))
			items := c.NewCall(c.id(), fnRange, loop.IterRange(), c.NewLiteral(c.id(), types.Int(nodes)))
			e.SetKindCase(c.NewComprehension(e.ID(), items, loop.IterVar(), loop.AccuVar(), loop.AccuInit(),
				loop.LoopCondition(), loop.LoopStep(), loop.Result()))
		}
	}))
}
