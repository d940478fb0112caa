package expr

import (
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
)

// Object is a map literal with constant keys that can be part of an expression's result.
type Object struct {
	// Steps locates it in the result. Index 0 stands for any item of a list.
	Steps []Step
	Keys  []string
}

// Objects lists the map literals that the result is known to be built from. For example, the result of
// event.lines.map(l, {'sku': l.id}) has one at [0]. Do not modify the list.
func (e *Expr) Objects() []Object { return e.objects }

// objectsIn returns the objects of a parsed expression whose value is at the given place in the result.
func objectsIn(e ast.Expr, at []Step) []Object {
	var parts []ast.Expr
	switch e.Kind() {
	case ast.MapKind:
		return objectsInMap(e.AsMap(), at)
	case ast.ListKind:
		parts = e.AsList().Elements()
		at = append(slices.Clip(at), Step{IsIndex: true})
	case ast.ComprehensionKind: // each step of map() adds a list to the result
		parts = []ast.Expr{e.AsComprehension().LoopStep()}
	case ast.CallKind:
		if name := e.AsCall().FunctionName(); name == operators.Conditional || name == operators.Add {
			parts = e.AsCall().Args()
		}
	}
	var objects []Object
	for _, part := range parts {
		objects = append(objects, objectsIn(part, at)...)
	}
	return objects
}

func objectsInMap(literal ast.MapExpr, at []Step) []Object {
	own := Object{Steps: at}
	var nested []Object
	for _, entry := range literal.Entries() {
		key, isConstant := entry.AsMapEntry().Key().AsLiteral().(types.String)
		if !isConstant {
			return nil
		}
		own.Keys = append(own.Keys, string(key))
		nested = append(nested, objectsIn(entry.AsMapEntry().Value(), append(slices.Clip(at), Step{Name: string(key)}))...)
	}
	return append(nested, own)
}
