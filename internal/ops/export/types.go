package export

import (
	"fmt"
	"regexp"
	"slices"
)

// typeColumn matches the name of a column that tells an order's calls apart, such as "Transaction Type" but not "Card Type".
var typeColumn = regexp.MustCompile(
	`(?i)^((transaction|txn|record|entry|event|operation|action|reporting)[ _.-]?)?(type|kind|object|category|operation|action)$`)

// chargeType matches the types that are certainly not an undo. Any other might be one, such as void or partial_refund.
var chargeType = regexp.MustCompile(`(?i)^(authori[sz]ation|capture|charge|payment|purchase|sale)$`)

// undoType matches the values that mean an undo in any column.
var undoType = regexp.MustCompile(`(?i)^(refund|reversal|undo|void)$`)

func (f *File) findMixedTypeColumn() string {
	for _, column := range f.columns {
		if typeColumn.MatchString(column) && f.where[column] == nil && len(valuesOf(f.rows, column)) > 1 {
			return column
		}
	}
	return ""
}

// checkType returns an error if a row that names only the order of c may be about another kind of call.
func (f *File) checkType(c Call) error {
	if c.Undo && !f.selectsUndos() {
		return ErrMayBeCall
	}
	if f.mixedTypeColumn != "" {
		return fmt.Errorf("%w; choose among the values of column %q with --where", ErrMixedTypes, f.mixedTypeColumn)
	}
	return nil
}

// selectsUndos reports whether Options.Where tells undos from calls, as "Type=refund" and "Refund ID=*" do.
// A status or a currency fits both.
func (f *File) selectsUndos() bool {
	for column, accepted := range f.where {
		isType := typeColumn.MatchString(column)
		acceptsAny := slices.Contains(accepted, "*")
		namesType := isType && !acceptsAny || len(accepted) == 1 && undoType.MatchString(accepted[0])
		requiresID := !isType && acceptsAny && !statusColumn.MatchString(column)
		if namesType || requiresID {
			return true
		}
	}
	return false
}

// excludedTypes returns the values of a row's type columns that Options.Where does not accept.
func (f *File) excludedTypes(r row) (types []string) {
	for _, column := range f.unmetColumns(r) {
		if typeColumn.MatchString(column) {
			types = append(types, r.text(column))
		}
	}
	return types
}
