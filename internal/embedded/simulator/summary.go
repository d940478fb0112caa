package simulator

// Count is the number of an order's resources in one family.
type Count struct {
	Made int `json:"made"`
	Live int `json:"live"` // not undone
}

// Summary counts an order's created and live resources across all destinations.
type Summary struct {
	Aggregate     string `json:"aggregateId"`
	Charges       Count  `json:"charges"`
	Holds         Count  `json:"holds"`
	Shipments     Count  `json:"shipments"`
	Deals         Count  `json:"deals"`
	Notifications int    `json:"notifications"`
}

// Live reports whether the order has any resource left to undo.
func (s Summary) Live() bool {
	return s.Charges.Live+s.Holds.Live+s.Shipments.Live+s.Deals.Live > 0
}

// Summarize returns one Summary per order, sorted by each order's first effect.
func Summarize(effects []Effect) []Summary {
	var out []Summary
	at := map[string]int{}
	for _, e := range sortedBySeq(effects) {
		i, ok := at[e.Aggregate]
		if !ok {
			i = len(out)
			at[e.Aggregate] = i
			out = append(out, Summary{Aggregate: e.Aggregate})
		}
		s := &out[i]
		count := map[family]*Count{money: &s.Charges, stock: &s.Holds, transport: &s.Shipments, deals: &s.Deals}[families[e.Kind]]
		switch {
		case count == nil:
			s.Notifications++
		case e.Direction == Undo:
			count.Live--
		default:
			count.Made++
			count.Live++
		}
	}
	return out
}
