package reconcile

// Lost counts the missing rows that Kafka retention cannot explain.
func (r *Report) Lost() (n int) {
	for _, m := range r.Missing {
		if !m.Deleted {
			n++
		}
	}
	return n
}
