package saga

// Emissions returns the buffered emissions without clearing them.
func (a *Aggregate) Emissions() []Emission { return a.emissions }

// ClearEmissions clears the emission buffer but keeps its capacity.
func (a *Aggregate) ClearEmissions() { a.emissions = a.emissions[:0] }
