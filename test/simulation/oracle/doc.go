// Package oracle checks the promises of docs/guarantees.md from outside.
//
// It sees the project's files, the events that were written, the operator's actions, the APIs' ledgers, and what Ebb
// shows and publishes. It imports no package of the product, so that it cannot confirm a wrong rule. It never predicts
// what Ebb does next, and only judges what has happened.
//
// Numbers such as T1 and G7 refer to the guarantees in docs/guarantees.md.
//
// docs/limits.md states every exception that a check makes. A change that loosens a check changes
// that page in the same commit.
//
// If an exception cannot be explained to a user, fix Ebb instead. An exception must name the call
// or the event that it is about, because one that covers a whole order hides other faults.
//
// The oracle takes Ebb's word for which creates have begun a lifecycle, and checks separately that
// at most one of them is in effect.
//
// Every check returns its first violation, or nil.
//
// This package is not a supported API, and can change in any release.
package oracle
