package expr

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// IsFalse reports whether the expression is the literal false.
func (e *Expr) IsFalse() bool { return e.String() == "false" }

// Guard returns the condition that is true if a destination has no response.
func Guard(destination string) string {
	if !identifier.MatchString(destination) {
		destination = "`" + destination + "`"
	}
	return "!has(" + From + "." + destination + ")"
}

// Negates reports whether the expression is !has(from.destination), or joins that to other conditions with && or ||.
func (e *Expr) Negates(destination string) bool { return slices.Contains(e.negated, destination) }

// negatedIn returns the destinations that a parsed expression negates; see [Expr.Negates].
func negatedIn(e ast.Expr) []string {
	if e.Kind() != ast.CallKind {
		return nil
	}
	args := e.AsCall().Args()
	switch e.AsCall().FunctionName() {
	case operators.LogicalAnd, operators.LogicalOr:
		return slices.Concat(negatedIn(args[0]), negatedIn(args[1]))
	case operators.LogicalNot:
		if isResponseTest(args[0]) {
			return []string{args[0].AsSelect().FieldName()}
		}
	}
	return nil
}

// isResponseTest reports whether e has the form has(from.destination).
func isResponseTest(e ast.Expr) bool {
	return e.Kind() == ast.SelectKind && e.AsSelect().IsTestOnly() && e.AsSelect().Operand().AsIdent() == From
}
