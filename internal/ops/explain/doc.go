// Package explain puts the state of sagas into words, and suggests what to do about it. `ebb status`, `ebb why`,
// `ebb saga` and the console all use it, so they agree.
//
// The package is pure. Package inspect reads the facts from the database and passes them in, so the wording is
// tested without one.
//
//	Surroundings.Annotate   the headline and the suggested command of each saga and step
//	OrderHeadline, Notes    the same for a whole aggregate, from its annotated sagas
//	StatusOf, MarkOf        the word for the state of a saga or a step
//	EffectsOf               what an aggregate's calls have left at the destinations
//	AllowedActions          what an operator can do; Recommend picks the action that answers the headline
//	Queue.Stall             why the calls to a destination wait
//	DeadLettersAdvice       the question that decides between retrying and dismissing
//
// The store keeps codes and facts, and never a command, so advice does not go stale when the state
// or the command line changes. Chains of error text could not be grouped or filtered either. The
// answers for a parked step are the actions that the state machine allows, so a new reason code
// needs no advice of its own.
//
// The files headline_*.go hold the sentences, and advice.go chooses the commands. A new title needs an entry in
// docs/guides/troubleshoot.md.
package explain
