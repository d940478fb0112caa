package saga

// Mutation identifies a rule that tests disable to verify that the model detects its absence.
type Mutation = mutation

// Rules that can be disabled.
const (
	SkipNothing          = skipNothing
	SkipFence            = skipFence
	SkipInDoubt          = skipInDoubt
	SkipAdvance          = skipAdvance
	SkipRecheck          = skipRecheck
	SkipCancelMarker     = skipCancelMarker
	SkipScope            = skipScope
	SkipExpected         = skipExpected
	SkipReverse          = skipReverse
	SkipAwait            = skipAwait
	SkipConsistencyDelay = skipConsistencyDelay
	SkipConfirm          = skipConfirm
	SkipPauseTimeout     = skipPauseTimeout
	SkipPivot            = skipPivot
	SkipHold             = skipHold
	SkipUnmatched        = skipUnmatched
	SkipRepeat           = skipRepeat
	SkipPending          = skipPending
	SkipEarly            = skipEarly
	SkipUndoByKey        = skipUndoByKey
	SkipDoubt            = skipDoubt
	SkipLoss             = skipLoss
	SkipFreshStart       = skipFreshStart
	SkipAwaitCreate      = skipAwaitCreate
	SkipStrayCancel      = skipStrayCancel
)

// Skip disables a rule in the aggregate's transitions.
func (a *Aggregate) Skip(m Mutation) { a.skip = m }

// Emissions returns the buffered emissions without clearing them.
func (a *Aggregate) Emissions() []Emission { return a.emissions }

// ClearEmissions clears the emission buffer but keeps its capacity.
func (a *Aggregate) ClearEmissions() { a.emissions = a.emissions[:0] }
