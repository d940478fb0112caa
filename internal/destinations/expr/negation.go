package expr

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
)

// IsFalse reports whether the expression is the literal false.
func (e *Expr) IsFalse() bool { return e.String() == "false" }

// Negates reports whether the expression reads a destination's response under a negation, as
// !has(from.card) does.
func (e *Expr) Negates(destination string) bool { return slices.Contains(e.negated, destination) }

// negatedIn returns the destinations that a parsed expression selects from `from` under a negation.
func negatedIn(root ast.Expr) []string {
	var names []string
	collect := ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.SelectKind && e.AsSelect().Operand().AsIdent() == From {
			names = append(names, e.AsSelect().FieldName())
		}
	})
	ast.PreOrderVisit(root, ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.CallKind && e.AsCall().FunctionName() == operators.LogicalNot {
			ast.PreOrderVisit(e, collect)
		}
	}))
	return names
}
