package gocall

// Registered returns the handlers of a *consumers.Client by destination, and the error of any invalid registration.
// Package consumers sets it, so that tests and `ebb up` can read them without a method in the public API.
var Registered func(client any) (map[string]Handler, error)
