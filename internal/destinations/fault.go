package destinations

import "slices"

// Fault is an invalid, refused or missing file that holds back the changes of a source and of its destinations.
//
// Applying only the others could leave orders wrong. For example, one file starts to charge in advance, and
// another stops the charge at shipment for those orders. If only the first took effect, they would pay twice.
type Fault struct {
	// Source is empty if the file's source is unknown. The fault then holds back every source.
	Source string
	// Subject is a noun phrase, such as "consumers/pay.yaml" or "the missing file of destination pay".
	Subject string
}

// FaultsOf returns the faults that hold back the changes of a source and of its destinations.
func (p *Plan) FaultsOf(source string) []Fault {
	return slices.DeleteFunc(slices.Clone(p.Faults), func(f Fault) bool { return !p.Joins(f.Source, source) })
}

// Joins reports whether the changes of two sources must take effect together. An empty name stands for an
// unknown source, which may be any of them.
func (p *Plan) Joins(source, other string) bool {
	return source == other || source == "" || other == "" || p.spansSources
}
